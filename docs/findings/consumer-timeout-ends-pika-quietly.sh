#!/usr/bin/env bash
# A pika worker that holds a message too long ends without an error, on a quorum queue of RabbitMQ 4.3.
#
# Guess: the broker closes the channel, so start_consuming() raises ChannelClosedByBroker.
# Seen with RabbitMQ 4.3.6 and pika 1.5.2: the broker cancels the consumer and leaves the channel open. pika then has no
# consumer left, so start_consuming() returns as after a wanted stop. A supervisor that restarts only failed workers
# leaves the queue without one.
#
#     start_consuming() returned after 3 s, channel open: True, messages left: 1
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.5.2

"$python" -W ignore::DeprecationWarning - "$amqp" <<'PYTHON'
import sys
import time

import pika

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
channel.queue_declare("jobs", durable=True, arguments={"x-queue-type": "quorum", "x-consumer-timeout": 3000})
channel.basic_publish("", "jobs", b"job")
channel.basic_consume("jobs", lambda *delivery: None)  # never acknowledges
connection.call_later(60, lambda: sys.exit("CHANGED: the consumer still runs after 60 s"))
start = time.monotonic()
try:
    channel.start_consuming()
except pika.exceptions.AMQPError as error:
    sys.exit(f"CHANGED: start_consuming() raised {error!r}")
left = channel.queue_declare("jobs", passive=True).method.message_count
print(f"start_consuming() returned after {time.monotonic() - start:.0f} s, channel open: {channel.is_open}, "
      f"messages left: {left}")
if not channel.is_open or left != 1:
    sys.exit("CHANGED: the channel should be open and the message back in the queue")
PYTHON
