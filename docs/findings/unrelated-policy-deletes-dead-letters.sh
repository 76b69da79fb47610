#!/usr/bin/env bash
# A policy about something else makes a quorum queue delete the dead letters that it was keeping.
#
# Guess: dead letters that were accepted under at-least-once dead-lettering stay until they are delivered.
# Seen with RabbitMQ 4.3.6: a policy of higher priority displaces the one with the strategy, and they are deleted at once.
#
#     5 dead letters waited, 0 are left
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


set_policy("dead-letters", {"dead-letter-exchange": "amq.fanout", "dead-letter-strategy": "at-least-once", "overflow": "reject-publish"})
channel.queue_declare("work", durable=True, arguments={"x-queue-type": "quorum"})
for _ in range(5):
    channel.basic_publish("", "work", b"order")
    channel.basic_reject(channel.basic_get("work")[0].delivery_tag, requeue=False)
before = read_queue()["messages_dlx"]
set_policy("retries", {"delivery-limit": 50}, priority=1)
result = f"{before} dead letters waited, {read_queue()['messages']} are left"
if result != "5 dead letters waited, 0 are left":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
