"""Names of queues and exchanges that a broker changes or keeps for itself."""

from urllib.parse import quote

from pika import spec

from bench import behaviour, behaviour_in_own_vhost, drain, refusal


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


# "café" with one character for the "é", and with two.
TWINS = ["caf\u00e9", "cafe\u0301"]


def spellings(listed, field="name"):
    return sorted(ascii(each[field]) for each in listed[1] if "caf" in each[field])


@behaviour_in_own_vhost
def twin_objects(bench):
    """queues, exchanges and policies whose names differ only in their bytes are read and deleted one by one"""
    vhost, found = bench.parameters.virtual_host, []
    for kind, bodies in [
        ("queues", [{"durable": True}, {"durable": False}]), ("exchanges", [{"type": "direct"}, {"type": "topic"}]),
        ("policies", [{"pattern": pattern, "definition": {"max-length": 1}} for pattern in ("one", "other")]),
    ]:
        paths = [f"/api/{kind}/{vhost}/{quote(name)}" for name in TWINS]
        found.append([bench.api("PUT", path, body)[0] for path, body in zip(paths, bodies)])
        found.append([bench.api("GET", path)[1][next(iter(bodies[0]))] for path in paths])
        found.append([bench.api("DELETE", paths[1])[0] for _ in range(2)])
        found.append(spellings(bench.api("GET", f"/api/{kind}/{vhost}")))
    return found


@behaviour
def twin_vhosts_and_users(bench):
    """a permission for one user in one virtual host is none for others whose names differ only in their bytes"""
    names = [quote(f"{bench.prefix}.{name}") for name in TWINS]
    users = [bench.user(quote(name)) for name in TWINS]
    try:
        found = [bench.api("PUT", f"/api/vhosts/{name}")[0] for name in names]
        found += [bench.api("PUT", f"/api/users/{user}", {"password": "p", "tags": "management"})[0] for user in users]
        bench.api("PUT", f"/api/permissions/{names[0]}/{users[0]}", {"configure": ".*", "write": ".*", "read": ".*"})
        found += [bench.api("GET", f"/api/permissions/{name}/{user}")[0] for name in names for user in users]
        found += [spellings(bench.api("GET", "/api/vhosts", login=f"{bench.prefix}.{name}:p")) for name in TWINS]
        found.append(spellings(bench.api("GET", "/api/users/without-permissions")))
        bench.api("DELETE", f"/api/vhosts/{names[1]}")
        return found + [bench.api("GET", f"/api/vhosts/{name}")[0] for name in names]
    finally:
        for name in names:
            bench.api("DELETE", f"/api/vhosts/{name}")


@behaviour_in_own_vhost
def line_feeds_over_http(bench):
    """a declaration over HTTP takes line feeds out of a name too"""
    vhost = bench.parameters.virtual_host
    for kind, body in [("queues", {}), ("exchanges", {"type": "direct"})]:
        bench.api("PUT", f"/api/{kind}/{vhost}/{quote(broken('cafe'))}", body)
    return [spellings(bench.api("GET", f"/api/{kind}/{vhost}")) for kind in ("queues", "exchanges")]
