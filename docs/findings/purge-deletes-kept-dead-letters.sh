#!/usr/bin/env bash
# Purging a quorum queue with no ready message deletes the dead letters that it keeps for their target.
#
# Guess: a purge deletes the ready messages only, so on a queue that has none it changes nothing.
# Seen with RabbitMQ 4.3.6: with the strategy at-least-once, dead letters wait in their queue until the target confirms
# them. They count as neither ready nor unacknowledged, and a purge deletes them.
#
#     before: 0 ready, 0 unacknowledged, 5 dead letters
#     after the purge: 0 ready, 0 unacknowledged, 0 dead letters
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker

python3 - "$http" <<'PYTHON'
import json
import sys
import time
import urllib.request

QUEUE = "queues/%2F/orders"


def call(method, path, body=None):
    request = urllib.request.Request(
        f"http://127.0.0.1:{sys.argv[1]}/api/{path}", json.dumps(body).encode() if body is not None else None,
        {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=30) as reply:
        return json.loads(reply.read() or "null")


def expect(moment, dead_letters):
    """The figures are some seconds late."""
    deadline = time.monotonic() + 30
    while True:
        queue = call("GET", QUEUE)
        seen = [queue.get(name) for name in ("messages_ready", "messages_unacknowledged", "messages_dlx")]
        if seen == [0, 0, dead_letters]:
            return print("{}: {} ready, {} unacknowledged, {} dead letters".format(moment, *seen))
        if time.monotonic() > deadline:
            sys.exit(f"CHANGED: {moment} the queue should keep {dead_letters} dead letters; its figures are {seen}")
        time.sleep(0.5)


# The target has no binding yet, so the dead letters wait.
call("PUT", "exchanges/%2F/dead", {"type": "fanout", "durable": True})
call("PUT", QUEUE, {"durable": True, "arguments": {
    "x-queue-type": "quorum", "x-message-ttl": 1, "x-overflow": "reject-publish", "x-dead-letter-exchange": "dead",
    "x-dead-letter-strategy": "at-least-once"}})
for _ in range(5):
    call("POST", "exchanges/%2F/amq.default/publish", {
        "routing_key": "orders", "properties": {}, "payload": "order", "payload_encoding": "string"})
expect("before", 5)
call("DELETE", QUEUE + "/contents")
expect("after the purge", 0)
PYTHON
