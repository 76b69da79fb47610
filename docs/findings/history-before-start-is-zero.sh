#!/usr/bin/env bash
# After a restart, RabbitMQ's history says that a queue was empty at a time when it held all of its messages.
#
# Guess: the statistics do not survive a restart, so the samples of a queue begin when the node has started again.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: the answer has a sample for every requested step. Those from before the start are 0, and
# nothing marks them as missing. A backlog that has not changed seems to have arrived all at once.
#
#     ready messages at one moment: 7 before the restart, 0 after it; now 7
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
channel.confirm_delivery()
channel.queue_declare("backlog", durable=True)
for _ in range(7):
    channel.basic_publish("", "backlog", b"", pika.BasicProperties(delivery_mode=2))
PYTHON

# Prints the answer once the statistics have counted the messages.
history() {
    sleep 15
    curl --silent --fail --user guest:guest "http://127.0.0.1:$http/api/queues/%2F/backlog?lengths_age=600&lengths_incr=5"
}

history >"$folder/before"
for command in "kill 1" "start 1"; do
    echo "$command" >&"${BROKER[1]}"
    read -r _ <&"${BROKER[0]}"
done
history >"$folder/after"

"$python" - "$folder/before" "$folder/after" <<'PYTHON'
import json
import sys


def samples(path):
    return {sample["timestamp"]: sample["sample"] for sample in json.load(open(path))["messages_ready_details"]["samples"]}


before, after = samples(sys.argv[1]), samples(sys.argv[2])
moment = min(time for time, ready in before.items() if ready == 7)
print(f"ready messages at one moment: {before[moment]} before the restart, {after.get(moment)} after it; now {after[max(after)]}")
if after.get(moment) != 0 or after[max(after)] != 7:
    sys.exit("CHANGED: the samples from before the restart should be 0")
PYTHON
