#!/usr/bin/env bash
# RabbitMQ 4.3's delivery metrics for Prometheus go on reporting queues that were deleted.
#
# Guess: a queue leaves /metrics/detailed when it leaves /api/queues, give or take one statistics interval.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2, 15 s after ten reply queues were deleted. The family
# queue_delivery_metrics drops them about every two minutes:
#
#     in /api/queues: 0, in /metrics/detailed: 10
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --plugins rabbitmq_prometheus
packages pika==1.3.2

"$python" - "$amqp" "$http" <<'PYTHON'
import json
import re
import sys
import urllib.request

import pika


def get(port, path):
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
    return urllib.request.urlopen(request).read().decode()


connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
for _ in range(10):
    name = channel.queue_declare("", exclusive=True, auto_delete=True).method.queue
    channel.basic_consume(name, lambda *_: None, auto_ack=True)
    channel.basic_publish("", name, b"")
connection.sleep(7)
channel.close()
connection.sleep(15)

[port] = [each["port"] for each in json.loads(get(sys.argv[2], "/api/overview"))["listeners"] if each["protocol"] == "http/prometheus"]
listed = len(json.loads(get(sys.argv[2], "/api/queues")))
metrics = get(port, "/metrics/detailed?family=queue_delivery_metrics")
reported = len(set(re.findall(r'queue="(amq.gen-[^"]+)"', metrics)))
print(f"in /api/queues: {listed}, in /metrics/detailed: {reported}")
if (listed, reported) != (0, 10):
    sys.exit("CHANGED: only the metrics should still have the ten queues")
PYTHON
