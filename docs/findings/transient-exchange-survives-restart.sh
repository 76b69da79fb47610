#!/usr/bin/env bash
# On RabbitMQ 4.3 an exchange that is listed as not durable survives a restart, with its bindings.
#
# Guess: a restart removes what the broker lists with "durable": false, as it does on RabbitMQ 3.10.
# Seen with RabbitMQ 4.3.6: a transient queue is gone after the restart. A transient exchange is still there, is still
# listed as not durable, and still has its binding to a durable queue.
#
#     transient queue: gone
#     transient exchange: there, durable False, bound to ['durable']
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
    command = [sys.executable, sys.argv[1], "--release", "4.3", "--data", sys.argv[2]]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        address = process.stdout.readline().split()[2].split("=")[1]

        def call(method, path, body=None):
            request = urllib.request.Request(
                f"http://{address}/api/{path}", json.dumps(body).encode() if body is not None else None,
                {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"}, method=method)
            with urllib.request.urlopen(request, timeout=30) as reply:
                return json.loads(reply.read() or "null")

        yield call


with broker() as call:
    call("PUT", "exchanges/%2F/events", {"type": "fanout", "durable": False})
    call("PUT", "queues/%2F/transient", {"durable": False})
    call("PUT", "queues/%2F/durable", {"durable": True})
    call("POST", "bindings/%2F/e/events/q/durable", {})
with broker() as call:
    queues = [queue["name"] for queue in call("GET", "queues")]
    durable = [exchange["durable"] for exchange in call("GET", "exchanges") if exchange["name"] == "events"]
    bound = [binding["destination"] for binding in call("GET", "bindings") if binding["source"] == "events"]
if (queues, durable, bound) != (["durable"], [False], ["durable"]):
    sys.exit(f"CHANGED: queues {queues}, the exchange's durability {durable}, bound to {bound}")
print("transient queue: gone")
print(f"transient exchange: there, durable {durable[0]}, bound to {bound}")
PYTHON
