"""The management API as scripts use it: lenient values, lists, names in paths, health checks and metrics.

The requests of KEDA, Terraform and Ansible are those that their sources make.
"""

import base64
import http.client
import json
import socket
import urllib.parse
import urllib.request

from bench import DEADLINE_SECONDS, behaviour, behaviour_in_own_vhost, counts, publish_all, wait_until

LOGIN = "Basic " + base64.b64encode(b"guest:guest").decode()


def at(bench, kind, *names):
    """A path in the behaviour's own virtual host; each name is encoded once."""
    return "/".join([f"/api/{kind}", bench.parameters.virtual_host, *(urllib.parse.quote(name, "") for name in names)])


def headers_of(bench, method, path, names, body=None, login=LOGIN):
    """The status and some headers of an answer."""
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(bench.management).netloc, timeout=DEADLINE_SECONDS)
    try:
        headers = {"content-type": "application/json", **({"authorization": login} if login else {})}
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        answer = connection.getresponse()
        return [answer.status, *(answer.getheader(name) for name in names)]
    finally:
        connection.close()


def publish(bench, key, payload="m", **properties):
    body = {"properties": properties, "routing_key": key, "payload": payload, "payload_encoding": "string"}
    return bench.api("POST", at(bench, "exchanges", "amq.default", "publish"), body)


def declare(bench, *names, **body):
    for name in names:
        assert bench.api("PUT", at(bench, "queues", name), body)[0] == 201


def names(bench, query, kind="queues"):
    """A list or a page with the names in place of its items; or the refusal."""
    status, found = bench.api("GET", at(bench, kind) + query)
    if status != 200:
        return [status, found]
    if isinstance(found, list):
        return [item["name"] for item in found]
    return {**found, "items": [item["name"] for item in found["items"]]}


# Values


@behaviour_in_own_vhost
def booleans_as_texts(bench):
    """the booleans of a declaration may be texts, and other values are refused"""
    queue, exchange = at(bench, "queues", "q"), at(bench, "exchanges", "x")
    return [
        bench.api("PUT", queue, {"durable": "true", "auto_delete": "false", "arguments": []}),
        bench.api("GET", queue + "?columns=durable,auto_delete,arguments"),
        bench.api("PUT", exchange, {"type": "topic", "durable": "false", "auto_delete": "true", "internal": "true"}),
        bench.api("GET", exchange + "?columns=durable,auto_delete,internal"),
        [bench.api("PUT", at(bench, "queues", "bad"), {"durable": value})[0] for value in ["yes", "True", 1]]]


@behaviour_in_own_vhost
def numbers_as_texts(bench):
    """the numbers of a request for messages may be texts or fractions, and no properties are an empty list"""
    declare(bench, "q")
    outcome = [publish(bench, "q", "first"), publish(bench, "q", "second", headers=[])[0]]
    for count, truncate in [("1", "2"), (1.5, 50), ("0", 1)]:
        body = {"count": count, "truncate": truncate, "ackmode": "ack_requeue_true", "encoding": "auto"}
        outcome.append(bench.api("POST", at(bench, "queues", "q", "get"), body))
    body = {"count": "many", "ackmode": "ack_requeue_true", "encoding": "auto"}
    return outcome + [bench.api("POST", at(bench, "queues", "q", "get"), body)[0]]


