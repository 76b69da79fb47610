#!/usr/bin/env bash
# A modulus-hash exchange sends a message with the same routing key to another queue if it has a BCC header.
#
# Guess: the routing key alone decides, as with the consistent-hash exchange.
# Seen with RabbitMQ 4.3.6: the hash covers the keys in CC and BCC too.
#
#     more than half of the keys reached another queue: True
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
broker --plugins rabbitmq_sharding

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
channel.confirm_delivery()
QUEUES = ["q1", "q2", "q3", "q4"]
channel.exchange_declare("hash", "x-modulus-hash")
for queue in QUEUES:
    channel.queue_declare(queue, durable=True)
    channel.queue_bind(queue, "hash", "1")


def destinations(**headers):
    for number in range(400):
        channel.basic_publish("hash", f"key{number}", f"key{number}", pika.BasicProperties(headers=headers))
    found = {}
    for queue in QUEUES:
        while body := channel.basic_get(queue, auto_ack=True)[2]:
            found[body] = queue
    return found


before = destinations()
after = destinations(BCC=["audit"])
result = f"more than half of the keys reached another queue: {sum(after[key] != before[key] for key in before) > 200}"
if result != "more than half of the keys reached another queue: True":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
