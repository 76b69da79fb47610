"""Limits of virtual hosts and users (RabbitMQ, "Virtual Hosts": limits; "Per-user Resource Limits")."""

from bench import behaviour_in_own_vhost, refusal, wait_until
from team import Member, attempt, login


def limit(bench, kind, owner, name, value):
    return bench.api("PUT", f"/api/{kind}-limits/{owner}/{name}", {"value": value})


def counted(bench, connection, count):
    """Waits until the broker knows so many connections of the virtual host: RabbitMQ counts them a moment later."""
    path = f"/api/vhosts/{bench.parameters.virtual_host}/connections"
    wait_until(connection, lambda: len(bench.api("GET", path)[1]) == count, f"{count} connections")


@behaviour_in_own_vhost
def of_vhost(bench):
    """the limits of a virtual host are set, listed, refused and cleared, and are a parameter too"""
    vhost = bench.parameters.virtual_host
    path = f"/api/vhost-limits/{vhost}"
    outcome = [
        bench.api("GET", path), limit(bench, "vhost", vhost, "max-queues", 5),
        limit(bench, "vhost", vhost, "max-connections", -1), bench.api("GET", path),
        [each for each in bench.api("GET", "/api/vhost-limits")[1] if each["vhost"] == vhost],
        bench.api("GET", f"/api/parameters/vhost-limits/{vhost}/limits"),
        limit(bench, "vhost", vhost, "max-other", 1), limit(bench, "vhost", vhost, "max-queues", "many"),
        bench.api("PUT", f"{path}/max-queues", {}), bench.api("GET", "/api/vhost-limits/none")]
    for name in ["max-queues", "max-queues", "max-connections"]:
        outcome += [bench.api("DELETE", f"{path}/{name}"), bench.api("GET", path)]
    return outcome


@behaviour_in_own_vhost
def of_user(bench):
    """the limits of a user are set, listed, refused and cleared, and stay when the password changes"""
    name = Member(bench).name
    path = f"/api/user-limits/{name}"
    outcome = [
        bench.api("GET", path), limit(bench, "user", name, "max-channels", 5),
        limit(bench, "user", name, "max-connections", -1), bench.api("GET", path),
        [each for each in bench.api("GET", "/api/user-limits")[1] if each["user"] == name],
        bench.api("PUT", f"/api/users/{name}", {"password": "other", "tags": ""}),
        bench.api("GET", f"/api/users/{name}")[1]["limits"],
        limit(bench, "user", name, "max-other", 1), limit(bench, "user", name, "max-channels", "many"),
        bench.api("PUT", f"{path}/max-channels", {}), bench.api("GET", "/api/user-limits/none")]
    for each in ["max-channels", "max-channels", "max-connections"]:
        outcome += [bench.api("DELETE", f"{path}/{each}"), bench.api("GET", path)]
    return outcome


@behaviour_in_own_vhost
def queues(bench):
    """at the limit of queues a new one is refused, and a known one can be declared again"""
    vhost = bench.parameters.virtual_host
    limit(bench, "vhost", vhost, "max-queues", 1)
    connection = bench.connection()
    outcome = [attempt(connection, lambda channel: channel.queue_declare(name)) for name in "aba"]
    outcome.append(bench.api("PUT", f"/api/queues/{vhost}/b", {}))
    connection.channel().queue_delete("a")
    return outcome + [attempt(connection, lambda channel: channel.queue_declare("b"))]


@behaviour_in_own_vhost
def connections(bench):
    """at the limit of a virtual host or of a user a connection is refused; a negative limit is none"""
    member = Member(bench)
    counted(bench, member.connection(), 1)
    outcome = []
    for kind, owner in [("vhost", member.vhost), ("user", member.name)]:
        for value in [0, 1]:
            limit(bench, kind, owner, "max-connections", value)
            outcome.append(login(bench, member.name))
        limit(bench, kind, owner, "max-connections", -1)
    return outcome + [login(bench, member.name)]


@behaviour_in_own_vhost
def channels(bench):
    """a channel beyond the limit of a user, over all connections, closes its connection"""
    member = Member(bench)
    limit(bench, "user", member.name, "max-channels", 1)
    first, second = member.connection(), member.connection()
    first.channel()
    wait_until(first, lambda: bench.api("GET", f"/api/vhosts/{member.vhost}/channels")[1], "the channel")
    return refusal(second.channel)
