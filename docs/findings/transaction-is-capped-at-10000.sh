#!/usr/bin/env bash
# RabbitMQ 4.3.6 closes the channel of a transaction with more than 10,000 publishes, and discards all of them.
#
# Guess: a transaction is limited only by the broker's memory.
# Seen with RabbitMQ 4.3.6: the publish beyond 10,000 is a precondition failure.
#
#     10000: committed, 10000 ready; 10001: 406, 0 ready
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
broker

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
channel.queue_declare("batch", durable=True)


def commit(count):
    channel.queue_purge("batch")
    transaction = connection.channel()
    transaction.tx_select()
    try:
        for _ in range(count):
            transaction.basic_publish("", "batch", b"order")
        transaction.tx_commit()
        answer = "committed"
    except pika.exceptions.ChannelClosedByBroker as error:
        answer = error.reply_code
    connection.sleep(1)
    return f"{count}: {answer}, {channel.queue_declare('batch', passive=True).method.message_count} ready"


result = "; ".join(map(commit, [10_000, 10_001]))
if result != "10000: committed, 10000 ready; 10001: 406, 0 ready":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
