"""What brokers do otherwise over AMQP: the rows of README.md that need no management API (see differences.py)."""

import pika
from pika import spec

from bench import Deliveries, counts, difference, numbered, publish_all, refusal, wait_until
from differences import declare
from properties import header_payload, round_trip, table


def closed(reply):
    """A cell: what a refusal closes, and with which code."""
    (what, (code, _)), = reply.items()
    return f"{what} ({code})"


# Moving messages


def counting(bench, give_back):
    """Whether a message that comes back to a quorum queue so is a step nearer to the delivery limit."""
    channel = declare(bench, "quorum")
    publish_all(channel, "q", ["m"])
    first = bench.channel()
    # Not a consumer, which would get the message again at once and hold it when its channel ends.
    give_back(first, first.basic_get("q")[0].delivery_tag)
    if first.is_open:
        first.close()
    headers = Deliveries(channel, "q").wait(1).properties[0].headers or {}
    return "counts" if headers.get("x-delivery-count") else "does not count"


@difference
def counted_nack(bench):
    """A message given back with `basic.nack`, towards the delivery limit"""
    return counting(bench, lambda channel, tag: channel.basic_nack(tag, requeue=True))


@difference
def counted_reject(bench):
    """A message given back with `basic.reject`, towards the delivery limit"""
    return counting(bench, lambda channel, tag: channel.basic_reject(tag, requeue=True))


@difference
def counted_close(bench):
    """A message held when its channel ends, towards the delivery limit"""
    return counting(bench, lambda channel, tag: channel.close())


def dead_letter(bench, **properties):
    channel = declare(bench, "classic", x_dead_letter_exchange="", x_dead_letter_routing_key="dead")
    channel.queue_declare("dead", durable=True)
    publish_all(channel, "q", ["m"], **properties)
    channel.basic_reject(channel.basic_get("q")[0].delivery_tag, requeue=False)
    wait_until(channel.connection, lambda: counts(channel, "dead")[0] == 1, "the dead letter")
    return channel.basic_get("dead", auto_ack=True)


def origins(message):
    return ", ".join(f"`{name}`" for name in sorted(message[1].headers) if name.endswith(("-death", "-queue")))


@difference
def origin_headers(bench):
    """Headers that name the queue a dead letter came from"""
    return origins(dead_letter(bench))


@difference
def origin_of_a_copy(bench):
    """These headers, where the message was published with an `x-death` of its own"""
    return origins(dead_letter(bench, headers={"x-death": [{"queue": "elsewhere", "reason": "rejected", "count": 1}]}))


@difference
def dead_letter_flag(bench):
    """`redelivered` of a dead letter at its first delivery"""
    return str(dead_letter(bench)[0].redelivered).lower()


@difference
def header_fields(bench):
    """Header fields b, a, a after a queue"""
    one, two = b"b\x01", b"b\x02"
    found = bytes.fromhex(round_trip(bench, header_payload(1 << 13, table([("b", one), ("a", one), ("a", two)]))))
    return " ".join(chr(found[place]) for place in range(len(found)) if found[place:place + 2] in (b"ab", b"bb"))


@difference
def stream_headers(bench):
    """Headers that are lists or tables, in a stream"""
    channel = declare(bench, "stream")
    publish_all(channel, "q", ["m"], headers={"list": ["a"], "table": {"a": "b"}, "text": "a"})
    channel.basic_qos(prefetch_count=1)
    found = Deliveries(channel, "q", arguments={"x-stream-offset": "first"}).wait(1).properties[0].headers
    return {"list table text": "kept", "text": "lost"}[" ".join(name for name in sorted(found) if name[0] != "x")]


@difference
def largest_message(bench):
    """A message of 17 MB"""
    channel = declare(bench, "classic")
    channel.confirm_delivery()
    reply = refusal(lambda: channel.basic_publish("", "q", bytes(17_000_000)))
    return "taken" if "result" in reply else closed(reply)


# What the engine does as 3.10 does


@difference
def small_frames(bench):
    """A client that asks for frames of 4096 bytes"""
    wire = bench.bare_wire()
    wire.start()
    wire.start_ok()
    wire.read()
    wire.tune_ok(frame_max=4096)
    reply = wire.call(0, spec.Connection.Open(bench.parameters.virtual_host))
    return "is connected" if reply != "end" and reply["method"] == "Connection.OpenOk" else "is refused"


@difference
def foreign_header(bench):
    """Protocol offered in response to an unknown protocol header"""
    wire = bench.bare_wire()
    wire.send_bytes(b"AMQP\x01\x01\x00\x0a")
    return {b"AMQP\x00\x00\x09\x01": "AMQP 0-9-1", b"AMQP\x03\x01\x00\x00": "AMQP 1.0"}[wire.read_bytes(8)]


@difference
def mechanisms(bench):
    """Authentication without a name (`ANONYMOUS`)"""
    return "offered" if "ANONYMOUS" in bench.bare_wire().start()["mechanisms"] else "not offered"


@difference
def unknown_exchange_type(bench):
    """Declaring an exchange of an unknown type"""
    return closed(refusal(lambda: bench.channel().exchange_declare("x", "none")))


@difference
def global_prefetch(bench):
    """`basic.qos` with `global`"""
    channel = declare(bench, "classic")
    publish_all(channel, "q", numbered(6))
    channel.basic_qos(prefetch_count=1, global_qos=True)
    both = Deliveries(channel, "q").wait(1), Deliveries(channel, "q")
    both[1].settle()
    return "limits the channel" if sum(len(each.bodies) for each in both) == 1 else "limits nothing"


@difference
def commit_without_queue(bench):
    """A transaction whose queue is gone when it is committed"""
    channel = bench.channel()
    channel.queue_declare("q")
    channel.tx_select()
    channel.basic_publish("", "q", b"m")
    bench.channel().queue_delete("q")
    reply = refusal(channel.tx_commit)
    return "committed" if "result" in reply else closed(reply)
