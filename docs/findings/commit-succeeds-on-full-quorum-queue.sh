#!/usr/bin/env bash
# A transaction commits without an error in RabbitMQ 4.3, although a full quorum queue has refused its message.
#
# Guess: `tx.commit-ok` is as good as a publisher confirm, so a commit fails where a confirm would be a nack.
# Seen with RabbitMQ 3.10, 3.13 and 4.3.6, and pika 1.3.2: that holds for a classic queue, where the broker closes the channel
# with "PRECONDITION_FAILED - partial tx completion". With a quorum queue every commit succeeds, and the messages are lost.
# Both queues have `reject-publish` and a limit of 5, which a quorum queue exceeds by one.
#
#     classic: 5 of 50 commits succeeded, 5 messages arrived
#     quorum: 50 of 50 commits succeeded, 6 messages arrived
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
broker

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

COMMITS = 50
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))


def transactional_channel():
    channel = connection.channel()
    channel.tx_select()
    return channel


def check(kind, expected):
    channel = transactional_channel()
    channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind, "x-max-length": 5, "x-overflow": "reject-publish"})
    committed = 0
    for _ in range(COMMITS):
        channel.basic_publish("", kind, b"order", pika.BasicProperties(delivery_mode=2))
        try:
            channel.tx_commit()
            committed += 1
        except pika.exceptions.ChannelClosedByBroker as error:
            if "partial tx completion" not in error.reply_text:
                sys.exit(f"CHANGED: {kind}: {error.reply_text}")
            channel = transactional_channel()
        # A quorum queue informs the channel asynchronously that it is full.
        connection.sleep(0.05)
    arrived = channel.queue_declare(kind, passive=True).method.message_count
    result = f"{kind}: {committed} of {COMMITS} commits succeeded, {arrived} messages arrived"
    if (committed, arrived) != expected:
        sys.exit(f"CHANGED: {result}")
    print(result)


check("classic", (5, 5))
check("quorum", (50, 6))
PYTHON
