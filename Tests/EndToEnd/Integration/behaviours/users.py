"""Users and their permissions in the management API, and what each tag allows there (RabbitMQ, "Management Plugin")."""

import base64
import hashlib

from bench import behaviour_in_own_vhost, wait_until
from team import PASSWORD, Member, login


def salted(algorithm, password):
    """A hash as RabbitMQ stores it (RabbitMQ, "Credentials and Passwords")."""
    salt = b"\x90\x8d\xc6\x0a"
    return base64.b64encode(salt + hashlib.new(algorithm, salt + password.encode()).digest()).decode()


def shown(bench, name):
    """A user without the hash, which has a random salt, and which Warren does not list."""
    status, user = bench.api("GET", f"/api/users/{name}")
    return [status, {key: value for key, value in user.items() if key != "password_hash"}]


def permit(bench, name):
    path = f"/api/permissions/{bench.parameters.virtual_host}/{name}"
    return bench.api("PUT", path, {"configure": "", "write": "", "read": ""})


@behaviour_in_own_vhost
def made_and_deleted(bench):
    """a user is made, changed, listed and deleted; a change without a password removes it"""
    name = bench.user()
    path = f"/api/users/{name}"

    def is_without_permissions():
        return name in [user["name"] for user in bench.api("GET", "/api/users/without-permissions")[1]]

    return [
        bench.api("PUT", path, {"password": PASSWORD, "tags": "monitoring, own"}), shown(bench, name),
        is_without_permissions(), permit(bench, name), is_without_permissions(), login(bench, name),
        bench.api("GET", "/api/whoami", login=f"{name}:{PASSWORD}"),
        bench.api("PUT", path, {"tags": ["management"]}), shown(bench, name), login(bench, name),
        bench.api("PUT", path, {"password": "other", "tags": ""}), shown(bench, name), login(bench, name),
        login(bench, name, "other"), name in [user["name"] for user in bench.api("GET", "/api/users")[1]],
        bench.api("DELETE", path), bench.api("DELETE", path), bench.api("GET", path),
        bench.api("PUT", path, {"password": PASSWORD, "tags": ""}), bench.api("GET", f"{path}/permissions"),
        bench.api("POST", "/api/users/bulk-delete", {"users": [name]}), bench.api("GET", path)]


@behaviour_in_own_vhost
def refused(bench):
    """a user needs tags, and has a password or a hash but not both"""
    name = bench.user()
    return [bench.api("PUT", f"/api/users/{name}", body) for body in [
        {}, {"password": "a"}, {"tags": ""}, {"tags": "", "password": "a", "password_hash": salted("sha256", "a")}]] + [
        bench.api("PUT", f"/api/users/{name}", {"tags": "", "password_hash": "?"})[0],
        bench.api("POST", "/api/users/bulk-delete", {})]


@behaviour_in_own_vhost
def hashes(bench):
    """a user with a hash of SHA-256, SHA-512 or MD5 logs in with the password; one with an empty hash never does"""
    outcome = []
    for algorithm in ["sha256", "sha512", "md5"]:
        name = bench.user(algorithm)
        body = {"tags": "", "password_hash": salted(algorithm, "größe")}
        if algorithm != "sha256":
            body["hashing_algorithm"] = f"rabbit_password_hashing_{algorithm}"
        outcome += [
            bench.api("PUT", f"/api/users/{name}", body), permit(bench, name), shown(bench, name),
            login(bench, name, "größe"), login(bench, name, "grosse")]
    name = bench.user("none")
    return outcome + [
        bench.api("PUT", f"/api/users/{name}", {"tags": "", "password_hash": ""}), permit(bench, name),
        login(bench, name, "")]


