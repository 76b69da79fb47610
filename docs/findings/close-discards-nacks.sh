#!/usr/bin/env bash
# RabbitMQ 4.3 can discard a nack that it has read, if the channel is closed next. A quorum queue then drops messages.
#
# Guess: a channel carries out its methods in order, so a nack has reached the queue before a later close does. And on 4.3 a
# nack is no failed delivery, so it cannot drop a message.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: one nack for the messages of 200 consumers takes 200 commands. The channel sends 33,
# and keeps the others until the queue has committed some. A close before that returns their messages as failed deliveries,
# which a delivery limit of 0 drops. The pause in the first line avoids it; how often the race is lost depends on the disk.
#
#     close after 2 s: 200 of 200 left
#     close at once: 33 of 200 left
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=4.3 broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

COUNT, ATTEMPTS = 200, 10
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
observer = connection.channel()
observer.confirm_delivery()


def left_after_nack(queue, pause):
    observer.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": 0})
    for _ in range(COUNT):
        observer.basic_publish("", queue, b"job")
    channel = connection.channel()
    # A quorum queue counts each get as a consumer.
    for _ in range(COUNT):
        assert channel.basic_get(queue)[0]
    channel.basic_nack(0, multiple=True, requeue=True)
    if pause:
        connection.sleep(pause)
    channel.close()
    connection.sleep(2)
    return observer.queue_declare(queue, passive=True).method.message_count


patient = left_after_nack("patient", pause=2)
hasty = min(left_after_nack(f"hasty {attempt}", pause=0) for attempt in range(ATTEMPTS))
print(f"close after 2 s: {patient} of {COUNT} left")
print(f"close at once: {hasty} of {COUNT} left")
if patient != COUNT or hasty == COUNT:
    sys.exit("CHANGED: only a close that follows the nack at once should lose messages")
PYTHON
