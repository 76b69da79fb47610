#!/usr/bin/env bash
# A dead letter of a lazy queue does not say what its expiration was, in RabbitMQ 3.10.
#
# Guess: `x-queue-mode` only says where messages wait, so the dead letters of both modes are equal: the property
# `expiration` is taken off, and kept as `original-expiration` in `x-death`.
# Seen with RabbitMQ 3.10.8 and pika 1.3.2: a lazy queue takes the property off and keeps it nowhere. A worker that
# reads its last delay from that header to double it finds none.
#
#     default: original-expiration 50
#     lazy: original-expiration None
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --release 3.10
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
channel.queue_declare("dead")
letters = channel.consume("dead", auto_ack=True, inactivity_timeout=10)
seen = {}
for mode in ("default", "lazy"):
    channel.queue_declare(
        mode, arguments={"x-queue-mode": mode, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    channel.basic_publish("", mode, b"job", pika.BasicProperties(expiration="50"))
    seen[mode] = next(letters)[1].headers["x-death"][0].get("original-expiration")
    print(f"{mode}: original-expiration {seen[mode]}")
if seen != {"default": "50", "lazy": None}:
    sys.exit("CHANGED: only the dead letter of the lazy queue should lack original-expiration")
PYTHON
