#!/usr/bin/env bash
# A quorum queue counts a client that holds a message from basic.get as a consumer, although no list of consumers has it.
#
# Guess: a queue that is only polled has 0 consumers, whatever its type.
# Seen with RabbitMQ 4.3.6, while one message from basic.get is unacknowledged:
#
#     classic: 0 counted, 0 listed; quorum: 1 counted, 0 listed
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2 requests==2.32.3
broker

"$python" - "$amqp" "$http" <<'PYTHON'
import sys

import pika
import requests

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
channel.confirm_delivery()


def try_type(kind):
    channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
    channel.basic_publish("", kind, b"job")
    channel.basic_get(kind)
    for _ in range(60):
        connection.sleep(1)
        queue = requests.get(f"http://127.0.0.1:{sys.argv[2]}/api/queues/%2F/{kind}", auth=("guest", "guest")).json()
        if queue.get("messages_unacknowledged") == 1:
            return f"{kind}: {queue['consumers']} counted, {len(queue['consumer_details'])} listed"
    sys.exit("the statistics never showed the message")


result = "; ".join(map(try_type, ["classic", "quorum"]))
if result != "classic: 0 counted, 0 listed; quorum: 1 counted, 0 listed":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
