#!/usr/bin/env bash
# A message that expires in two queues leaves four dead letters in RabbitMQ 4.3, if CC routed it to the second.
#
# Guess: two queues, two expired messages, two dead letters, each with the routing key that led into its queue.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: each of the two is dead-lettered with both routing keys, that of the
# publisher and that of CC.
#
#     for billing: dead in billing
#     for billing: dead in shipping
#     for shipping: dead in billing
#     for shipping: dead in shipping
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys
import time

import pika

channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
channel.exchange_declare("dead", "direct")
for name in ("billing", "shipping"):
    channel.queue_declare(name, durable=True, arguments={"x-message-ttl": 200, "x-dead-letter-exchange": "dead"})
    channel.queue_declare(f"dead-{name}", durable=True)
    channel.queue_bind(f"dead-{name}", "dead", routing_key=name)
channel.basic_publish("", "billing", b"", pika.BasicProperties(headers={"CC": ["shipping"]}))

letters = []
deadline = time.monotonic() + 5
while time.monotonic() < deadline:
    for name in ("billing", "shipping"):
        method, properties, _ = channel.basic_get(f"dead-{name}", auto_ack=True)
        if method:
            letters.append(f"for {name}: dead in {properties.headers['x-death'][0]['queue']}")
    channel.connection.sleep(0.05)
print(*sorted(letters), sep="\n")
if len(letters) != 4 or len(set(letters)) != 4:
    sys.exit("CHANGED: there should be four dead letters, two for each queue")
PYTHON