@behaviour_in_own_vhost
def permissions(bench):
    """permissions are set, listed by user and by virtual host, refused and cleared; they go with the virtual host"""
    member = Member(bench, may=None)
    vhost, name = member.vhost, member.name
    path = f"/api/permissions/{vhost}/{name}"
    body = {"configure": "", "write": "", "read": ""}
    return [
        bench.api("GET", path), member.permit("a", "b", "c"), member.permit("^a", "", ".*"), bench.api("GET", path),
        bench.api("GET", f"/api/users/{name}/permissions"),
        sorted(bench.api("GET", f"/api/vhosts/{vhost}/permissions")[1], key=lambda each: each["user"]),
        [each for each in bench.api("GET", "/api/permissions")[1] if each["user"] == name],
        member.permit("(", "", "")[0], bench.api("PUT", path, {"read": ""}),
        bench.api("PUT", f"/api/permissions/none/{name}", body), bench.api("PUT", f"/api/permissions/{vhost}/none", body),
        bench.api("GET", "/api/users/none/permissions"), bench.api("GET", "/api/vhosts/none/permissions"),
        bench.api("DELETE", path), bench.api("DELETE", path), member.permit("", "", ""),
        bench.discard_vhost(), bench.api("PUT", f"/api/vhosts/{vhost}"), bench.api("GET", path)]


@behaviour_in_own_vhost
def topic_permissions(bench):
    """topic permissions are set for each exchange, listed, refused, and cleared one by one or together"""
    member = Member(bench, may=None)
    vhost, name = member.vhost, member.name
    path = f"/api/topic-permissions/{vhost}/{name}"

    def listed(path):
        status, found = bench.api("GET", path)
        if status != 200:
            return [status, found]
        return sorted((each for each in found if each["user"] == name), key=lambda each: each["exchange"])

    return [
        listed(path), member.permit_topics("a", "w", "r"), member.permit_topics("b", "", ""),
        member.permit_topics("a", "^w", "^r"), member.permit_topics("c", "", ""), listed(path),
        listed(f"/api/users/{name}/topic-permissions"), listed(f"/api/vhosts/{vhost}/topic-permissions"),
        listed("/api/topic-permissions"), member.permit_topics("a", "(", "")[0], bench.api("PUT", path, {"read": ""}),
        bench.api("PUT", f"/api/topic-permissions/{vhost}/none", {"exchange": "a", "write": "", "read": ""}),
        bench.api("DELETE", f"{path}/a"), listed(path), bench.api("DELETE", path), listed(path), bench.api("DELETE", path)]


def requests_of(bench, member):
    """The status of each kind of request of a user, with the reason of a refusal.

    RabbitMQ 3.10 shows the limits of all users to anyone, so test_management_rights.py compares those with 4.3."""
    vhost = member.vhost
    bench.channel().queue_declare("q")
    policy = {"pattern": "^none$", "apply-to": "queues", "definition": {"max-length": 1}}
    requests = [("GET", path, None) for path in """
        overview whoami nodes cluster-name vhosts vhosts/V vhosts/V/permissions vhosts/V/connections vhosts/V/channels
        connections channels consumers queues queues/V queues/V/q queues/V/q/bindings queues/none
        exchanges exchanges/V exchanges/V/amq.direct bindings bindings/V policies policies/V operator-policies
        operator-policies/V parameters parameters/vhost-limits/V global-parameters vhost-limits vhost-limits/V
        users users/guest permissions topic-permissions definitions/V""".split()] + [
        ("PUT", "policies/V/p", policy), ("PUT", "operator-policies/V/p", policy),
        ("PUT", "vhost-limits/V/max-queues", {"value": 9}), ("PUT", "queues/V/new", {}),
        ("DELETE", "global-parameters/none", None), ("DELETE", "users/none", None), ("DELETE", "vhosts/none", None)]
    outcome = {}
    for method, path, body in requests:
        status, reply = member.api(method, "/api/" + path.replace("V", vhost), body)
        outcome[f"{method} {path}"] = status if status < 400 else [status, reply]
    return outcome


@behaviour_in_own_vhost
def tags(bench):
    """what a user with each tag may ask in a virtual host with a permission"""
    return {
        tag: requests_of(bench, Member(bench, tag or "none", tag))
        for tag in ["", "management", "monitoring", "policymaker", "administrator"]}


