#!/usr/bin/env bash
# Asked for the counts of one quorum queue without statistics, every node but the leader reports 0 messages.
#
# Guess: `disable_stats=true&enable_queue_totals=true` gives the same counts for one queue as in the list.
# Seen with RabbitMQ 4.3.6, for a queue with 40 messages whose leader is the second node:
#
#     listed: [40, 40, 40]; singly: [0, 40, 0]
# shellcheck source=Tests/Support/TestSupport/scripts/finding.sh
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2 requests==2.32.3
python3 "$scripts/rabbitmq_release.py" install 4.3 >/dev/null

"$python" - "$scripts/rabbitmq.py" <<'PYTHON'
import subprocess
import sys
import time

import pika
import requests


def ask_all(ready, path):
    query = "?disable_stats=true&enable_queue_totals=true"
    return [requests.get(f"http://{node}/api/{path}{query}", auth=("guest", "guest")).json() for node in ready["http"].split(",")]


command = [sys.executable, sys.argv[1], "--release", "4.3", "--nodes", "3"]
with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as cluster:
    ready = dict(word.split("=") for word in cluster.stdout.readline().split()[1:])
    channel = pika.BlockingConnection(pika.URLParameters(f"amqp://{ready['amqp'].split(',')[1]}")).channel()
    channel.confirm_delivery()
    channel.queue_declare("jobs", durable=True, arguments={"x-queue-type": "quorum"})
    for _ in range(40):
        channel.basic_publish("", "jobs", b"job")
    # The leader reports its counts every five seconds.
    time.sleep(12)
    listed = [queues[0]["messages"] for queues in ask_all(ready, "queues/%2F")]
    singly = [queue["messages"] for queue in ask_all(ready, "queues/%2F/jobs")]
result = f"listed: {listed}; singly: {singly}"
if result != "listed: [40, 40, 40]; singly: [0, 40, 0]":
    sys.exit(f"CHANGED: {result}")
print(result)
PYTHON
