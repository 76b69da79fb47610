#!/usr/bin/env bash
# A quorum queue of RabbitMQ 4.3 counts headers towards x-max-length-bytes; a classic queue counts bodies alone.
#
# Guess: a body of 10 bytes fits into a queue of 400 bytes, whatever its headers.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: with a header of 500 bytes, the quorum queue confirms the message and drops
# it at once. Nothing tells the publisher.
#
#     classic queue: b'0123456789'
#     quorum queue: None
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
channel.confirm_delivery()
kept = {}
for kind in ("classic", "quorum"):
    channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind, "x-max-length-bytes": 400})
    # Raises an exception unless the broker confirms the message.
    channel.basic_publish("", kind, b"0123456789", pika.BasicProperties(headers={"trace": "t" * 500}))
    kept[kind] = channel.basic_get(kind, auto_ack=True)[2]
    print(f"{kind} queue: {kept[kind]}")
if kept != {"classic": b"0123456789", "quorum": None}:
    sys.exit("CHANGED: the classic queue should keep the message and the quorum queue drop it")
PYTHON
