"""Stored settings: parameters, operator policies, what describes a virtual host, and definitions."""

from bench import behaviour_in_own_vhost, counts, numbered, publish_all, wait_until
from policies import without_cause


@behaviour_in_own_vhost
def global_parameters(bench):
    """a global parameter holds any JSON"""
    name = bench.prefix
    path = f"/api/global-parameters/{name}"
    return [
        bench.api("PUT", path, {"value": {"a": [1, 2.5, "b", True, None]}}), bench.api("GET", path),
        bench.api("PUT", path, {"value": "text"}),
        [each for each in bench.api("GET", "/api/global-parameters")[1] if each["name"] == name],
        bench.api("PUT", path, {}), bench.api("DELETE", path), bench.api("DELETE", path), bench.api("GET", path)]


@behaviour_in_own_vhost
def parameters(bench):
    """a parameter needs a known component and a value that the component takes"""
    vhost = bench.parameters.virtual_host
    path = f"/api/parameters/vhost-limits/{vhost}/limits"
    return [
        bench.api("PUT", path, {"value": {"max-queues": 3}}), bench.api("PUT", path, {"value": {"max-connections": 4}}),
        bench.api("GET", f"/api/vhost-limits/{vhost}"), bench.api("GET", f"/api/parameters/vhost-limits/{vhost}"),
        [each for each in bench.api("GET", "/api/parameters")[1] if each["vhost"] == vhost],
        bench.api("PUT", path, {"value": {"max-queues": "a"}}), bench.api("PUT", path, {}),
        bench.api("PUT", f"/api/parameters/unknown/{vhost}/p", {"value": {}}),
        bench.api("PUT", "/api/parameters/vhost-limits/none/limits", {"value": {}}),
        bench.api("GET", "/api/parameters/unknown"), bench.api("DELETE", path), bench.api("DELETE", path)]


def put(bench, kind, name, definition, pattern="", **more):
    path = f"/api/{kind}/{bench.parameters.virtual_host}/{name}"
    return bench.api("PUT", path, {"pattern": pattern, "definition": definition, **more})


@behaviour_in_own_vhost
def operator_policies(bench):
    """an operator policy is set, listed and cleared, and takes only limits"""
    vhost = bench.parameters.virtual_host
    path = f"/api/operator-policies/{vhost}"
    return [
        put(bench, "operator-policies", "o", {"max-length": 1}), bench.api("GET", f"{path}/o"),
        put(bench, "operator-policies", "o", {"expires": 9, "delivery-limit": 1}, priority=2, **{"apply-to": "queues"}),
        bench.api("GET", path), bench.api("GET", f"/api/policies/{vhost}"),
        bench.api("GET", f"/api/parameters/operator_policy/{vhost}"),
        put(bench, "operator-policies", "o", {"overflow": "drop-head"}), put(bench, "operator-policies", "o", {}),
        put(bench, "operator-policies", "o", {"max-length": -1}),
        without_cause(put(bench, "operator-policies", "o", {"expires": 9}, "(")),
        bench.api("DELETE", f"{path}/o"), bench.api("DELETE", f"{path}/o")]


@behaviour_in_own_vhost
def operator_policy_in_effect(bench):
    """of a policy and an operator policy the smaller numbers count"""
    channel = bench.channel()
    put(bench, "policies", "p", {"max-length": 5, "message-ttl": 600000, "overflow": "drop-head"})
    put(bench, "operator-policies", "o", {"max-length": 2, "message-ttl": 900000, "expires": 900000})
    channel.queue_declare("q", arguments={"x-max-length": 4})
    publish_all(channel, "q", numbered(6))
    path = f"/api/queues/{bench.parameters.virtual_host}/q"
    wait_until(channel.connection, lambda: "operator_policy" in bench.api("GET", path)[1], "the statistics")
    queue = bench.api("GET", path)[1]
    outcome = [counts(channel, "q"), [queue[key] for key in ["policy", "operator_policy", "effective_policy_definition"]]]
    put(bench, "operator-policies", "o", {"max-length": 1})
    wait_until(channel.connection, lambda: counts(channel, "q")[0] == 1, "one message")
    return outcome


@behaviour_in_own_vhost
def vhost(bench):
    """a virtual host has a description, tags and a switch for tracing"""
    path = f"/api/vhosts/{bench.parameters.virtual_host}"

    def shown():
        found = bench.api("GET", path)[1]
        return [found.get(key) for key in ["description", "tags", "tracing"]]

    outcome = [shown()]
    for body in [{"description": "orders", "tags": "a,b"}, {"description": "orders", "tags": "a", "tracing": True}, {}]:
        outcome += [bench.change_vhost(body), shown()]
    return outcome + [bench.change_vhost({"tracing": False}), shown()]


def exported(bench):
    found = bench.api("GET", f"/api/definitions/{bench.parameters.virtual_host}")[1]
    return {key: sorted(items, key=str) for key, items in found.items() if isinstance(items, list)}


@behaviour_in_own_vhost
def definitions_of_vhost(bench):
    """the definitions of a virtual host go in and come out, without what belongs to the broker or to a connection"""
    path = f"/api/definitions/{bench.parameters.virtual_host}"
    plain = {"durable": True, "auto_delete": False, "arguments": {}}
    definitions = {
        "queues": [
            {"name": "q", **plain, "arguments": {"x-max-length": 3}}, {"name": "t", **plain, "durable": False},
            {"name": "amq.gen-skipped", **plain}],
        "exchanges": [{"name": "x", "type": "topic", "internal": True, **plain}, {"name": "amq.direct", "type": "direct", **plain}],
        "bindings": [
            {"source": "x", "destination": "q", "destination_type": "queue", "routing_key": "a.#", "arguments": {}},
            {"source": "amq.direct", "destination": "x", "destination_type": "exchange", "routing_key": "", "arguments": {"a": 1}}],
        "policies": [{"name": "p", "pattern": "^q", "apply-to": "queues", "priority": 1, "definition": {"max-length": 2}}],
        "parameters": [{"component": "vhost-limits", "name": "limits", "value": {"max-queues": 9}}]}
    channel = bench.channel()
    channel.queue_declare("own", exclusive=True)
    channel.queue_bind("own", "amq.direct", "k")
    outcome = [bench.api("POST", path, definitions), exported(bench)]
    # A queue that is there stays as it is.
    outcome += [bench.api("POST", path, {"queues": [{"name": "q", **plain}]}), exported(bench)["queues"]]
    return outcome + [bench.api("GET", "/api/definitions/none"), bench.api("POST", "/api/definitions/none", {})]
