#!/usr/bin/env bash
# RabbitMQ 4.3 nacks messages that a durable queue has taken, when a subscriber with an exclusive queue disconnects.
#
# Guess: a subscriber that closes its connection in good order makes no difference to the publishers of a fanout exchange.
# Seen with RabbitMQ 4.3.6 and pika 1.5.2: the publishes of that moment get a nack, and are in the durable queue all the same.
# A publisher that repeats them makes duplicates. In some runs its connection is also closed with error 506. Neither happens
# if the subscriber unbinds and deletes its queue first.
#
#     30 subscribers delete their queues: 8646 published, 0 nacked, 8646 in the durable queue
#     30 subscribers only disconnect: 6277 published, 51 nacked, 6277 in the durable queue
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.5.2

"$python" -W ignore::DeprecationWarning - "$amqp" <<'PYTHON'
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pika

SUBSCRIBERS = 30


def connect():
    return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))


def come_and_go(is_tidy):
    for _ in range(SUBSCRIBERS):
        with connect() as connection:
            channel = connection.channel()
            queue = channel.queue_declare("", exclusive=True).method.queue
            channel.queue_bind(queue, "amq.fanout")
            time.sleep(0.05)
            if is_tidy:
                channel.queue_unbind(queue, "amq.fanout")
                channel.queue_delete(queue)


def confirming():
    channel = connect().channel()
    channel.confirm_delivery()
    return channel


publisher = confirming()
publisher.queue_declare("orders", durable=True)
publisher.queue_bind("orders", "amq.fanout")
for is_tidy, words in [(True, "delete their queues"), (False, "only disconnect")]:
    sent = nacks = closes = 0
    subscribers = ThreadPoolExecutor().submit(come_and_go, is_tidy)
    while not subscribers.done():
        sent += 1
        try:
            publisher.basic_publish("amq.fanout", "", b"order")
        except pika.exceptions.NackError:
            nacks += 1
        except pika.exceptions.ConnectionClosedByBroker as error:
            print(f"the publisher's connection is closed with {error.reply_code}")
            publisher, closes = confirming(), closes + 1
    subscribers.result()
    stored = publisher.queue_purge("orders").method.message_count
    print(f"{SUBSCRIBERS} subscribers {words}: {sent} published, {nacks} nacked, {stored} in the durable queue")
    if stored < sent - closes or (nacks == 0) != is_tidy:
        sys.exit("CHANGED: all messages should be stored, with nacks only where subscribers just disconnect")
PYTHON
