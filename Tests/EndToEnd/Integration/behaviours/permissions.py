"""Permissions over AMQP (RabbitMQ, "Access Control"): which operation needs which, and how it is refused."""

import pika

from bench import Deliveries, behaviour_in_own_vhost, publish_all, refusal, wait_until
from policies import EXPRESSIONS, NAMES
from team import Member, attempt, login

OPERATIONS = {
    "declare exchange": lambda channel: channel.exchange_declare("x"),
    "declare exchange passively": lambda channel: channel.exchange_declare("x", passive=True),
    "declare with an alternate": lambda channel: channel.exchange_declare("a", arguments={"alternate-exchange": "y"}),
    "declare a known one with an alternate":
        lambda channel: channel.exchange_declare("b", arguments={"alternate-exchange": "y"}),
    "declare the default exchange": lambda channel: channel.exchange_declare(""),
    "delete exchange": lambda channel: channel.exchange_delete("none"),
    "delete a system exchange": lambda channel: channel.exchange_delete("amq.direct"),
    "declare queue": lambda channel: channel.queue_declare("q"),
    "declare queue passively": lambda channel: channel.queue_declare("q", passive=True),
    "declare a reserved queue": lambda channel: channel.queue_declare("amq.new"),
    "declare with dead letters": lambda channel: channel.queue_declare("d", arguments={"x-dead-letter-exchange": "y"}),
    "declare with dead letters by name":
        lambda channel: channel.queue_declare("e", arguments={"x-dead-letter-exchange": ""}),
    "declare a known one with dead letters":
        lambda channel: channel.queue_declare("k", arguments={"x-dead-letter-exchange": "y"}),
    "delete queue": lambda channel: channel.queue_delete("none"),
    "bind queue": lambda channel: channel.queue_bind("q", "x", "k"),
    "bind what is not there": lambda channel: channel.queue_bind("q", "none", "k"),
    "unbind queue": lambda channel: channel.queue_unbind("q", "x", "k"),
    "bind exchange": lambda channel: channel.exchange_bind("y", "x", "k"),
    "unbind exchange": lambda channel: channel.exchange_unbind("y", "x", "k"),
    "publish": lambda channel: channel.basic_publish("x", "k", b"m"),
    "publish by name": lambda channel: channel.basic_publish("", "q", b"m"),
    "publish to what is not there": lambda channel: channel.basic_publish("none", "k", b"m"),
    "get": lambda channel: channel.basic_get("q"),
    "get what is not there": lambda channel: channel.basic_get("none"),
    "consume": lambda channel: channel.basic_consume("q", lambda *delivery: None),
    "purge": lambda channel: channel.queue_purge("q"),
}


def every_operation(bench, *may):
    channel = bench.channel()
    for name in "xy":
        channel.exchange_declare(name)
    channel.exchange_declare("b", arguments={"alternate-exchange": "y"})
    channel.queue_declare("q")
    channel.queue_declare("k", arguments={"x-dead-letter-exchange": "y"})
    connection = Member(bench, may=may).connection()
    return {name: attempt(connection, operation) for name, operation in OPERATIONS.items()}


@behaviour_in_own_vhost
def nothing(bench):
    """with empty expressions a user may connect, and only look whether something is there"""
    return every_operation(bench, "", "", "")


@behaviour_in_own_vhost
def configure(bench):
    """what a user may do who may only configure"""
    return every_operation(bench, ".*", "^$", "^$")


@behaviour_in_own_vhost
def no_read(bench):
    """what a user may do who may not read"""
    return every_operation(bench, ".*", ".*", "")


@behaviour_in_own_vhost
def no_write(bench):
    """what a user may do who may not write"""
    return every_operation(bench, ".*", "", ".*")


@behaviour_in_own_vhost
def by_name(bench):
    """an expression matches anywhere in a name; the default exchange is amq.default, a nameless queue amq.gen-…"""
    return [
        every_operation(bench, "q|a", r"^(amq\.default|q)$", "x"),
        attempt(Member(bench, "g", may=(r"^amq\.gen-", "", "")).connection(), lambda channel: channel.queue_declare(""))]


