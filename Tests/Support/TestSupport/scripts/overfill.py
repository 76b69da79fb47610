"""Publishes with confirms into three queues that have no consumer, until standard input closes.

    overfill.py URI

The queue `drops` is full and drops its oldest messages, `refuses` is full and refuses new ones, and the messages of
`expires` expire. Prints one line when both are full.
"""

import itertools
import select
import sys

import pika

PAUSE_SECONDS = 0.05
LIMIT = 5
QUEUES = {
    "drops": {"x-max-length": LIMIT},
    "refuses": {"x-max-length": LIMIT, "x-overflow": "reject-publish", "x-queue-type": "quorum"},
    "expires": {"x-message-ttl": 1000},
}

channel = pika.BlockingConnection(pika.URLParameters(sys.argv[1])).channel()
channel.confirm_delivery()
for name, arguments in QUEUES.items():
    channel.queue_declare(name, durable=True, arguments=arguments)
for count in itertools.count(1):
    for name in QUEUES:
        try:
            channel.basic_publish("", name, b"message")
        except pika.exceptions.NackError:
            if name != "refuses":
                raise
    if count == LIMIT:
        print("full", flush=True)
    if select.select([sys.stdin], [], [], PAUSE_SECONDS)[0]:
        break
