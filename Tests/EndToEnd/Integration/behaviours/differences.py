"""What the console asks of a management API and where brokers differ: a function for each row of the tables in
the README.md of this directory, which says how to add one.

The docstring is the row's first cell. What the function returns is the cell of the broker that it ran on.
"""

import json
import urllib.request

import pika

from bench import DEADLINE_SECONDS, difference, drain, numbered, publish_all, wait_until
from brokers import eventually

TOTALS = "?disable_stats=true&enable_queue_totals=true"


def declare(bench, kind, name="q", **arguments):
    """A durable queue of a kind in the function's own virtual host, and a channel."""
    channel = bench.channel()
    arguments = {key.replace("_", "-"): value for key, value in arguments.items()}
    channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind, **arguments})
    return channel


def at(bench, kind, *names):
    """A path of the management API in the function's own virtual host."""
    return "/".join([f"/api/{kind}", bench.parameters.virtual_host, *names])


def answer(reply, good):
    """A cell: the words for success, or the status of a refusal."""
    return good if reply[0] < 300 else f"refused ({reply[0]})"


# Figures


def lateness(add_one, count):
    """Whether a figure has what was added a moment ago. The broker may collect its statistics between the two steps, and
    on a busy machine it often does. So one late figure proves "late", and only many in a row mean "at once"."""
    for expected in range(1, 31):
        add_one()
        if count() != expected:
            return "seconds late"
    return "at once"


def freshness(bench, kind, query=""):
    """Whether a list of queues has what was confirmed a moment ago."""
    channel = declare(bench, kind)

    def count():
        # On a busy machine RabbitMQ's list of totals may lack the queue.
        (queue,) = eventually(lambda: bench.api("GET", at(bench, "queues") + query)[1], "the queue in the list")
        return queue.get("messages_ready")

    return lateness(lambda: publish_all(channel, "q", ["m"]), count)


@difference
def figures(bench):
    """Messages in `/api/queues`"""
    return freshness(bench, "classic")


@difference
def classic_totals(bench):
    """Messages of a classic queue with `disable_stats` and `enable_queue_totals`"""
    return freshness(bench, "classic", TOTALS)


@difference
def quorum_totals(bench):
    """Messages of a quorum queue with these two"""
    return freshness(bench, "quorum", TOTALS)


@difference
def sorted_totals(bench):
    """That list sorted by type or state, with a quorum queue in it"""
    declare(bench, "quorum")
    query = at(bench, "queues") + TOTALS + "&page=1&page_size=100&sort="

    def sorted_by(field):
        reply = bench.api("GET", query + field)
        # A list that lacks the queue shows nothing: see `freshness`.
        return (reply[0] >= 300 or reply[1]["items"]) and reply

    by_type, by_state = (eventually(lambda: sorted_by(field), "the queue in the list") for field in ("type", "state"))
    return answer(max(by_type, by_state, key=lambda reply: reply[0]), "sorted")


@difference
def confirm_figures(bench):
    """Confirms of a single queue"""
    channel = declare(bench, "classic")
    publish_all(channel, "q", ["m"])
    path = at(bench, "queues", "q")
    wait_until(
        channel.connection, lambda: "publish" in (bench.api("GET", path)[1].get("message_stats") or {}), "statistics")
    return "counted" if "confirm" in bench.api("GET", path)[1]["message_stats"] else "not counted"


@difference
def new_connection(bench):
    """A new connection in `/api/connections`"""
    path = f"/api/vhosts/{bench.parameters.virtual_host}/connections"
    return lateness(bench.connection, lambda: len(bench.api("GET", path)[1]))


@difference
def prometheus(bench):
    """Messages in `/metrics/detailed?family=queue_coarse_metrics`"""
    channel = declare(bench, "classic")
    listeners = bench.api("GET", "/api/overview")[1]["listeners"]
    port = next(each["port"] for each in listeners if each["protocol"] == "http/prometheus")
    url = f"http://127.0.0.1:{port}/metrics/detailed?family=queue_coarse_metrics"
    names = []

    def is_there():
        lines = urllib.request.urlopen(url, timeout=DEADLINE_SECONDS).read().decode().splitlines()
        names[:] = [line.split("{")[0] for line in lines if bench.prefix in line and "messages_ready" in line]
        return names

    wait_until(channel.connection, is_there, "the queue")
    return f"`{names[0]}`"


# Looking at messages


def look(bench, mode, count=1):
    """Messages by way of management, as the console's `m` asks for them; None where that is refused."""
    body = {"count": count, "ackmode": mode, "encoding": "auto"}
    status, found = bench.api("POST", at(bench, "queues", "q", "get"), body)
    return found if status == 200 else None


def looks(bench, mode):
    channel = declare(bench, "quorum")
    publish_all(channel, "q", ["m"])
    for done in range(30):
        if not look(bench, mode):
            return f"{done}, then it is deleted"
    return "any number"


@difference
def looks_with_ack(bench):
    """Number of times a message in a quorum queue can be read with `ack_requeue_true`"""
    return looks(bench, "ack_requeue_true")


@difference
def looks_with_reject(bench):
    """Number of times a message in a quorum queue can be read with `reject_requeue_true`"""
    return looks(bench, "reject_requeue_true")


