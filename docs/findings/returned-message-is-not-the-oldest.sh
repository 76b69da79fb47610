#!/usr/bin/env bash
# A full quorum queue of RabbitMQ 3.13 drops newer messages and keeps an older one, if that was once requeued.
#
# Guess: drop-head drops the oldest message, and a requeued message keeps its place.
# Seen with RabbitMQ 3.13.7 and pika 1.3.2: without a delivery limit, a requeued message goes to the end of a quorum queue.
# With any delivery limit it keeps its place. Message 1 is requeued, then 4 and 5 overfill a queue of three:
#
#     no delivery limit: ['1', '4', '5']
#     delivery limit 10: ['3', '4', '5']
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=3.13 broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
channel.confirm_delivery()
left = []
for name, more in ("no delivery limit", {}), ("delivery limit 10", {"x-delivery-limit": 10}):
    channel.queue_declare(name, durable=True, arguments={"x-queue-type": "quorum", "x-max-length": 3, **more})
    for body in "123":
        channel.basic_publish("", name, body)
    channel.basic_nack(channel.basic_get(name)[0].delivery_tag)
    channel.connection.sleep(1)
    for body in "45":
        channel.basic_publish("", name, body)
    left.append([body.decode() for _ in range(5) if (body := channel.basic_get(name, auto_ack=True)[2])])
    print(f"{name}: {left[-1]}")
if left != [["1", "4", "5"], ["3", "4", "5"]]:
    sys.exit("CHANGED: message 1 should survive only in the queue without a delivery limit")
PYTHON
