#!/usr/bin/env bash
# A policy lifts the retention of a stream above its argument, so clearing the policy deletes messages.
#
# Guess: as for a queue, the smaller of the two limits applies, and clearing a policy can only lift a limit.
# Seen with RabbitMQ 4.3.6: the policy wins although it is larger. Without it, the argument applies at once.
#
#     at least 200 under the policy: True; fewer than 40 without it: True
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


set_policy("large", {"max-length-bytes": 10_000_000})
channel.queue_declare("work", durable=True, arguments={"x-queue-type": "stream", "x-max-length-bytes": 20_000, "x-stream-max-segment-size-bytes": 5_000})
for _ in range(200):
    channel.basic_publish("", "work", bytes(1_000))
before = read_queue()["messages"]
requests.delete(f"{API}/policies/%2F/large", auth=LOGIN).raise_for_status()
# The count includes the stream's own tracking entries.
result = f"at least 200 under the policy: {before >= 200}; fewer than 40 without it: {read_queue()['messages'] < 40}"
if result != "at least 200 under the policy: True; fewer than 40 without it: True":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
