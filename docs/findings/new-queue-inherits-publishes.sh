#!/usr/bin/env bash
# RabbitMQ 4.3 can count the last publishes to a deleted queue for a new queue of the same name.
#
# Guess: a queue to which nothing was ever published has no publishes in its `message_stats`.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2, with a publisher whose channel stays open. It sends 20 messages, and 3 more just
# before the deletion. The queue is declared again 2 s later. It does not happen every time, so the script tries up to 8 times.
#
#     the new queue: 0 messages, 3 publishes
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=4.3 broker
packages pika==1.3.2

"$python" - "$amqp" "$http" <<'PYTHON'
import base64
import json
import sys
import urllib.request

import pika

FIRST, LAST, STATISTICS_SECONDS, ATTEMPTS = 20, 3, 12, 8
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
publisher, operator = connection.channel(), connection.channel()
publisher.confirm_delivery()


def publish(count):
    for _ in range(count):
        publisher.basic_publish("", "jobs", b"job")


def counted():
    connection.sleep(STATISTICS_SECONDS)
    login = {"Authorization": "Basic " + base64.b64encode(b"guest:guest").decode()}
    queue = json.load(urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{sys.argv[2]}/api/queues/%2F/jobs", headers=login)))
    return queue["messages"], queue.get("message_stats", {}).get("publish", 0)


def declared_again():
    operator.queue_delete("jobs")
    operator.queue_declare("jobs", durable=True)
    publish(FIRST)
    connection.sleep(STATISTICS_SECONDS)
    publish(LAST)
    operator.queue_delete("jobs")
    connection.sleep(2)
    operator.queue_declare("jobs", durable=True)
    return counted()


for _ in range(ATTEMPTS):
    messages, publishes = declared_again()
    if publishes:
        break
print(f"the new queue: {messages} messages, {publishes} publishes")
if messages != 0 or publishes == 0:
    sys.exit("CHANGED: the new queue should be empty, and yet have publishes")
PYTHON
