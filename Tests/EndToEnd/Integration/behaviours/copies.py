"""The headers CC and BCC: more routing keys for a message (RabbitMQ, "Sender-selected Distribution")."""

import pika
from pika import spec

from bench import behaviour, wait_for_ready


def queues(bench, channel, *suffixes, **arguments):
    names = [bench.queue(suffix) for suffix in suffixes]
    for name in names:
        channel.queue_declare(name, **arguments)
    return names


def bound(bench, kind="direct", **arguments):
    """A channel with confirms, an exchange, and the queues a, b and c, each bound by its letter."""
    channel, exchange = bench.channel(), bench.exchange()
    channel.confirm_delivery()
    channel.exchange_declare(exchange, kind, arguments=arguments)
    names = queues(bench, channel, *"abc")
    for name in names:
        channel.queue_bind(name, exchange, name[-1])
    return channel, exchange, names


def publish(channel, exchange, key, body=b"m", **headers):
    channel.basic_publish(exchange, key, body, pika.BasicProperties(headers=headers, app_id="after the headers"))


def contents(channel, names):
    """Of each queue: routing key, headers, a later property and the size of the body of each message."""
    def taken(queue):
        while (got := channel.basic_get(queue, True))[0] is not None:
            yield [got[0].routing_key, got[1].headers, got[1].app_id, len(got[2])]
    return [list(taken(name)) for name in names]


@behaviour
def both(bench):
    """a message goes to the keys of CC and BCC too, and consumers see CC but not BCC"""
    channel, exchange, names = bound(bench)
    publish(channel, exchange, "a", CC=["b"], BCC=["c"], other=1)
    publish(channel, exchange, "none", BCC=["c"])
    publish(channel, exchange, "a", bytes(300_000), BCC=["b"])
    return contents(channel, names)


@behaviour
def once(bench):
    """a queue gets a message once, however many keys lead to it"""
    channel, exchange, names = bound(bench, "topic")
    channel.queue_bind(names[0], exchange, "#")
    publish(channel, exchange, "a", CC=["a", "b", "b"], BCC=["a"])
    return contents(channel, names)


@behaviour
def default_exchange(bench):
    """on the default exchange the keys of CC and BCC name queues"""
    channel, _, names = bound(bench)
    publish(channel, "", names[0], CC=[names[1], "no such queue"], BCC=[names[2]])
    return contents(channel, names)


@behaviour
def other_values(bench):
    """values in the list that are no strings are left out, and only the capitals count"""
    channel, exchange, names = bound(bench)
    publish(channel, exchange, "none", CC=[1, "b", None], cc=["a"], nested={"CC": ["c"], "BCC": ["c"]})
    publish(channel, exchange, "a", CC=[], BCC=[])
    return contents(channel, names)


@behaviour
def no_list(bench):
    """CC or BCC that is no list closes the channel"""
    found = []
    for headers in [{"CC": "b"}, {"BCC": 5}, {"CC": None}]:
        wire = bench.wire()
        wire.publish(1, "", "none", b"m", properties=spec.BasicProperties(headers=headers))
        found.append(wire.read())
    return found


@behaviour
def alternate(bench):
    """the alternate exchange gets a message only if none of its keys matches, and then routes by all of them"""
    other = bench.exchange("alternate")
    channel, exchange, names = bound(bench, **{"alternate-exchange": other})
    channel.exchange_declare(other)
    names += queues(bench, channel, "d")
    channel.queue_bind(names[3], other, "d")
    publish(channel, exchange, "d", CC=["a"])
    publish(channel, exchange, "none", CC=["d"])
    return contents(channel, names)


@behaviour
def mandatory(bench):
    """a mandatory message comes back only if none of its keys matches, and without BCC"""
    _, exchange, _ = bound(bench)
    wire = bench.wire()
    for body, key in [(b"routed", "a"), (b"returned", "other")]:
        wire.publish(1, exchange, "none", body, True, spec.BasicProperties(headers={"BCC": [key]}))
    return wire.read_all(3)


@behaviour
def transaction(bench):
    """the copies of a message in a transaction come with the commit"""
    reader, exchange, names = bound(bench)
    channel = bench.channel()
    channel.tx_select()
    publish(channel, exchange, "a", CC=["b"], BCC=["c"])
    channel.basic_qos()
    before = contents(reader, names)
    channel.tx_commit()
    return [before, contents(reader, names)]


@behaviour
def full_queue(bench):
    """a message is nacked if a queue that only CC names refuses it"""
    channel, exchange, names = bound(bench)
    [full] = queues(bench, channel, "full", arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    channel.queue_bind(full, exchange, "full")
    wire = bench.wire()
    wire.call(1, spec.Confirm.Select())
    wire.publish(1, exchange, "a", b"m", properties=spec.BasicProperties(headers={"CC": ["full"]}))
    return wire.read()["method"]


@behaviour
def quorum_queue(bench):
    """a quorum queue that only CC names gets the message"""
    channel, exchange, names = bound(bench)
    names += queues(bench, channel, "quorum", durable=True, arguments={"x-queue-type": "quorum"})
    channel.queue_bind(names[3], exchange, "quorum")
    publish(channel, exchange, "a", CC=["quorum"])
    return [len(each) for each in contents(channel, names)]


@behaviour
def dead_letter(bench):
    """a dead letter goes to the keys of CC too, unless its queue gives it another routing key"""
    channel, exchange, names = bound(bench)
    found = []
    for suffix, more in [("same", {}), ("other", {"x-dead-letter-routing-key": "a"})]:
        [source] = queues(
            bench, channel, suffix, arguments={"x-dead-letter-exchange": exchange, "x-max-length": 0, **more})
        channel.queue_bind(names[0], exchange, source)
        publish(channel, "", source, CC=["b"])
        wait_for_ready(channel, names[0], 1)
        found.append([len(each) for each in contents(channel, names)])
    return found


@behaviour
def blind_dead_letter(bench):
    """a dead letter goes to the keys of BCC too, also when it dies again, and x-death does not name them"""
    channel, exchange, names = bound(bench)
    found = []
    for suffix, more in [("same", {}), ("other", {"x-dead-letter-routing-key": "a"})]:
        first, second = bench.queue(suffix), bench.queue(suffix + "2")
        middle = bench.exchange(suffix)
        channel.exchange_declare(middle, "fanout")
        channel.queue_declare(first, arguments={"x-dead-letter-exchange": middle, "x-max-length": 0, **more})
        channel.queue_declare(second, arguments={"x-dead-letter-exchange": exchange, "x-max-length": 0})
        channel.queue_bind(second, middle)
        channel.queue_bind(names[0], exchange, first)
        publish(channel, "", first, BCC=["c"])
        wait_for_ready(channel, names[0], 1)
        if not more:
            wait_for_ready(channel, names[2], 1)
        found.append([
            [[key, "BCC" in headers, [death["routing-keys"] for death in headers["x-death"]]] for key, headers, *_ in each]
            for each in contents(channel, names)])
    return found


@behaviour
def management(bench):
    """a message that is published over HTTP goes to the keys of CC and BCC too"""
    channel, exchange, names = bound(bench)
    answer = bench.api("POST", f"/api/exchanges/%2F/{exchange}/publish", {
        "routing_key": "none", "payload": "m", "payload_encoding": "string",
        "properties": {"headers": {"CC": ["a"], "BCC": ["b"]}}})
    return [answer, contents(channel, names)]
