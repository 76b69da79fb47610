#!/usr/bin/env bash
# RabbitMQ 4.3 goes on listing the member of a quorum queue that was removed, if it led the queue.
#
# Guess: /api/queues names two members a moment after one of three was removed, or after the next refresh of 5 seconds.
# Seen with RabbitMQ 4.3.6: after 20 seconds it still names three, and as the queue's node the one that has no member any
# more. The same list without statistics is right at once.
#
#     led by rabbit1, which is removed: accepted (202)
#     20 s later: 3 members, node rabbit1@localhost
#     without statistics: 2 members, node rabbit2@localhost
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --nodes 3

python3 - "$http" <<'PYTHON'
import base64
import json
import sys
import time
import urllib.request

ADDRESS = f"http://127.0.0.1:{sys.argv[1]}"
LOGIN = "Basic " + base64.b64encode(b"guest:guest").decode()


def ask(method, path, body=None):
    request = urllib.request.Request(
        ADDRESS + path, json.dumps(body).encode() if body else None,
        {"authorization": LOGIN, "content-type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=20) as reply:
        return reply.status, json.loads(reply.read() or "null")


def listed(query=""):
    (queue,) = ask("GET", "/api/queues" + query)[1]
    return len(queue["members"]), queue["node"]


ask("PUT", "/api/queues/%2F/orders", {"durable": True, "arguments": {"x-queue-type": "quorum"}})
deadline = time.monotonic() + 60
while "members" not in ask("GET", "/api/queues")[1][0] or listed()[0] < 3:
    if time.monotonic() > deadline:
        sys.exit("CHANGED: the queue never had three members")
    time.sleep(0.5)
leader = ask("GET", "/api/queues/%2F/orders")[1]["leader"]
# The node has figures of the queue from now on.
time.sleep(10)
status, _ = ask("DELETE", "/api/queues/quorum/%2F/orders/replicas/delete", {"node": leader})
print(f"led by {leader.split('@')[0]}, which is removed: accepted ({status})")
time.sleep(20)
with_figures, without = listed(), listed("?disable_stats=true&enable_queue_totals=true")
print(f"20 s later: {with_figures[0]} members, node {with_figures[1]}")
print(f"without statistics: {without[0]} members, node {without[1]}")
if with_figures != (3, leader) or without[0] != 2 or without[1] == leader:
    sys.exit("CHANGED: with statistics the removed member should still be listed, without them not")
PYTHON
