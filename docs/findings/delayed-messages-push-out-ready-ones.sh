#!/usr/bin/env bash
# A length limit drops ready messages of a quorum queue that has no more of them than the limit.
#
# Guess: `max-length` counts only ready messages, as it does beside unacknowledged ones.
# Seen with RabbitMQ 4.3.6: messages that wait for a delayed retry count too, and newer ones are dropped in their place.
#
#     8 ready and 2 delayed; with a limit of 8: 6 ready and 2 delayed
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2 requests==2.32.3
broker

"$python" - "$amqp" "$http" <<'PYTHON'
import sys

import pika
import requests

API, LOGIN = f"http://127.0.0.1:{sys.argv[2]}/api", ("guest", "guest")
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
channel.confirm_delivery()


def set_policy(name, definition, priority=0):
    policy = {"pattern": "^work$", "priority": priority, "definition": definition}
    requests.put(f"{API}/policies/%2F/{name}", json=policy, auth=LOGIN).raise_for_status()


def read_queue():
    connection.sleep(12)  # The statistics are up to ten seconds old.
    return requests.get(f"{API}/queues/%2F/work", auth=LOGIN).json()


delay = {"x-delayed-retry-type": "failed", "x-delayed-retry-min": 3_600_000, "x-delayed-retry-max": 3_600_000}
channel.queue_declare("work", durable=True, arguments={"x-queue-type": "quorum", **delay})
for _ in range(10):
    channel.basic_publish("", "work", b"order")
for _ in range(2):
    channel.basic_reject(channel.basic_get("work")[0].delivery_tag)
COUNTS = "{messages_ready} ready and {messages_delayed} delayed"
before = COUNTS.format(**read_queue())
set_policy("cap", {"max-length": 8})
result = f"{before}; with a limit of 8: {COUNTS.format(**read_queue())}"
if result != "8 ready and 2 delayed; with a limit of 8: 6 ready and 2 delayed":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
