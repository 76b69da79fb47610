#!/usr/bin/env bash
# RabbitMQ 3.10 confirms and drops a persistent message for a durable queue whose node is down.
#
# Guess: the broker answers with a nack, because the queue and its binding are durable and it cannot store the message.
# Seen with RabbitMQ 3.10.8: the other nodes remove the queue's bindings until its node is back. So the message counts
# as unroutable and is confirmed, and the queue does not have it afterwards. RabbitMQ 4.3.6 sends the nack.
#
#     3.10: ack, 0 messages after the restart
#     4.3: nack, 0 messages after the restart
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
python3 "$scripts/rabbitmq_release.py" install 3.10 4.3 >/dev/null

"$python" - "$scripts/rabbitmq.py" <<'PYTHON'
import subprocess
import sys
import time

import pika

for release, expected in ("3.10", "ack"), ("4.3", "nack"):
    command = [sys.executable, sys.argv[1], "--release", release, "--nodes", "3"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as cluster:
        ports = [int(address.split(":")[1]) for address in cluster.stdout.readline().split()[1].split(",")]

        def channel(node):
            return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", ports[node - 1])).channel()

        def tell(line):
            print(line, file=cluster.stdin, flush=True)
            cluster.stdout.readline()

        home = channel(3)
        home.exchange_declare("orders", "fanout", durable=True)
        home.queue_declare("orders", durable=True)
        home.queue_bind("orders", "orders")
        tell("kill 3")
        # The other nodes clean up after they have noticed the loss.
        time.sleep(3)
        publisher = channel(1)
        publisher.confirm_delivery()
        try:
            publisher.basic_publish("orders", "", b"order", pika.BasicProperties(delivery_mode=2))
            answer = "ack"
        except pika.exceptions.NackError:
            answer = "nack"
        tell("start 3")
        count = channel(3).queue_declare("orders", passive=True).method.message_count
        print(f"{release}: {answer}, {count} messages after the restart")
        if (answer, count) != (expected, 0):
            sys.exit(f"CHANGED: expected {expected} and 0 messages")
PYTHON
