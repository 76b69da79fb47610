#!/usr/bin/env bash
# For seconds after a policy is cleared, a queue reports that policy and its settings, unless asked for less.
#
# Guess: `policy` and `effective_policy_definition` are settings, not statistics, so every answer has the current ones.
# Seen with RabbitMQ 4.3.6: the queue's last statistics overwrite both fields. With `disable_stats=true` they are current.
#
#     usual answer: policy cap, {'max-length': 3}
#     disable_stats=true: policy None, {}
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


def policy(query=""):
    queue = call("GET", f"queues/%2F/work{query}")
    return queue.get("policy"), queue.get("effective_policy_definition")


call("PUT", "policies/%2F/cap", {"pattern": "^work$", "definition": {"max-length": 3}})
call("PUT", "queues/%2F/work", {"durable": True, "arguments": {"x-queue-type": "quorum"}})
deadline = time.time() + 60
while "messages" not in call("GET", "queues/%2F/work"):
    if time.time() > deadline:
        sys.exit("the queue has no statistics after a minute")
    time.sleep(0.1)
call("DELETE", "policies/%2F/cap")
usual, brief = policy(), policy("?disable_stats=true")
print("usual answer: policy %s, %s\ndisable_stats=true: policy %s, %s" % (usual + brief))
if (usual, brief) != (("cap", {"max-length": 3}), (None, {})):
    sys.exit("CHANGED")
PYTHON
