#!/usr/bin/env bash
# RabbitMQ 3.10 counts messages for a queue that does not exist as routed out of the default exchange.
#
# Guess: publish_in minus publish_out of a direct exchange is the number of its unroutable messages.
# Seen with RabbitMQ 3.10.8: of five messages to the default exchange two name no queue. The channel counts them as
# dropped, but the exchange counts all five as out. RabbitMQ 4.3.6 counts three.
#
#     3.10: 5 in, 5 out, 2 dropped
#     4.3: 5 in, 3 out, 2 dropped
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
python3 "$scripts/rabbitmq_release.py" install 3.10 4.3 >/dev/null

"$python" - "$scripts/rabbitmq.py" <<'PYTHON'
import json
import subprocess
import sys
import time
import urllib.request

import pika

for release, out in ("3.10", 5), ("4.3", 3):
    command = [sys.executable, sys.argv[1], "--release", release]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as broker:
        amqp, http = (int(word.split(":")[1]) for word in broker.stdout.readline().split()[1:3])

        def counters(path):
            request = urllib.request.Request(
                f"http://127.0.0.1:{http}/api/{path}", headers={"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
            with urllib.request.urlopen(request, timeout=30) as reply:
                return json.load(reply).get("message_stats", {})

        channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", amqp)).channel()
        channel.queue_declare("orders", durable=True)
        channel.confirm_delivery()
        for key in ["orders"] * 3 + ["misspelt"] * 2:
            channel.basic_publish("", key, b"order")
        # The figures are up to two intervals of five seconds late.
        time.sleep(15)
        exchange = counters("exchanges/%2F/amq.default")
        seen = exchange.get("publish_in"), exchange.get("publish_out"), counters("overview").get("drop_unroutable")
        print("{}: {} in, {} out, {} dropped".format(release, *seen))
        if seen != (5, out, 2):
            sys.exit(f"CHANGED: expected 5 in, {out} out, 2 dropped")
PYTHON
