"""Which arguments of queue.declare and basic.consume are taken, and which must be equal when a queue is declared again."""

import struct

from pika import spec

from bench import behaviour, refusal
from properties import table

TEN_YEARS = 315_360_000_000
QUORUM = {"x-queue-type": "quorum"}


def declare(bench, *tables):
    """Declares one new queue with each table in turn; how the last declaration ends."""
    queue = bench.queue()
    channel = bench.channel()
    for table in tables[:-1]:
        channel.queue_declare(queue, durable=True, arguments=table)
    return refusal(lambda: channel.queue_declare(queue, durable=True, arguments=tables[-1]).method.message_count)


def each(bench, name, values, base=None):
    return [declare(bench, {**(base or {}), name: value}) for value in values]


@behaviour
def long_times(bench):
    """x-message-ttl and x-expires may be as long as ten years"""
    return [each(bench, name, [2**32, TEN_YEARS, TEN_YEARS + 1]) for name in ["x-message-ttl", "x-expires"]]


@behaviour
def max_priority(bench):
    """x-max-priority is a number from 0 to 255"""
    return each(bench, "x-max-priority", [0, 1, 255, 256, -1, "5", True])


@behaviour
def queue_mode(bench):
    """x-queue-mode is default or lazy"""
    return each(bench, "x-queue-mode", ["lazy", "default", "eager", 1])


@behaviour
def queue_version(bench):
    """x-queue-version is 1 or 2"""
    return each(bench, "x-queue-version", [1, 2, 3, "2"])


@behaviour
def single_active_consumer(bench):
    """x-single-active-consumer is a boolean"""
    return each(bench, "x-single-active-consumer", [True, False, "true", 1])


@behaviour
def in_memory_limits(bench):
    """only quorum queues take x-max-in-memory-length and x-max-in-memory-bytes"""
    return [
        each(bench, name, [10]) + each(bench, name, [0, -1, "ten"], QUORUM)
        for name in ["x-max-in-memory-length", "x-max-in-memory-bytes"]]


@behaviour
def dead_letter_strategy(bench):
    """only quorum queues take x-dead-letter-strategy"""
    name = "x-dead-letter-strategy"
    return each(bench, name, ["at-least-once"]) + each(bench, name, ["at-least-once", "at-most-once", "twice"], QUORUM)


@behaviour
def classic_arguments_of_quorum_queue(bench):
    """a quorum queue refuses the arguments of classic queues"""
    tables = [{"x-max-priority": 5}, {"x-queue-mode": "lazy"}, {"x-queue-version": 2}]
    return [declare(bench, {**QUORUM, **table}) for table in tables]


@behaviour
def stream_arguments(bench):
    """classic queues and quorum queues refuse the arguments of streams"""
    tables = [{"x-max-age": "1h"}, {"x-stream-max-segment-size-bytes": 1000}, {"x-initial-cluster-size": 1}]
    return [declare(bench, {**base, **table}) for base in [{}, QUORUM] for table in tables]


@behaviour
def declared_again_without(bench):
    """a queue that is declared again must have the same priorities, mode and kind of consumers"""
    tables = [
        {"x-max-priority": 5}, {"x-queue-mode": "lazy"}, {"x-single-active-consumer": True}, {"x-queue-version": 2}]
    quorum = [{"x-max-in-memory-length": 5}, {"x-max-in-memory-bytes": 5}, {"x-single-active-consumer": True}]
    return [declare(bench, table, {}) for table in tables] + [
        declare(bench, {**QUORUM, **table}, QUORUM) for table in quorum]


@behaviour
def declared_again_with_another_type(bench):
    """a queue with an x-message-ttl of 10 is declared again with 10 of any width or as a time stamp, but not with 10.0"""
    queue = bench.queue()
    bench.channel().queue_declare(queue, arguments={"x-message-ttl": 10})
    found = {}
    for kind, layout in [("b", ">b"), ("s", ">h"), ("l", ">q"), ("f", ">f"), ("d", ">d"), ("T", ">Q")]:
        # pika cannot write all of these. The declaration ends with its table, here an empty one of four bytes.
        head = b"".join(spec.Queue.Declare(queue=queue).encode())[:-4]
        wire = bench.wire()
        wire.send_raw_method(1, 50, 10, head + table([("x-message-ttl", kind.encode() + struct.pack(layout, 10))]))
        found[kind] = wire.read()
    return found


@behaviour
def consumer_arguments(bench):
    """x-priority is a number and x-cancel-on-ha-failover a boolean"""
    tables = [
        {"x-priority": 5}, {"x-priority": -2**40}, {"x-priority": "high"}, {"x-priority": True},
        {"x-cancel-on-ha-failover": True}, {"x-cancel-on-ha-failover": "yes"}, {"x-stream-offset": "first"},
        {"x-unknown": "anything"}]
    found = []
    for suffix, arguments in [("classic", {}), ("quorum", QUORUM)]:
        queue = bench.queue(suffix)
        bench.channel().queue_declare(queue, durable=True, arguments=arguments)
        for table in tables:
            found.append(bench.wire().call(1, spec.Basic.Consume(queue=queue, consumer_tag="c", arguments=table)))
    return found
