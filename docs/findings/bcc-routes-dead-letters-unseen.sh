#!/usr/bin/env bash
# A key in BCC routes the dead letter of a message in RabbitMQ 4.3, although neither its headers nor x-death show it.
#
# Guess: the broker removes BCC before it delivers a message, so the key is gone when the message is rejected.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: the dead letter reaches a queue that is bound with that key alone, and nothing
# in it says why.
#
#     in hidden: key visible, x-death has ['visible'], BCC None
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
channel.exchange_declare("dead", "direct")
channel.queue_declare("work", durable=True, arguments={"x-dead-letter-exchange": "dead"})
channel.queue_declare("hidden", durable=True)
channel.queue_bind("hidden", "dead", "work")
channel.confirm_delivery()
channel.basic_publish("", "visible", b"job", pika.BasicProperties(headers={"BCC": ["work"]}))
channel.basic_reject(channel.basic_get("work")[0].delivery_tag, requeue=False)
method, properties, _ = next(channel.consume("hidden", inactivity_timeout=10))
if not method:
    sys.exit("CHANGED: the dead letter should be routed by its key in BCC")
seen = method.routing_key, properties.headers["x-death"][0]["routing-keys"], properties.headers.get("BCC")
print("in hidden: key %s, x-death has %s, BCC %s" % seen)
if seen != ("visible", ["visible"], None):
    sys.exit("CHANGED: the dead letter should not show the key in BCC")
PYTHON
