#!/usr/bin/env bash
# A new message-ttl policy never expires the backlog of a queue, and newer messages stay counted after they have expired.
#
# Guess: the policy's TTL applies to every message in the queue.
# Seen with RabbitMQ 4.3.6: a message gets its expiry on arrival, and is dropped only at the head of the queue.
#
#     classic: 8 ready, 5 delivered; quorum: 8 ready, 5 delivered
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2 requests==2.32.3
broker

"$python" - "$amqp" "$http" <<'PYTHON'
import sys

import pika
import requests

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
channel.confirm_delivery()


def try_type(kind):
    channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
    for _ in range(5):
        channel.basic_publish("", kind, b"old")
    policy = {"pattern": f"^{kind}$", "definition": {"message-ttl": 200}}
    requests.put(f"http://127.0.0.1:{sys.argv[2]}/api/policies/%2F/{kind}", json=policy, auth=("guest", "guest")).raise_for_status()
    connection.sleep(2)
    for _ in range(3):
        channel.basic_publish("", kind, b"new")
    connection.sleep(2)
    ready = channel.queue_declare(kind, passive=True).method.message_count
    delivered = 0
    while channel.basic_get(kind, auto_ack=True)[0]:
        delivered += 1
    return f"{kind}: {ready} ready, {delivered} delivered"


result = "; ".join(map(try_type, ["classic", "quorum"]))
if result != "classic: 8 ready, 5 delivered; quorum: 8 ready, 5 delivered":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
