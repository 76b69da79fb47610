#!/usr/bin/env bash
# RabbitMQ 4.3 still accepts x-queue-mode, although its release notes say that any value of it fails a declaration.
#
# Guess: as the notes of 4.3.0 say, both x-queue-mode and x-queue-version=1 are refused, so an upgrade check must name both.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: only the version is refused. A client that declares lazy queues keeps working.
#
#     x-queue-mode=lazy: declared; x-queue-version=1: 406
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=4.3 broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))


def declare(argument, value):
    try:
        connection.channel().queue_declare(argument, durable=True, arguments={argument: value})
    except pika.exceptions.ChannelClosedByBroker as error:
        return error.reply_code
    return "declared"


mode, version = declare("x-queue-mode", "lazy"), declare("x-queue-version", 1)
print(f"x-queue-mode=lazy: {mode}; x-queue-version=1: {version}")
if (mode, version) != ("declared", 406):
    sys.exit("CHANGED: the mode should be accepted, and the version refused")
PYTHON
