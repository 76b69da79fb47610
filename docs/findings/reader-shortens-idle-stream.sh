#!/usr/bin/env bash
# Reading an idle stream can make RabbitMQ 4.3 discard some of its messages.
#
# Guess: reading a stream changes nothing, so two readers in a row get the same messages.
# Seen with RabbitMQ 4.3.6: a stream whose last segment is full stays above its size limit while it is idle. After an
# AMQP 0-9-1 consumer has come and gone, it has a new segment without messages, and its oldest segment is gone. A stream
# that is read for the first time still has all of them.
#
#     first reader: 4 messages; second reader: 2; first reader of an equal stream, later: 4
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
broker

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

ARGUMENTS = {"x-queue-type": "stream", "x-max-length-bytes": 3_800, "x-stream-max-segment-size-bytes": 2_000}
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
publisher = connection.channel()
publisher.confirm_delivery()


def read(stream):
    connection.sleep(5)
    with connection.channel() as reader:
        reader.basic_qos(prefetch_count=100)
        deliveries = reader.consume(stream, arguments={"x-stream-offset": "first"}, inactivity_timeout=1)
        return len(list(iter(lambda: next(deliveries)[0], None)))


for stream in "events", "equal":
    publisher.queue_declare(stream, durable=True, arguments=ARGUMENTS)
    for _ in range(10):
        publisher.basic_publish("", stream, bytes(1_000))
        connection.sleep(0.1)
result = f"first reader: {read('events')} messages; second reader: {read('events')}; first reader of an equal stream, later: {read('equal')}"
if result != "first reader: 4 messages; second reader: 2; first reader of an equal stream, later: 4":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
