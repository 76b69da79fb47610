"""Names of queues and exchanges that a broker changes or keeps for itself."""

from pika import spec

from bench import behaviour, drain, refusal


def broken(name):
    return name[:3] + "\r\n" + name[3:] + "\n"


@behaviour
def line_feeds_in_declarations(bench):
    """declarations and bindings take line feeds out of the names of queues and exchanges"""
    queue, first, second = bench.queue(), bench.exchange("1"), bench.exchange("2")
    channel = bench.channel()
    found = [bench.wire().call(1, spec.Queue.Declare(queue=broken(queue), passive=passive)) for passive in (False, True)]
    for exchange in first, second:
        channel.exchange_declare(broken(exchange))
    found.append(refusal(lambda: bench.channel().exchange_declare(broken(first), passive=True)))
    channel.exchange_bind(broken(second), broken(first), "k\n")
    channel.queue_bind(broken(queue), broken(second), "k\n")
    channel.confirm_delivery()
    channel.basic_publish(first, "k", b"without")
    channel.basic_publish(first, "k\n", b"with")
    channel.queue_unbind(broken(queue), broken(second), "k\n")
    channel.basic_publish(first, "k\n", b"queue unbound")
    channel.queue_bind(queue, second, "k\n")
    channel.exchange_unbind(broken(second), broken(first), "k\n")
    channel.basic_publish(first, "k\n", b"exchange unbound")
    return found + drain(channel, queue)


@behaviour
def line_feeds_in_deletions(bench):
    """deletions take line feeds out of the names of queues and exchanges"""
    queue, exchange = bench.queue(), bench.exchange()
    channel = bench.channel()
    channel.queue_declare(queue)
    channel.exchange_declare(exchange)
    channel.queue_delete(broken(queue))
    channel.exchange_delete(broken(exchange))
    return [
        refusal(lambda: bench.channel().queue_declare(queue, passive=True)),
        refusal(lambda: bench.channel().exchange_declare(exchange, passive=True))]


@behaviour
def line_feeds_elsewhere(bench):
    """get, consume, purge and publish take a name with line feeds as it is"""
    queue, exchange = bench.queue(), bench.exchange()
    channel = bench.channel()
    channel.queue_declare(queue)
    channel.exchange_declare(exchange)
    name = broken(queue)
    methods = [spec.Basic.Get(queue=name), spec.Basic.Consume(queue=name, consumer_tag="c"), spec.Queue.Purge(queue=name)]
    wire = bench.wire()
    wire.publish(1, broken(exchange), "", b"")
    return [bench.wire().call(1, method) for method in methods] + [wire.read()]


@behaviour
def line_feeds_hide_nothing(bench):
    """a line feed does not get a name past the rules for the default exchange and for amq.*"""
    methods = [
        spec.Queue.Declare(queue="am\nq.names"), spec.Exchange.Declare(exchange="am\nq.names"),
        spec.Exchange.Declare(exchange="\n")]
    return [bench.wire().call(1, method) for method in methods]


@behaviour
def default_exchange_passively(bench):
    """the default exchange cannot be declared passively either"""
    return refusal(lambda: bench.channel().exchange_declare("", passive=True))
