#!/usr/bin/env bash
# pika's thread-safe Connection publishes on a closed channel without an error; the message is lost.
#
# Guess: basic_publish() raises ChannelWrongStateError, as that of BlockingConnection does.
# Seen with pika 1.5.2 and RabbitMQ 4.3.6: the call returns, the queue stays empty. queue_declare() on the same channel
# raises, so an application that only publishes never learns of it.
#
#     basic_publish: no error
#     queue_declare: ChannelWrongStateError
#     messages in the queue: 0
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.5.2

"$python" - "$amqp" <<'PYTHON'
import sys
import time

import pika

parameters = pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))


def outcome(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except pika.exceptions.AMQPError as error:
        return type(error).__name__
    return "no error"


with pika.Connection(parameters) as connection:
    channel = connection.channel()
    channel.queue_declare("orders", durable=True)
    # The broker closes the channel, since there is no such exchange.
    channel.basic_publish("missing", "", b"")
    deadline = time.monotonic() + 20
    while channel.is_open:
        if time.monotonic() > deadline:
            sys.exit("CHANGED: the channel is still open")
        time.sleep(0.05)
    publish = outcome(channel.basic_publish, "", "orders", b"order")
    declare = outcome(channel.queue_declare, "orders", durable=True)
with pika.Connection(parameters) as connection:
    count = connection.channel().queue_declare("orders", durable=True).method.message_count
print(f"basic_publish: {publish}\nqueue_declare: {declare}\nmessages in the queue: {count}")
if (publish, declare, count) != ("no error", "ChannelWrongStateError", 0):
    sys.exit("CHANGED: only basic_publish should succeed, and the queue should be empty")
PYTHON
