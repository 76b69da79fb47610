"""A channel's next command sees what the channel has published. Each case goes out in one write, without confirms."""

from pika import frame, spec

from bench import behaviour


def declared(bench, **arguments):
    """A new queue, and a connection whose channel 1 has declared it."""
    queue, wire = bench.queue(), bench.wire()
    arguments = {key.replace("_", "-"): value for key, value in arguments.items()}
    wire.call(1, spec.Queue.Declare(queue=queue, arguments=arguments))
    return queue, wire


def idle_consumer(bench, queue):
    wire = bench.wire()
    wire.call(1, spec.Basic.Consume(queue=queue, consumer_tag="c", no_ack=True))
    return wire


def publish_then(wire, queue, count, method):
    """Publishes "1", "2" and so on, and sends a method right behind them."""
    frames = []
    for body in (str(number).encode() for number in range(1, count + 1)):
        frames += [
            frame.Method(1, spec.Basic.Publish(routing_key=queue)), frame.Header(1, len(body), spec.BasicProperties()),
            frame.Body(1, body)]
    wire.send_bytes(b"".join(each.marshal() for each in [*frames, frame.Method(1, method)]))


def next_body(wire):
    """The body of the next delivery or get-ok; None for get-empty."""
    return None if wire.read()["method"] == "Basic.GetEmpty" else wire.read_all(2)[1]["body"]


@behaviour
def get_behind_idle_consumer(bench):
    """basic.get right after a publish leaves the message to a consumer that waits"""
    queue, wire = declared(bench)
    consumer = idle_consumer(bench, queue)
    publish_then(wire, queue, 1, spec.Basic.Get(queue=queue, no_ack=True))
    got = next_body(wire)
    return [got, got or next_body(consumer)]


@behaviour
def get_after_drop(bench):
    """basic.get right after publishes does not get what the length limit has dropped"""
    queue, wire = declared(bench, x_max_length=1)
    publish_then(wire, queue, 2, spec.Basic.Get(queue=queue, no_ack=True))
    return next_body(wire)


@behaviour
def consume_after_drop(bench):
    """a consumer that starts right after publishes does not get what the length limit has dropped"""
    queue, wire = declared(bench, x_max_length=1)
    publish_then(wire, queue, 2, spec.Basic.Consume(queue=queue, consumer_tag="c", no_ack=True))
    return [wire.read()["method"], next_body(wire)]


@behaviour
def count_after_drop(bench):
    """a passive declare right after publishes counts no more than the length limit"""
    queue, wire = declared(bench, x_max_length=10)
    publish_then(wire, queue, 100, spec.Queue.Declare(queue=queue, passive=True))
    # RabbitMQ may answer before the queue has seen all publishes, and then counts fewer.
    return wire.read()["message_count"] <= 10


@behaviour
def purge_after_drop(bench):
    """a purge right after publishes removes only what the length limit has left"""
    queue, wire = declared(bench, x_max_length=10)
    publish_then(wire, queue, 100, spec.Queue.Purge(queue=queue))
    return wire.read()["message_count"]


@behaviour
def cancel_after_publish(bench):
    """a consumer that is cancelled right after a publish still gets the message"""
    queue, wire = declared(bench)
    wire.call(1, spec.Basic.Consume(queue=queue, consumer_tag="c", no_ack=True))
    publish_then(wire, queue, 1, spec.Basic.Cancel(consumer_tag="c"))
    return [each.get("method") or each.get("body") for each in wire.read_until("Basic.CancelOk")]


@behaviour
def no_lifetime_for_idle_consumer(bench):
    """with a message TTL of 0 a consumer that waits gets the message"""
    queue, wire = declared(bench, x_message_ttl=0)
    consumer = idle_consumer(bench, queue)
    wire.publish(1, "", queue, b"1")
    return next_body(consumer)


@behaviour
def no_lifetime_for_get(bench):
    """with a message TTL of 0 a basic.get right after the publish finds nothing"""
    queue, wire = declared(bench, x_message_ttl=0)
    publish_then(wire, queue, 1, spec.Basic.Get(queue=queue, no_ack=True))
    return next_body(wire)