@difference
def header_of_looks(bench):
    """Header that counts looks with `ack_requeue_true`"""
    publish_all(declare(bench, "quorum"), "q", ["m"])
    look(bench, "ack_requeue_true")
    (name, count), = look(bench, "ack_requeue_true")[0]["properties"]["headers"].items()
    return f"`{name}`"


def order(bench, kind):
    channel = declare(bench, kind)
    publish_all(channel, "q", numbered(5))
    look(bench, "ack_requeue_true", 3)
    look(bench, "ack_requeue_true", 1)
    return " ".join(body for body, _ in drain(channel, "q"))


@difference
def classic_order(bench):
    """Order of 1 2 3 4 5 in a classic queue after reading three messages and then one"""
    return order(bench, "classic")


@difference
def quorum_order(bench):
    """The same in a quorum queue"""
    return order(bench, "quorum")


@difference
def header_values(bench):
    """Header values null and the byte 255, in management's JSON"""
    channel = declare(bench, "classic")
    publish_all(channel, "q", ["m"], headers={"null": None, "bytes": b"\xff"})
    headers = look(bench, "ack_requeue_true")[0]["properties"]["headers"]
    return f"`{json.dumps(headers['null'])}`, `{json.dumps(headers['bytes'])}`"


@difference
def stream_get(bench):
    """Looking at a stream's messages"""
    declare(bench, "stream")
    return "refused" if look(bench, "ack_requeue_true") is None else "allowed"


@difference
def stream_purge(bench):
    """Purging a stream"""
    declare(bench, "stream")
    return answer(bench.api("DELETE", at(bench, "queues", "q", "contents")), "done")


# Administration


@difference
def mirroring_policy(bench):
    """A policy with `ha-mode`"""
    body = {"pattern": "", "definition": {"ha-mode": "all"}}
    return answer(bench.api("PUT", at(bench, "policies", "p"), body), "set")


@difference
def escaped_reasons(bench):
    """The sign `<` in the reason why a policy is refused"""
    body = {"pattern": "", "definition": {"none": "a"}}
    reason = bench.api("PUT", at(bench, "policies", "p"), body)[1]["reason"]
    return "`&lt;`" if "&lt;" in reason else "`<`"


@difference
def operator_policy(bench):
    """`effective_policy_definition` of a queue, where an operator's policy is stricter"""
    connection = declare(bench, "classic").connection
    bench.api("PUT", at(bench, "policies", "p"), {"pattern": "", "definition": {"max-length": 9}})
    bench.api("PUT", at(bench, "operator-policies", "o"), {"pattern": "", "definition": {"max-length": 5}})
    path = at(bench, "queues", "q")
    wait_until(connection, lambda: bench.api("GET", path)[1].get("operator_policy") == "o", "the policies")
    limit = bench.api("GET", path)[1]["effective_policy_definition"]["max-length"]
    return {5: "the operator's limit", 9: "the policy's limit"}[limit]


@difference
def delete_if_empty(bench):
    """Deleting a quorum queue only if it is empty"""
    declare(bench, "quorum")
    return answer(bench.api("DELETE", at(bench, "queues", "q") + "?if-empty=true"), "deleted")


@difference
def default_type(bench):
    """A queue declared without a type, where the virtual host's default is quorum"""
    bench.api("PUT", f"/api/vhosts/{bench.parameters.virtual_host}", {"default_queue_type": "quorum"})
    bench.api("PUT", at(bench, "queues", "q"), {"durable": True})
    return bench.api("GET", at(bench, "queues", "q"))[1]["type"]


@difference
def transient_queue(bench):
    """A queue that is neither durable nor exclusive"""
    return answer(bench.api("PUT", at(bench, "queues", "q"), {"durable": False}), "declared")


@difference
def members(bench):
    """Members of a quorum queue (`/api/queues/quorum/…`)"""
    declare(bench, "quorum")
    return answer(bench.api("GET", at(bench, "queues/quorum", "q", "status")), "told")


@difference
def one_leader(bench):
    """Moving one leader over HTTP"""
    declare(bench, "quorum")
    return answer(bench.api("PUT", at(bench, "queues/quorum", "q", "leader"), {"node": "n"}), "moved")


@difference
def all_leaders(bench):
    """Spreading the leaders (`/api/rebalance/queues`)"""
    return answer(bench.api("POST", "/api/rebalance/queues"), "done")


# Rights


def seen_by(bench, tag, path):
    """What a user with this tag and no permissions is answered."""
    name = bench.prefix
    bench.api("PUT", f"/api/users/{name}", {"password": name, "tags": tag})
    administrator, bench.parameters.credentials = bench.parameters.credentials, pika.PlainCredentials(name, name)
    try:
        return bench.api("GET", path)
    finally:
        bench.parameters.credentials = administrator
        bench.api("DELETE", f"/api/users/{name}")


@difference
def queues_for_monitoring(bench):
    """Queues for the tag `monitoring`, in virtual hosts without permission"""
    declare(bench, "classic")
    found = seen_by(bench, "monitoring", "/api/queues")
    return answer(found, "listed" if found[1] else "an empty list")


@difference
def nodes_for_management(bench):
    """Nodes for the tag `management`"""
    return answer(seen_by(bench, "management", "/api/nodes"), "listed")
