#!/usr/bin/env bash
# After a restart of RabbitMQ 4.3, a durable binding to a JMS topic exchange is still listed, and matches no message.
#
# Guess: a durable binding routes the same messages after a restart as before it.
# Seen with RabbitMQ 4.3.6, which keeps its definitions in Khepri: the binding and its selector are listed as before, but
# a matching message is no longer routed.
#
#     before the restart: 1 binding, routed True
#     after the restart: 1 binding, routed False
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
python3 "$scripts/rabbitmq_release.py" install 4.3 >/dev/null

python3 - "$scripts/rabbitmq.py" "$folder/data" <<'PYTHON'
import contextlib
import json
import subprocess
import sys
import urllib.request


@contextlib.contextmanager
def broker():
    """Runs the broker on the same data, and gives a function that calls its management API."""
    command = [sys.executable, sys.argv[1], "--release", "4.3", "--data", sys.argv[2], "--plugins", "rabbitmq_jms_topic_exchange"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        address = process.stdout.readline().split()[2].split("=")[1]

        def call(method, path, body=None):
            request = urllib.request.Request(
                f"http://{address}/api/{path}", json.dumps(body).encode() if body is not None else None,
                {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"}, method=method)
            with urllib.request.urlopen(request, timeout=30) as reply:
                return json.loads(reply.read() or "null")

        yield call


def look(call):
    """The number of bindings, and whether a message that fits the selector reaches the queue."""
    message = {"routing_key": "", "payload": "order", "payload_encoding": "string", "properties": {"headers": {"region": "eu"}}}
    return len(call("GET", "exchanges/%2F/orders/bindings/source")), call("POST", "exchanges/%2F/orders/publish", message)["routed"]


with broker() as call:
    call("PUT", "exchanges/%2F/orders", {"type": "x-jms-topic", "durable": True})
    call("PUT", "queues/%2F/orders.eu", {"durable": True})
    selector = """{'=', {'ident', <<"region">>}, <<"eu">>}."""  # What the JMS client makes of region = 'eu'.
    call("POST", "bindings/%2F/e/orders/q/orders.eu", {"arguments": {"rjms_erlang_selector": selector}})
    before = look(call)
with broker() as call:
    after = look(call)
if (before, after) != ((1, True), (1, False)):
    sys.exit(f"CHANGED: {before} before the restart, and {after} after it")
print("before the restart: %d binding, routed %s" % before)
print("after the restart: %d binding, routed %s" % after)
PYTHON
