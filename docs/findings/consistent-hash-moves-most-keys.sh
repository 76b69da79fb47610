#!/usr/bin/env bash
# Unbinding one of four queues from a consistent-hash exchange moves most keys, and binding it again does not bring them back.
#
# Guess: only the quarter of the keys that went to that queue move, and they return with the binding.
# Seen with RabbitMQ 4.3.6: the remaining queues are renumbered, and a new binding comes last.
#
#     more than half moved after the unbind: True; after the new binding: True
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
broker --plugins rabbitmq_consistent_hash_exchange

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
channel.confirm_delivery()
QUEUES = ["q1", "q2", "q3", "q4"]
channel.exchange_declare("hash", "x-consistent-hash")
for queue in QUEUES:
    channel.queue_declare(queue, durable=True)
    channel.queue_bind(queue, "hash", "1")


def destinations():
    for number in range(400):
        channel.basic_publish("hash", f"key{number}", f"key{number}")
    found = {}
    for queue in QUEUES:
        while body := channel.basic_get(queue, auto_ack=True)[2]:
            found[body] = queue
    return found


before = destinations()
channel.queue_unbind("q2", "hash", "1")
unbound = destinations()
channel.queue_bind("q2", "hash", "1")
moved = [sum(after[key] != before[key] for key in before) > 200 for after in (unbound, destinations())]
result = f"more than half moved after the unbind: {moved[0]}; after the new binding: {moved[1]}"
if result != "more than half moved after the unbind: True; after the new binding: True":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
