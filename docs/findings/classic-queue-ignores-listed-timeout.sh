#!/usr/bin/env bash
# RabbitMQ 4.3 lists a consumer timeout for the consumer of a classic queue, and never applies it.
#
# Guess: a consumer whose `consumer_timeout` in /api/consumers has passed loses its message, whatever the type of its queue.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2, with consumer_timeout = 3000: both consumers
# are listed with that timeout. The quorum queue takes its message back. The classic queue leaves its own with the consumer.
#
#     classic: listed with 3000 ms, 0 ready after 150 s
#     quorum: listed with 3000 ms, 1 ready after 150 s
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --config "consumer_timeout = 3000"
packages pika==1.3.2

"$python" - "$amqp" "$http" <<'PYTHON'
import base64
import json
import sys
import urllib.request

import pika

LOGIN = {"authorization": "Basic " + base64.b64encode(b"guest:guest").decode()}
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
for kind in ("classic", "quorum"):
    channel = connection.channel()
    channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
    channel.basic_consume(kind, lambda *_: None)
connection.sleep(12)
with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{sys.argv[2]}/api/consumers", headers=LOGIN)) as reply:
    listed = {each["queue"]["name"]: each["consumer_timeout"] for each in json.load(reply)}
observer = connection.channel()
for kind in ("classic", "quorum"):
    observer.basic_publish("", kind, b"job")
# Earlier releases look for expired deliveries once a minute.
connection.sleep(150)
seen = {kind: (listed[kind], observer.queue_declare(kind, passive=True).method.message_count) for kind in ("classic", "quorum")}
for kind, (timeout, ready) in seen.items():
    print(f"{kind}: listed with {timeout} ms, {ready} ready after 150 s")
if seen != {"classic": (3000, 0), "quorum": (3000, 1)}:
    sys.exit("CHANGED: only the quorum queue should apply the timeout that both have")
PYTHON
