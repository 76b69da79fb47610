"""Requests and replies without a queue (RabbitMQ, "Direct Reply-to")."""

import pika
from pika import spec

from bench import Deliveries, behaviour, drain, refusal, wait_until

REPLY_TO = "amq.rabbitmq.reply-to"


def asked(bench):
    """A client that has sent a request, the server's channel, and the address that the server has got."""
    queue, client, server = bench.queue(), bench.channel(), bench.channel()
    server.queue_declare(queue)
    requests = Deliveries(server, queue, auto_ack=True)
    replies = Deliveries(client, REPLY_TO, auto_ack=True)
    properties = pika.BasicProperties(reply_to=REPLY_TO, correlation_id="7", headers={"before": 1}, app_id="after")
    client.basic_publish("", queue, b"request", properties)
    seen = requests.wait(1).properties[0]
    assert [seen.correlation_id, seen.headers, seen.app_id] == ["7", {"before": 1}, "after"], seen
    return replies, server, seen.reply_to


def exists(bench, address, passive=True):
    answer = refusal(lambda: bench.channel().queue_declare(address, passive=passive))
    if "result" in answer:
        return [answer["result"]["message_count"], answer["result"]["consumer_count"]]
    return answer["channel closed"][0]


@behaviour
def round_trip(bench):
    """replies reach the channel that has asked, in order, also a large one"""
    replies, server, address = asked(bench)
    for body in [b"1", b"2" * 400_000, b"3"]:
        server.basic_publish("", address, body, pika.BasicProperties(correlation_id="7"))
    replies.wait(3)
    return [address.startswith(REPLY_TO + "."), [[body[0], len(body)] for body in replies.bodies], [
        [method.exchange, method.routing_key == address, method.redelivered]
        for method in replies.methods], replies.properties[0].correlation_id]


@behaviour
def own_address(bench):
    """each channel has an address of its own"""
    first, server, one = asked(bench)
    second, _, other = asked(bench)
    server.basic_publish("", other, b"second")
    server.basic_publish("", one, b"first")
    return [first.wait(1).bodies, second.wait(1).bodies]


@behaviour
def needs_automatic_acks(bench):
    """the consumer of replies cannot acknowledge"""
    return bench.wire().call(1, spec.Basic.Consume(queue=REPLY_TO, consumer_tag="c"))


@behaviour
def one_consumer(bench):
    """a channel has one consumer of replies at a time"""
    wire = bench.wire()
    return [wire.call(1, method) for method in [
        spec.Basic.Consume(queue=REPLY_TO, consumer_tag="1", no_ack=True), spec.Basic.Cancel("1"),
        spec.Basic.Consume(queue=REPLY_TO, consumer_tag="2", no_ack=True),
        spec.Basic.Consume(queue=REPLY_TO, consumer_tag="3", no_ack=True)]]


@behaviour
def needs_consumer(bench):
    """a request without a consumer of replies closes the channel"""
    wire = bench.wire()
    wire.publish(1, "", "none", b"request", properties=spec.BasicProperties(reply_to=REPLY_TO))
    return wire.read()


@behaviour
def declared(bench):
    """a server learns by a declaration whether the client is still there"""
    replies, _, address = asked(bench)
    found = [exists(bench, address), exists(bench, address, passive=False)]
    replies.channel.basic_cancel(replies.tag)
    return found + [exists(bench, address), exists(bench, address, passive=False)]


@behaviour
def declared_without_address(bench):
    """the name itself can be declared, so that a library may declare each queue that it consumes"""
    return [bench.wire().call(1, spec.Queue.Declare(queue=REPLY_TO, passive=passive)) for passive in (True, False)]


@behaviour
def client_is_gone(bench):
    """a reply to a client that is gone is dropped and confirmed"""
    replies, server, address = asked(bench)
    replies.channel.connection.close()
    wait_until(server.connection, lambda: exists(bench, address) == 404, "the address to end")
    server.confirm_delivery()
    return refusal(lambda: server.basic_publish("", address, b"late"))


@behaviour
def mandatory(bench):
    """a mandatory reply is delivered and returned too: no queue has taken it"""
    replies, _, address = asked(bench)
    wire = bench.wire()
    wire.publish(1, "", address, b"reply", mandatory=True)
    return [wire.read()["reply_code"], replies.wait(1).bodies]


@behaviour
def no_queue(bench):
    """an address cannot be read or bound as a queue"""
    _, _, address = asked(bench)
    methods = [
        spec.Basic.Get(queue=address), spec.Basic.Consume(queue=address, no_ack=True), spec.Basic.Get(queue=REPLY_TO),
        spec.Queue.Bind(queue=address, exchange="amq.direct", routing_key="k"), spec.Queue.Purge(queue=address)]
    return [bench.wire().call(1, method)["reply_code"] for method in methods]


@behaviour
def over_http(bench):
    """a reply can be published over HTTP"""
    replies, _, address = asked(bench)
    answer = bench.api("POST", "/api/exchanges/%2F/amq.default/publish", {
        "routing_key": address, "payload": "reply", "payload_encoding": "string", "properties": {}})
    return [answer, replies.wait(1).bodies]


@behaviour
def beside_other_addresses(bench):
    """a reply arrives once, whether its address is the routing key or in CC or BCC, and queues get the message too"""
    first, server, one = asked(bench)
    second, _, other = asked(bench)
    copies = bench.queue("copies")
    server.queue_declare(copies)
    server.confirm_delivery()
    for number, (key, headers) in enumerate([
        (one, {"CC": [copies]}), (copies, {"CC": [one]}), ("nowhere", {"BCC": [one, other]}),
        (one, {"CC": [one, other], "BCC": [copies]}),
    ]):
        server.basic_publish("", key, str(number).encode(), pika.BasicProperties(headers=headers))
    return [
        first.wait(4).bodies, second.wait(2).bodies, [sorted(each.headers) for each in first.properties],
        drain(server, copies)]


@behaviour
def beside_full_queue(bench):
    """a reply arrives although a full queue refuses the message"""
    replies, server, address = asked(bench)
    full = bench.queue("full")
    server.queue_declare(full, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    wire = bench.wire()
    wire.call(1, spec.Confirm.Select())
    wire.publish(1, "", address, b"reply", mandatory=True, properties=spec.BasicProperties(headers={"CC": [full]}))
    return [wire.read()["method"], replies.wait(1).bodies]


@behaviour
def dead_letter(bench):
    """a dead letter that is sent to an address is a reply"""
    replies, server, address = asked(bench)
    source = bench.queue("source")
    server.queue_declare(
        source, arguments={"x-max-length": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": address})
    server.basic_publish("", source, b"dead")
    return replies.wait(1).bodies


@behaviour
def other_exchanges(bench):
    """no other exchange takes an address, not even one whose alternate is the default exchange"""
    replies, server, address = asked(bench)
    exchange = bench.exchange()
    server.exchange_declare(exchange, arguments={"alternate-exchange": ""})
    server.basic_publish(exchange, address, b"by the alternate")
    server.basic_publish("amq.direct", address, b"by another exchange")
    server.basic_publish("", address, b"by the default exchange")
    return replies.wait(1).bodies
