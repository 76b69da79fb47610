"""Which consumer gets a message: priorities of consumers, a single active consumer, and the channel's prefetch."""

from pika import spec

from bench import Deliveries, behaviour, numbered, publish_all, wait_for_ready, wait_until

TYPES = ["classic", "quorum"]
SINGLE = {"x-single-active-consumer": True}


def declared(bench, type="classic", arguments=None):
    queue, channel = bench.queue(type), bench.channel()
    channel.queue_declare(queue, durable=True, arguments={"x-queue-type": type, **(arguments or {})})
    channel.confirm_delivery()
    return channel, queue


def publish(channel, queue, bodies):
    for body in bodies:
        channel.basic_publish("", queue, body.encode())


def consumer(publisher, queue, priority=None, prefetch=0):
    """A consumer on a new channel of the publisher's connection."""
    channel = publisher.connection.channel()
    channel.basic_qos(prefetch_count=prefetch)
    return Deliveries(channel, queue, arguments={} if priority is None else {"x-priority": priority})


def shares(consumers, count):
    """What each has got, once they have so many together."""
    connection = consumers[0].channel.connection
    wait_until(connection, lambda: sum(len(each.bodies) for each in consumers) >= count, f"{count} deliveries")
    return [list(each.bodies) for each in consumers]


@behaviour
def higher_priority_first(bench):
    """a consumer gets messages only while all of a higher priority have no room; equal ones take turns"""
    found = []
    for type in TYPES:
        channel, queue = declared(bench, type)
        consumers = [
            consumer(channel, queue, -1), consumer(channel, queue, prefetch=1), consumer(channel, queue, 5, 2),
            consumer(channel, queue, 5, 2)]
        publish(channel, queue, numbered(7))
        found.append(shares(consumers, 7))
    return found


@behaviour
def higher_priority_comes_back(bench):
    """after an ack the consumer with the higher priority is first again"""
    channel, queue = declared(bench)
    low, high = consumer(channel, queue), consumer(channel, queue, 1, prefetch=1)
    publish(channel, queue, ["1", "2"])
    shares([low, high], 2)
    high.channel.basic_ack(1)
    high.settle()
    publish(channel, queue, ["3"])
    return shares([low, high], 3)


@behaviour
def single_active(bench):
    """only the first consumer gets messages, also while its prefetch is full"""
    found = []
    for type in TYPES:
        channel, queue = declared(bench, type, SINGLE)
        consumers = [consumer(channel, queue, prefetch=2), consumer(channel, queue), consumer(channel, queue, 9)]
        publish(channel, queue, numbered(4))
        wait_for_ready(channel, queue, 2)
        found.append(shares(consumers, 2))
    return found


@behaviour
def single_active_ends(bench):
    """when the active consumer's channel ends, the next one gets its messages"""
    found = []
    for type in TYPES:
        channel, queue = declared(bench, type, SINGLE)
        consumers = [consumer(channel, queue, prefetch=2), consumer(channel, queue), consumer(channel, queue)]
        publish(channel, queue, numbered(4))
        shares(consumers, 2)
        consumers[0].channel.close()
        # pika cancels before it closes, so the ready messages may come before those that go back.
        found.append([sorted(bodies) for bodies in shares(consumers[1:], 4)])
    return found


@behaviour
def single_active_cancels(bench):
    """when the active consumer is cancelled, it keeps what it holds, and the next one that is left goes on"""
    found = []
    for type in TYPES:
        channel, queue = declared(bench, type, SINGLE)
        consumers = [consumer(channel, queue, prefetch=1), consumer(channel, queue), consumer(channel, queue)]
        publish(channel, queue, ["1"])
        shares(consumers, 1)
        for each in consumers[1], consumers[0]:
            each.channel.basic_cancel(each.tag)
        publish(channel, queue, ["2", "3"])
        found.append(shares(consumers, 3))
    return found


@behaviour
def single_active_successor(bench):
    """the next active consumer has the highest priority in a classic queue, and is the oldest in a quorum queue"""
    found = []
    for type in TYPES:
        channel, queue = declared(bench, type, SINGLE)
        consumers = [consumer(channel, queue, priority) for priority in (0, 1, 5, 5)]
        consumers[0].channel.basic_cancel(consumers[0].tag)
        publish(channel, queue, ["1"])
        found.append(shares(consumers, 1))
    return found


@behaviour
def single_active_exclusive(bench):
    """a classic queue with a single active consumer takes no exclusive one"""
    _, queue = declared(bench, arguments=SINGLE)
    return bench.wire().call(1, spec.Basic.Consume(queue=queue, consumer_tag="c", exclusive=True))


@behaviour
def single_active_get(bench):
    """with a single active consumer, a classic queue answers basic.get and a quorum queue refuses it"""
    found = []
    for type in TYPES:
        channel, queue = declared(bench, type, SINGLE)
        publish(channel, queue, ["1"])
        found.append(bench.wire().call(1, spec.Basic.Get(queue=queue)))
    return found


def acknowledged_one_by_one(channel, consumers, count):
    for tag in range(1, count + 1):
        shares(consumers, tag)
        channel.basic_ack(tag)
    return [each.bodies for each in consumers]


@behaviour
def channel_prefetch_in_turns(bench):
    """two consumers of one queue take turns at a channel's prefetch of 1"""
    publisher, queue = declared(bench)
    channel = bench.channel()
    channel.basic_qos(prefetch_count=1, global_qos=True)
    consumers = [Deliveries(channel, queue), Deliveries(channel, queue)]
    publish(publisher, queue, numbered(10))
    return acknowledged_one_by_one(channel, consumers, 10)


@behaviour
def channel_prefetch_starves_no_queue(bench):
    """at a channel's prefetch of 1, a busy queue does not keep the consumer of another queue waiting"""
    channel = bench.channel()
    channel.basic_qos(prefetch_count=1, global_qos=True)
    queues = [bench.queue("1"), bench.queue("2")]
    for queue in queues:
        channel.queue_declare(queue)
        publish_all(bench.channel(), queue, numbered(40))
    consumers = [Deliveries(channel, queue) for queue in queues]
    return [len(bodies) > 0 for bodies in acknowledged_one_by_one(channel, consumers, 39)]


@behaviour
def channel_prefetch_holds_automatic_acks(bench):
    """while a channel's prefetch is used up, a consumer without acks waits too"""
    publisher, queue = declared(bench)
    other = bench.queue("other")
    publisher.queue_declare(other)
    channel = bench.channel()
    channel.basic_qos(prefetch_count=1, global_qos=True)
    publish(publisher, queue, ["held"])
    publish(publisher, other, numbered(3))
    Deliveries(channel, queue).wait(1)
    automatic = Deliveries(channel, other, auto_ack=True).settle()
    before = list(automatic.bodies)
    channel.basic_ack(1)
    return [before, automatic.wait(3).bodies]