@behaviour_in_own_vhost
def expressions(bench):
    """an expression may have lookbehind, back-references and flags, for names and for routing keys"""
    member = Member(bench)
    connection = member.connection()

    def allowed(names, action):
        return [name for name in names if attempt(connection, lambda channel: action(channel, name)) == "ok"]

    # Only a routing key keeps its line breaks.
    keys = NAMES + ["two\nlines", "one\ntwo", "orders.eu\n"]
    outcome = {}
    for expression in EXPRESSIONS:
        outcome[expression] = [
            member.permit(expression, ".*", "")[0] // 100, member.permit_topics("amq.topic", expression, "")[0] // 100,
            allowed(NAMES, lambda channel, name: channel.exchange_delete(name)),
            allowed(keys, lambda channel, key: channel.basic_publish("amq.topic", key, b"m"))]
    return outcome


@behaviour_in_own_vhost
def no_permission(bench):
    """without a permission in a virtual host, a user cannot connect to it"""
    member = Member(bench, may=None)
    outcome = [login(bench, member.name)]
    member.permit("", "", "")
    return outcome + [login(bench, member.name)]


@behaviour_in_own_vhost
def changed(bench):
    """a change holds for open connections, but a consumer that has begun goes on"""
    member = Member(bench)
    connection = member.connection()
    connection.channel().queue_declare("q")
    deliveries = Deliveries(connection.channel(), "q", auto_ack=True)

    def publish(channel):
        channel.basic_publish("", "q", b"m")

    outcome = [attempt(connection, publish)]
    member.permit("", "", "")
    outcome.append(attempt(connection, publish))
    member.permit("", ".*", "")
    outcome.append(attempt(connection, publish))
    bench.api("DELETE", f"/api/permissions/{member.vhost}/{member.name}")
    outcome.append(attempt(connection, publish))
    publish_all(bench.channel(), "q", ["last"])
    return outcome + deliveries.wait(3).bodies


@behaviour_in_own_vhost
def deleted(bench):
    """the connections of a deleted user are closed"""
    member = Member(bench)
    connection = member.connection()
    connection.channel().queue_declare("q")
    wait_until(connection, lambda: bench.api("GET", f"/api/vhosts/{member.vhost}/connections")[1], "the connection")
    bench.api("DELETE", f"/api/users/{member.name}")
    return [refusal(lambda: wait_until(connection, lambda: False, "the end")), login(bench, member.name)]


@behaviour_in_own_vhost
def user_id(bench):
    """only an impersonator may publish under another name"""
    def publish(channel):
        channel.basic_publish("", "q", b"m", pika.BasicProperties(user_id="another"))

    return [attempt(Member(bench, tag, tags=tag).connection(), publish) for tag in ["administrator", "impersonator"]]


@behaviour_in_own_vhost
def topics(bench):
    """topic permissions limit the routing keys of publishes and bindings, on their own topic exchange only"""
    member = Member(bench)
    channel = bench.channel()
    for name, kind in [("t", "topic"), ("other", "topic"), ("d", "direct")]:
        channel.exchange_declare(name, kind)
    channel.queue_declare("q")
    for exchange in "td":
        member.permit_topics(exchange, r"^w\.", r"^r\.")
    member.permit_topics("amq.topic", "", "")
    connection = member.connection()
    outcome = {}
    for exchange in ["t", "other", "d", "amq.topic"]:
        for key in ["w.1", "r.#", ""]:
            outcome[f"{exchange} {key}"] = [attempt(connection, action) for action in [
                lambda channel: channel.basic_publish(exchange, key, b"m"),
                lambda channel: channel.queue_bind("q", exchange, key),
                lambda channel: channel.queue_unbind("q", exchange, key),
                lambda channel: channel.exchange_bind("amq.fanout", exchange, key)]]
    return outcome


@behaviour_in_own_vhost
def topic_variables(bench):
    """{username} and {vhost} in a topic permission stand for the names of the user and of the virtual host"""
    member = Member(bench)
    member.permit_topics("amq.topic", "^{username}-{vhost}-{other}$", "")
    connection = member.connection()
    keys = [f"{member.name}-{member.vhost}-{{other}}", "{username}-{vhost}-{other}", f"guest-{member.vhost}-{{other}}"]
    return [attempt(connection, lambda channel: channel.basic_publish("amq.topic", key, b"m")) for key in keys]
