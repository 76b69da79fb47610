#!/usr/bin/env bash
# RabbitMQ lists the number of messages in a queue and their bytes from two different moments.
#
# Guess: statistics are some seconds old, but `messages` and `message_bytes` of one queue in one answer belong together.
# Seen with RabbitMQ 4.3.6 and 3.13.7: now and then one of the two is an interval ahead. Every message here has 400 bytes.
#
#     work-27: 0 messages, 400 bytes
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


names = [f"work-{number}" for number in range(400)]
for name in names:
    call("PUT", f"queues/%2F/{name}", {"durable": True, "arguments": {"x-queue-type": "classic"}})
deadline = time.time() + 300
while time.time() < deadline:
    for name in names:
        call("POST", "exchanges/%2F/amq.default/publish", {"routing_key": name, "payload": "x" * 400, "payload_encoding": "string", "properties": {}})
    for queue in call("GET", "queues?columns=name,messages,message_bytes"):
        if {"messages", "message_bytes"} <= queue.keys() and queue["message_bytes"] != 400 * queue["messages"]:
            print("{name}: {messages} messages, {message_bytes} bytes".format(**queue))
            sys.exit()
sys.exit("CHANGED")
PYTHON
