"""Carries definitions from RabbitMQ 3.10 to Warren, and from Warren to RabbitMQ 4.3, and compares all three.

Warren must export exactly what 3.10 has exported. So must 4.3, but for DROPPED and `without_additions`. With
--keep-definitions the export of 3.10 replaces rabbitmq-3.10.json, which `DefinitionsTests` imports.
"""
import base64
import hashlib
import json
import pathlib

import pytest

ALGORITHMS = ["sha256", "sha512", "md5"]

# What 4.3 refuses: its list, why, and how to know it. Each item is offered to 4.3 by itself, to show that.
DROPPED = [
    ("policies", "mirrored queues are gone", lambda item: "ha-mode" in item["definition"]),
]


def user(algorithm, tags, limits={}):
    salt = b"salt"
    digest = hashlib.new(algorithm, salt + f"{algorithm}-password".encode()).digest()
    return {"name": algorithm, "password_hash": base64.b64encode(salt + digest).decode(), "tags": tags, "limits": limits,
            "hashing_algorithm": f"rabbit_password_hashing_{algorithm}"}


def declared(vhost, name, arguments={}, **more):
    return {"vhost": vhost, "name": name, "durable": True, "auto_delete": False, "arguments": arguments, **more}


def binding(source, kind, destination, key, arguments={}):
    return {"vhost": "shop", "source": source, "destination_type": kind, "destination": destination, "routing_key": key,
            "arguments": arguments}


def policy(pattern, target, definition):
    return {"pattern": pattern, "apply-to": target, "priority": 1, "definition": definition}


TEAM = {
    "users": [user("sha256", ["administrator"]), user("sha512", ["monitoring", "own"]), user("md5", ["management"])],
    "vhosts": [{"name": "shop"}, {"name": "a/größe"}],
    "permissions": [
        {"user": "sha512", "vhost": "shop", "configure": "", "write": r"^(events|amq\.default)$", "read": ".*"},
        {"user": "md5", "vhost": "a/größe", "configure": r"^(?!amq\.)", "write": "^$", "read": "^jobs"}],
    "topic_permissions": [{"user": "sha512", "vhost": "shop", "exchange": "events", "write": r"^{username}\.", "read": ".*"}],
    "global_parameters": [{"name": "cluster_name", "value": "shop"}, {"name": "owners", "value": {"team": ["a", 1, True]}}],
    "parameters": [
        {"vhost": "shop", "component": "vhost-limits", "name": "limits", "value": {"max-queues": 50, "max-connections": -1}},
        {"vhost": "shop", "component": "operator_policy", "name": "cap", "value": policy(".", "queues", {"max-length": 9000})}],
    "policies": [
        {"vhost": "shop", "name": "letters", **policy("^orders", "queues", {"dead-letter-exchange": "dead", "message-ttl": 60000})},
        {"vhost": "shop", "name": "rest", **policy("^events$", "exchanges", {"alternate-exchange": "dead"})},
        {"vhost": "a/größe", "name": "mirrors", **policy("^jobs", "all", {"ha-mode": "exactly", "ha-params": 2})}],
    "queues": [
        declared("shop", "orders", {"x-queue-type": "quorum", "x-delivery-limit": 5}),
        declared("shop", "mail", {"x-max-length": 100, "x-overflow": "reject-publish", "x-own": {"a": [1, "b"]}}),
        declared("shop", "letters", {"x-queue-type": "classic"}, auto_delete=True), declared("a/größe", "jobs")],
    "exchanges": [
        declared("shop", "events", type="topic", internal=False), declared("shop", "dead", type="fanout", internal=True),
        declared("shop", "kinds", {"alternate-exchange": "dead"}, type="headers", internal=False)],
    "bindings": [
        binding("events", "queue", "orders", "order.#"), binding("events", "exchange", "kinds", "*.sent"),
        binding("kinds", "queue", "mail", "", {"x-match": "any", "kind": "mail"}), binding("dead", "queue", "letters", ""),
        binding("amq.direct", "queue", "mail", "mail")],
}


def carry(definitions, broker):
    """Imports definitions, lets each user log in, and returns the export."""
    status, reply = broker.api("POST", "definitions", definitions)
    assert status < 300, reply
    for name in ALGORITHMS:
        assert broker.api("GET", "whoami", login=f"{name}:{name}-password")[0] == 200, name
    return broker.api("GET", "definitions")[1]


def items(definitions):
    return {(kind, json.dumps(item, sort_keys=True)) for kind in TEAM for item in definitions[kind]}


def without_additions(definitions):
    """4.3 writes x-queue-type: classic for a queue without a type, a field `type` for each queue, and metadata for each
    virtual host. It has its own internal_cluster_id and cluster_tags."""
    def plain(arguments):
        return {key: value for key, value in arguments.items() if (key, value) != ("x-queue-type", "classic")}

    return {
        **definitions, "vhosts": [{"name": each["name"]} for each in definitions["vhosts"]],
        "queues": [{**each, "arguments": plain(each["arguments"]), "type": None} for each in definitions["queues"]],
        "global_parameters": [
            each for each in definitions["global_parameters"] if each["name"] not in ["internal_cluster_id", "cluster_tags"]]}


@pytest.mark.long
@pytest.mark.parametrize("release", ["4.3"], indirect=True)
def test_definitions_go_from_rabbitmq_3_10_over_warren_to_rabbitmq_4(new_warren, new_rabbitmq, release, pytestconfig):
    source = new_rabbitmq("3.10").start()
    carry(TEAM, source)
    assert source.api("PUT", "user-limits/md5/max-channels", {"value": 7})[0] == 204
    old = source.api("GET", "definitions")[1]
    if pytestconfig.option.keep_definitions:
        pathlib.Path(__file__).with_name("rabbitmq-3.10.json").write_text(json.dumps(old, indent=1, ensure_ascii=False) + "\n")

    warren = new_warren().start()
    carry(old, warren)
    warren.kill()
    own = warren.start().api("GET", "definitions")[1]
    assert items(own) == items(old)

    target, kept = new_rabbitmq(release).start(), dict(own)
    for kind, _, is_dropped in DROPPED:
        kept[kind] = [item for item in kept[kind] if not is_dropped(item)]
    new = carry(kept, target)
    # The export of 4.3 leaves out internal exchanges and the field `internal`.
    new["exchanges"] = [
        {key: each[key] for key in own["exchanges"][0]} for each in target.api("GET", "exchanges")[1]
        if each["name"] and not each["name"].startswith("amq.")]
    assert items(without_additions(new)) == items(without_additions(kept))
    for kind, reason, is_dropped in DROPPED:
        for item in filter(is_dropped, own[kind]):
            assert target.api("POST", "definitions", {kind: [item]})[0] == 400, reason
