"""Priorities of messages in classic queues (RabbitMQ, "Classic Queues Support Priorities")."""

import pika

from bench import Deliveries, behaviour, counts, drain, get, wait_for_ready


def filled(bench, priorities, maximum=5, **arguments):
    """A durable queue with one message for each priority. A body is its place and its priority: "2:5"."""
    queue, channel = bench.queue(), bench.channel()
    arguments = {"x-" + key.replace("_", "-"): value for key, value in arguments.items()}
    channel.queue_declare(queue, durable=True, arguments={"x-max-priority": maximum, **arguments})
    channel.confirm_delivery()
    publish(channel, queue, priorities)
    return channel, queue


def publish(channel, queue, priorities, first=1):
    for place, priority in enumerate(priorities, first):
        properties = pika.BasicProperties(priority=priority, delivery_mode=1 + place % 2)
        channel.basic_publish("", queue, f"{place}:{priority}".encode(), properties)


@behaviour
def order(bench):
    """higher priorities go first, and equal ones in the order of their arrival"""
    channel, queue = filled(bench, [1, 3, 0, 3, 5, 1, 2])
    return Deliveries(channel, queue).wait(7).bodies


@behaviour
def edges(bench):
    """no priority counts as 0, and one above the queue's maximum as the maximum"""
    return drain(*filled(bench, [0, None, 0, 5, 200, 5, 4]))


@behaviour
def all_levels(bench):
    """a queue may have 256 priorities"""
    return drain(*filled(bench, [0, 254, 255, 1, 128], maximum=255))


@behaviour
def maximum_of_0(bench):
    """with a maximum of 0 priorities change nothing"""
    return drain(*filled(bench, [1, 3, 2], maximum=0))


@behaviour
def overtaking(bench):
    """a later message overtakes those that wait for a consumer's prefetch"""
    channel, queue = filled(bench, [1, 1, 1])
    channel.basic_qos(prefetch_count=1)
    deliveries = Deliveries(channel, queue).wait(1)
    publish(channel, queue, [4], first=4)
    for count in range(2, 5):
        channel.basic_ack(deliveries.tags[-1])
        deliveries.wait(count)
    return deliveries.bodies


@behaviour
def requeued(bench):
    """a requeued message goes back to its place in its priority, behind higher ones that came later"""
    channel, queue = filled(bench, [2, 2, 1])
    get(channel, queue)
    publish(channel, queue, [4], first=4)
    channel.basic_nack(1)
    wait_for_ready(channel, queue, 4)
    return drain(channel, queue)


@behaviour
def length_limit(bench):
    """the length limit drops the message that would be delivered next"""
    return drain(*filled(bench, [1, 5, 3, 1], max_length=2))


@behaviour
def purged(bench):
    """a purge takes all priorities, and leaves what a client holds"""
    channel, queue = filled(bench, [1, 5, 3, 5])
    get(channel, queue)
    count = channel.queue_purge(queue).method.message_count
    publish(channel, queue, [1], first=5)
    channel.basic_nack(1)
    wait_for_ready(channel, queue, 2)
    return [count, counts(channel, queue), drain(channel, queue)]


@behaviour
def dead_letters(bench):
    """dead letters keep their priorities"""
    channel, queue = filled(bench, [])
    source = bench.queue("source")
    channel.queue_declare(
        source, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue, "x-max-length": 0})
    publish(channel, source, [1, 4, 2])
    wait_for_ready(channel, queue, 3)
    return drain(channel, queue)


@behaviour
def transaction(bench):
    """the messages of a transaction are ordered by their priorities"""
    reader, queue = filled(bench, [2])
    channel = bench.channel()
    channel.tx_select()
    publish(channel, queue, [1, 3], first=2)
    channel.tx_commit()
    return drain(reader, queue)
