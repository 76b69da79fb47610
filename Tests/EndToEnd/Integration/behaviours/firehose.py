"""The exchange amq.rabbitmq.trace gets a copy of each publish and delivery (RabbitMQ, "Firehose Tracer")."""

import pika

from bench import Deliveries, behaviour, behaviour_in_own_vhost, counts, refusal

TRACE = "amq.rabbitmq.trace"


def switch_on(bench):
    answer = bench.change_vhost({"tracing": True})
    assert answer[0] == 204, answer


def tapped(bench, key="#"):
    channel = bench.channel()
    for queue in "tap", "q":
        channel.queue_declare(queue)
    channel.queue_bind("tap", TRACE, key)
    return Deliveries(channel, "tap", auto_ack=True)


def copies(tap, count):
    """The copies, without what differs between brokers: the names of the node and of the connection."""
    tap.wait(count).settle()
    return [
        [method.exchange, method.routing_key, body[:10], len(body), properties.delivery_mode,
         {name: bool(value) if name in ("node", "connection") else value for name, value in properties.headers.items()}]
        for method, properties, body in zip(tap.methods, tap.properties, tap.bodies)]


@behaviour
def exchange(bench):
    """each virtual host has the exchange, and clients cannot publish to it"""
    wire = bench.wire()
    wire.publish(1, TRACE, "k", b"m")
    return [
        refusal(lambda: bench.channel().exchange_declare(TRACE, "topic", durable=True, internal=True)), wire.read()]


@behaviour_in_own_vhost
def publish_and_deliver(bench):
    """a publish, a get and a delivery are copied with their properties; the copies themselves are not"""
    switch_on(bench)
    tap, channel = tapped(bench), bench.channel()
    properties = pika.BasicProperties(
        content_type="text/plain", delivery_mode=2, priority=3, headers={"CC": ["q"], "n": 1}, timestamp=1_700_000_000,
        message_id="7")
    channel.basic_publish("", "q", b"m", properties)
    tap.wait(1)
    channel.basic_get("q")
    tap.wait(2)
    channel.basic_nack(1)
    Deliveries(channel, "q").wait(1)
    return copies(tap, 3)


@behaviour_in_own_vhost
def unroutable_and_large(bench):
    """a message that no queue takes is copied too, also a large one"""
    switch_on(bench)
    tap, channel = tapped(bench, "publish.amq.direct"), bench.channel()
    channel.basic_publish("", "q", b"another exchange")
    channel.basic_publish("amq.direct", "none", b"small")
    channel.basic_publish("amq.direct", "none", b"large" * 100_000)
    return copies(tap, 2)


@behaviour_in_own_vhost
def switched_off(bench):
    """nothing is copied until tracing is switched on"""
    tap, channel = tapped(bench), bench.channel()
    channel.confirm_delivery()
    channel.basic_publish("", "q", b"m")
    return [counts(channel, "q"), copies(tap, 0)]