@behaviour_in_own_vhost
def refused_publish(bench):
    """a publish into a queue that refuses it is an error"""
    declare(bench, "q", arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
    return [publish(bench, "q"), publish(bench, "q"), publish(bench, "none")]


@behaviour_in_own_vhost
def reserved_names(bench):
    """an exchange of the broker may be declared as it is; no other name that begins with amq. may be used"""
    declare(bench, "q")
    topic = at(bench, "exchanges", "amq.topic")
    return [
        bench.api("PUT", topic, {"type": "topic", "durable": True}), bench.api("PUT", topic, {"type": "fanout"})[0],
        bench.api("DELETE", topic), bench.api("PUT", at(bench, "exchanges", "amq.new"), {}),
        bench.api("DELETE", at(bench, "exchanges", "amq.new"))[0],
        bench.api("PUT", at(bench, "exchanges", "amq.default"), {}),
        bench.api("PUT", at(bench, "queues", "amq.new"), {}),
        bench.api("POST", at(bench, "bindings", "e", "amq.default", "q", "q"), {})]


@behaviour_in_own_vhost
def queue_on_node(bench):
    """a queue is declared on the node that the request names, if there is one"""
    own = bench.api("GET", "/api/overview")[1]["node"]
    return [bench.api("PUT", at(bench, "queues", "q"), {"node": node}) for node in ["none@localhost", own]]


@behaviour_in_own_vhost
def queue_actions(bench):
    """a queue without mirrors takes sync and cancel_sync, and no other action"""
    declare(bench, "q")
    path = at(bench, "queues", "q", "actions")
    return [bench.api("POST", path, {"action": action})[0] for action in ["sync", "cancel_sync", "burn"]]


# Lists


@behaviour_in_own_vhost
def order(bench):
    """a list is in the order of its names, or of any field that the query names"""
    declare(bench, "c", "a", durable=True)
    declare(bench, "d", "B")
    declare(bench, "e", arguments={"x-max-length": 10})
    declare(bench, "f", arguments={"x-max-length": 9})
    queries = [
        "", "?sort_reverse=true", "?sort=durable", "?sort=durable&sort_reverse=true", "?sort=arguments.x-max-length",
        "?sort=none", "?page=1&page_size=3", "?page=1&page_size=3&sort_reverse=true",
        "?page=2&page_size=4&sort=durable", "?page=1&page_size=2&sort=name&sort_reverse=true"]
    return {query: names(bench, query) for query in queries}


@behaviour_in_own_vhost
def columns(bench):
    """columns chooses the fields of a list, of a page and of one object, also inside other fields"""
    declare(bench, 'a",:}\\', "b", durable=True)
    paths = [
        at(bench, "queues") + "?columns=name,durable,none", at(bench, "queues") + "?columns=name&page=1&page_size=1",
        at(bench, "queues", "b") + "?columns=name,arguments",
        at(bench, "bindings") + "?columns=destination&sort=destination&sort_reverse=true"]
    vhosts = bench.api("GET", f"/api/vhosts?columns=name&page=1&name={bench.prefix}")[1]
    overview = bench.api("GET", "/api/overview?columns=node,listeners.port")[1]
    return [
        [bench.api("GET", path) for path in paths], vhosts["items"],
        sorted(overview), list(overview["listeners"][0])]


@behaviour_in_own_vhost
def pages(bench):
    """a page may be empty but not begin past the end, and a name filters pages only"""
    declare(bench, "a", "b")
    queries = [
        "?page=1&name=none", "?page=2&name=none", "?page=2&page_size=2", "?page=3&page_size=2", "?page=1&name=A",
        "?name=a", "?page_size=1", "?page=0&page_size=1"]
    return {query: names(bench, query) for query in queries}


@behaviour_in_own_vhost
def expressions(bench):
    """use_regex filters queues and exchanges by an expression, ignoring case"""
    declare(bench, "jobs.1", "Jobs.22", "jobs.x", "old.jobs.3")
    outcome = {}
    for expression in [r"^jobs\.\d+$", "x|^old", "^(?!jobs)", ""]:
        query = f"?page=1&use_regex=true&name={urllib.parse.quote(expression)}"
        outcome[expression] = [names(bench, query), names(bench, query + "&sort=durable")]
    query = "?page=1&use_regex=true&sort=type&name=" + urllib.parse.quote(r"^amq\.(d|f|m|h)")
    return [outcome, names(bench, query, "exchanges")["items"]]


# The requests of tools


@behaviour_in_own_vhost
def keda(bench):
    """KEDA's scaler finds the depth and the rates of one queue, and of the queues that match an expression"""
    declare(bench, "jobs/1", "other")
    channel = bench.channel()
    publish_all(channel, "jobs/1", ["a", "b", "c"])
    channel.basic_get("jobs/1")

    def read(queue):
        rates = [(queue.get("message_stats") or {}).get(f"{name}_details", {}) for name in ["publish", "deliver_get"]]
        depths = [queue.get(name) for name in ["messages", "messages_ready", "messages_unacknowledged"]]
        return [queue["name"], depths, all("rate" in details for details in rates)]

    def both():
        page = bench.api("GET", at(bench, "queues") + "?page=1&use_regex=true&pagination=false&name=%5Ejobs&page_size=100")
        return [read(bench.api("GET", at(bench, "queues", "jobs/1"))[1]), *map(read, page[1]["items"])], page[1]["page_count"]

    wait_until(channel.connection, lambda: all(queue[1:] == [[3, 2, 1], True] for queue in both()[0]), "the figures")
    return both()


@behaviour_in_own_vhost
def refusals_in_statistics(bench):
    """a refused publish counts as published into its queue"""
    channel = bench.channel()
    counted = {}
    for kind in ["classic", "quorum"]:
        arguments = {"x-queue-type": kind, "x-max-length": 1, "x-overflow": "reject-publish"}
        channel.queue_declare(kind, durable=True, arguments=arguments)
        for _ in range(9):
            channel.basic_publish("", kind, b"m")

    def published(kind):
        counted[kind] = (bench.api("GET", at(bench, "queues", kind))[1].get("message_stats") or {}).get("publish")
        return counted[kind]

    wait_until(channel.connection, lambda: [published("classic"), published("quorum")] == [9, 9], "the figures")
    return counted


@behaviour_in_own_vhost
def terraform_binding(bench):
    """Terraform's provider takes the key of a new binding from the location, finds it in the list, and deletes it"""
    declare(bench, "q")
    path = at(bench, "bindings", "e", "amq.topic", "q", "q")
    outcome = []
    for key, arguments in [("a.*.#", {}), ("a b/c~d+", {}), ("", {}), ("k", {"x": 1}), ("", {"x": 2})]:
        status, location = headers_of(bench, "POST", path, ["location"], {"routing_key": key, "arguments": arguments})
        name = urllib.parse.unquote(location.split("/")[-1])
        listed = [each["routing_key"] for each in bench.api("GET", path)[1] if each["properties_key"] == name]
        deleted = bench.api("DELETE", f"{path}/{urllib.parse.quote(name, '')}")
        # Each broker has its own hash of the arguments.
        outcome.append([status, None if arguments else location, listed, deleted, bench.api("GET", path)])
    return outcome


@behaviour_in_own_vhost
def binding_encoded_once(bench):
    """a binding is also found by its routing key, encoded once"""
    declare(bench, "q")
    path = at(bench, "bindings", "e", "amq.topic", "q", "q")
    outcome = []
    keys = [("a.*", "a.*"), ("a.#", "a.%23"), ("a b/c", "a%20b%2Fc"), ("a b", "a+b"), ("a", "b"), ("\xe9", "e%25CC%2581")]
    for key, written in keys:
        bench.api("POST", path, {"routing_key": key})
        outcome.append([bench.api("GET", f"{path}/{written}"), bench.api("DELETE", f"{path}/{written}")[0]])
    return outcome


@behaviour_in_own_vhost
def ansible(bench):
    """Ansible's modules read an object before they change it; bindings between missing ends are an empty list"""
    queue, exchange = at(bench, "queues", "a b"), at(bench, "exchanges", "c/d")
    binding = at(bench, "bindings", "e", "c/d", "q", "a b")
    return [
        bench.api("GET", queue), bench.api("GET", exchange), bench.api("GET", binding),
        bench.api("PUT", queue, {"durable": True, "auto_delete": False, "arguments": {"x-message-ttl": 5}}),
        bench.api("PUT", exchange, {"durable": True, "auto_delete": False, "internal": False, "type": "topic"}),
        bench.api("POST", binding, {"routing_key": "#", "arguments": {}}),
        bench.api("GET", queue + "?columns=durable,auto_delete,arguments"),
        bench.api("GET", exchange + "?columns=durable,auto_delete,internal,type"), bench.api("GET", binding)]


# HTTP


@behaviour
def realm_and_methods(bench):
    """a 401 names the realm that Nagios' checks know, and OPTIONS and 405 name the methods of a path"""
    return [
        headers_of(bench, "GET", "/api/overview", ["www-authenticate"], login=None),
        headers_of(bench, "OPTIONS", "/api/queues/%2F/q", ["allow"]),
        headers_of(bench, "POST", "/api/overview", ["allow"]),
        headers_of(bench, "HEAD", "/api/overview", ["content-type", "cache-control"])]


@behaviour_in_own_vhost
def expect_continue(bench):
    """a client that expects 100 Continue gets it before it sends the body"""
    address = urllib.parse.urlsplit(bench.management)
    with socket.create_connection((address.hostname, address.port), DEADLINE_SECONDS) as connection:
        connection.sendall((
            f"PUT {at(bench, 'queues', 'q')} HTTP/1.1\r\nHost: localhost\r\nAuthorization: {LOGIN}\r\n"
            "Content-Type: application/json\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n").encode())
        lines = connection.makefile("rb")
        first = [lines.readline(), lines.readline()]
        connection.sendall(b"{}")
        return first + [lines.readline()]


# Monitoring


@behaviour
def health_checks(bench):
    """a healthy broker passes every check, and fails those for listeners that it does not have"""
    def check(name):
        status, body = bench.api("GET", f"/api/health/checks/{name}")
        # The lists of ports and protocols differ.
        return [status, {key: value for key, value in body.items() if not isinstance(value, list)}]

    checks = [
        "alarms", "local-alarms", "node-is-quorum-critical", "node-is-mirror-sync-critical", "port-listener/1",
        "port-listener/x", *(f"protocol-listener/{name}" for name in ["amqp", "AMQP091", "http", "mqtt"])]
    ports = [bench.parameters.port, urllib.parse.urlsplit(bench.management).port]
    return [
        {name: check(name) for name in checks}, [check(f"port-listener/{port}")[0] for port in ports],
        bench.api("GET", "/api/healthchecks/node/none@localhost")]


@behaviour_in_own_vhost
def aliveness(bench):
    """the aliveness test sends a message through a queue of its own, and fails if the message does not come out"""
    path = at(bench, "aliveness-test")
    passed = [bench.api("GET", path), counts(bench.channel(), "aliveness-test")]
    bench.api("DELETE", at(bench, "queues", "aliveness-test"))
    bench.api("PUT", at(bench, "policies", "p"), {"pattern": "", "definition": {"max-length": 0}})
    return [passed, bench.api("GET", path), bench.api("GET", "/api/aliveness-test/none")]


@behaviour
def feature_flags(bench):
    """the feature flag of quorum queues is enabled, and one that is not known cannot be"""
    flags = bench.api("GET", "/api/feature-flags?columns=name,state,stability,provided_by")[1]
    return [
        [flag for flag in flags if flag["name"] == "quorum_queue"],
        [bench.api("PUT", f"/api/feature-flags/{name}/enable", {})[0] for name in ["quorum_queue", "no_such_flag"]]]


@behaviour_in_own_vhost
def detailed_metrics(bench):
    """the port of Prometheus has the depths of a virtual host's queues, without a login"""
    declare(bench, "q")
    channel = bench.channel()
    publish_all(channel, "q", ["a", "bb", "ccc"])
    channel.basic_qos(prefetch_count=1)
    channel.basic_consume("q", lambda *_: None)
    listeners = bench.api("GET", "/api/overview")[1]["listeners"]
    port = next(each["port"] for each in listeners if each["protocol"] == "http/prometheus")
    url = f"http://127.0.0.1:{port}/metrics/detailed?family=queue_coarse_metrics&family=queue_metrics&vhost={bench.prefix}"
    wanted = [
        f"rabbitmq_detailed_queue_{name}" for name in
        ["messages", "messages_ready", "messages_unacked", "consumers", "messages_bytes", "messages_ready_bytes",
         "messages_unacked_bytes"]]
    lines = []

    def is_there():
        text = urllib.request.urlopen(url, timeout=DEADLINE_SECONDS).read().decode()
        lines[:] = sorted(
            line for line in text.splitlines() if line.removeprefix("# TYPE ").replace("{", " ").split(" ")[0] in wanted)
        values = {line.split("{")[0]: line.split(" ")[-1] for line in lines}
        return [values.get(wanted[place]) for place in (0, 2, 6)] == ["3", "1", "1"]

    wait_until(channel.connection, is_there, "the figures")
    return lines