@behaviour_in_own_vhost
def tags_without_permission(bench):
    """what a user with each tag may ask in a virtual host without a permission"""
    return {
        tag: requests_of(bench, Member(bench, tag, tag, may=None))
        for tag in ["management", "monitoring", "policymaker", "administrator"]}


@behaviour_in_own_vhost
def visible(bench):
    """lists hold only what is in the user's virtual hosts, and only the user's own connections, unless a tag adds more"""
    vhost = bench.parameters.virtual_host
    channel = bench.channel()
    channel.queue_declare("q")
    channel.basic_consume("q", lambda *delivery: None)
    policy = {"pattern": "^none$", "apply-to": "queues", "definition": {"max-length": 1}}
    for kind in ["policies", "operator-policies"]:
        bench.api("PUT", f"/api/{kind}/{vhost}/p", policy)
    bench.api("PUT", f"/api/vhost-limits/{vhost}/max-queues", {"value": 9})
    kinds = "connections channels consumers queues exchanges bindings policies operator-policies vhost-limits".split()

    def sees(api, kind):
        return any(vhost in (each.get("vhost"), each.get("queue", {}).get("vhost")) for each in api("GET", f"/api/{kind}")[1])

    wait_until(channel.connection, lambda: all(sees(bench.api, kind) for kind in kinds), "the statistics")
    name = bench.api("GET", f"/api/vhosts/{vhost}/connections")[1][0]["name"].replace(" ", "%20").replace(">", "%3E")
    outcome = {}
    for tag in ["management", "monitoring", "administrator"]:
        for may in [None, ("", "", "")]:
            member = Member(bench, f"{tag}{bool(may)}", tag, may)
            outcome[member.name] = [
                [kind for kind in kinds if sees(member.api, kind)],
                vhost in [each["name"] for each in member.api("GET", "/api/vhosts")[1]],
                member.api("GET", "/api/queues?page=1")[1]["total_count"] if tag == "management" else None,
                [member.api("GET", path)[0] == 200 for path in [
                    f"/api/connections/{name}", f"/api/connections/{name}/channels", f"/api/channels/{name}%20(1)"]],
                member.api("DELETE", f"/api/connections/{name}") if tag != "administrator" else None]
    return outcome


@behaviour_in_own_vhost
def operations(bench):
    """the management API declares, binds, publishes and gets under the permissions of its user"""
    channel = bench.channel()
    channel.queue_declare("q")
    channel.exchange_declare("x")
    channel.queue_bind("q", "x", "k")
    message = {"properties": {}, "routing_key": "k", "payload": "m", "payload_encoding": "string"}
    outcome = {}
    for may in [("", "", ""), (".*", "", ".*"), (".*", ".*", "")]:
        member = Member(bench, f"u{len(outcome)}", "management", may)
        member.permit_topics("amq.topic", "^a", "^a")
        outcome[" ".join(may)] = [member.api(method, "/api/" + path.replace("V", member.vhost), body) for method, path, body in [
            ("PUT", "queues/V/d", {"arguments": {"x-dead-letter-exchange": "x"}}), ("PUT", "queues/V/n", {}),
            ("PUT", "exchanges/V/a", {"type": "direct", "arguments": {"alternate-exchange": "x"}}),
            ("POST", "bindings/V/e/x/q/q", {}), ("POST", "bindings/V/e/amq.topic/q/q", {"routing_key": "k"}),
            ("DELETE", "bindings/V/e/x/q/q/k", None), ("POST", "exchanges/V/amq.direct/publish", message),
            ("POST", "exchanges/V/amq.default/publish", message), ("POST", "exchanges/V/amq.topic/publish", message),
            ("POST", "exchanges/V/amq.direct/publish", {**message, "properties": {"user_id": "guest"}}),
            ("POST", "queues/V/q/get", {"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}),
            ("DELETE", "queues/V/q/contents", None), ("DELETE", "queues/V/" + ("n" if may[0] else "q"), None),
            ("DELETE", "exchanges/V/" + ("none" if may[0] else "x"), None)]]
    return outcome
