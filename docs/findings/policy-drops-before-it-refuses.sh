#!/usr/bin/env bash
# A policy with `overflow: reject-publish` makes a classic queue drop its oldest messages.
#
# Guess: with `reject-publish` a queue never drops a message, so such a policy is safe for a queue that is too long.
# Seen with RabbitMQ 4.3.6: a classic queue takes the new limit while it still has the old mode, `drop-head`, and drops
# down to the limit. A quorum queue keeps its messages. So does a classic queue that gets the mode in a step before.
#
#     classic, limit and mode at once: 3 of 10 left
#     classic, the mode first: 10 of 10 left
#     quorum, limit and mode at once: 10 of 10 left
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker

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


def check(name, kind, what, definitions, expected):
    call("PUT", f"queues/%2F/{name}", {"durable": True, "arguments": {"x-queue-type": kind}})
    for _ in range(10):
        call("POST", "exchanges/%2F/amq.default/publish", {
            "routing_key": name, "properties": {}, "payload": "order", "payload_encoding": "string"})
    for definition in definitions:
        call("PUT", f"policies/%2F/{name}", {"pattern": f"^{name}$", "definition": definition})
        # The queue takes the policy after the answer.
        time.sleep(3)
    left = len(call("POST", f"queues/%2F/{name}/get", {"count": 10, "ackmode": "ack_requeue_false", "encoding": "auto"}))
    if left != expected:
        sys.exit(f"CHANGED: {kind}, {what}: {left} of 10 left, not {expected}")
    print(f"{kind}, {what}: {left} of 10 left")


MODE = {"overflow": "reject-publish"}
BOTH = {"max-length": 3, **MODE}
check("a", "classic", "limit and mode at once", [BOTH], 3)
check("b", "classic", "the mode first", [MODE, BOTH], 10)
check("c", "quorum", "limit and mode at once", [BOTH], 10)
PYTHON
