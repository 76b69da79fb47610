#!/usr/bin/env bash
# An operator policy that only limits queues makes a federated exchange delete its queue on the upstream.
#
# Guess: operator policies have only settings for queues, so they do not affect an exchange.
# Seen with RabbitMQ 4.3.6: with `apply-to: all`, the policy restarts the links of every exchange that its pattern matches.
# Each link deletes the queue that holds its backlog, and declares a new one. An extra binding marks the old queue here.
#
#     apply-to queues: the upstream queue is kept
#     apply-to all: the upstream queue is deleted
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --plugins rabbitmq_federation_management

python3 - "$http" <<'PYTHON'
import json
import sys
import time
import urllib.request


def call(method, path, body=None):
    request = urllib.request.Request(
        f"http://127.0.0.1:{sys.argv[1]}/api/{path}", json.dumps(body).encode() if body is not None else None,
        {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=30) as reply:
        return json.loads(reply.read() or "null")


call("PUT", "vhosts/far", {})
call("PUT", "parameters/federation-upstream/%2F/far", {"value": {"uri": "amqp:///far"}})
call("PUT", "policies/%2F/federate", {"pattern": "^amq.fanout$", "apply-to": "exchanges", "definition": {"federation-upstream": "far"}})
time.sleep(10)
(queue,) = call("GET", "queues/far")
call("POST", f"bindings/far/e/amq.direct/q/{urllib.request.quote(queue['name'], safe='')}", {"routing_key": "mark"})
for target, expected in ("queues", "kept"), ("all", "deleted"):
    call("PUT", "operator-policies/%2F/limits", {"pattern": ".*", "apply-to": target, "definition": {"max-length": 100000}})
    time.sleep(10)
    seen = "kept" if any(binding["routing_key"] == "mark" for binding in call("GET", "bindings/far")) else "deleted"
    print(f"apply-to {target}: the upstream queue is {seen}")
    if seen != expected:
        sys.exit("CHANGED")
PYTHON
