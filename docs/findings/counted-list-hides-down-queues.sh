#!/usr/bin/env bash
# RabbitMQ 4.3 leaves the queues of a dead node out of its list if counts are asked for without statistics.
#
# Guess: `enable_queue_totals=true` only adds three figures to the rows, and a queue that cannot be asked has none.
# Seen with RabbitMQ 4.3.6: the durable classic queue of a killed node is missing from that list, as if it were deleted.
# The same request without the parameter still has it.
#
#     disable_stats=true: ['away', 'here']
#     disable_stats=true&enable_queue_totals=true: ['here']
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
python3 "$scripts/rabbitmq_release.py" install 4.3 >/dev/null

"$python" - "$scripts/rabbitmq.py" <<'PYTHON'
import json
import subprocess
import sys
import time
import urllib.request

import pika

command = [sys.executable, sys.argv[1], "--release", "4.3", "--nodes", "3"]
with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as cluster:
    ready = dict(word.split("=") for word in cluster.stdout.readline().split()[1:])
    for node, queue in (0, "here"), (2, "away"):
        port = int(ready["amqp"].split(",")[node].split(":")[1])
        pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port)).channel().queue_declare(queue, durable=True)
    print("kill 3", file=cluster.stdin, flush=True)
    cluster.stdout.readline()
    time.sleep(3)
    for query, expected in ("disable_stats=true", ["away", "here"]), ("disable_stats=true&enable_queue_totals=true", ["here"]):
        url = f"http://{ready['http'].split(',')[0]}/api/queues?{query}"
        request = urllib.request.Request(url, headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
        names = sorted(queue["name"] for queue in json.load(urllib.request.urlopen(request)))
        print(f"{query}: {names}")
        if names != expected:
            sys.exit(f"CHANGED: expected {expected}")
PYTHON
