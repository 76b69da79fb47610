#!/usr/bin/env bash
# RabbitMQ lists a replica of a stream as online although it has stopped replicating.
#
# Guess: `online` in the management API names the replicas that follow the leader, so it tells whether a node can be stopped.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: it names a replica as long as its process exists. Only a client notices the difference, when
# a second replica stalls and the confirms stop. The stream is then still "running", with three replicas online.
#
#     one replica stalled: 3 online, state running, confirmed
#     two replicas stalled: 3 online, state running, not confirmed
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --nodes 3
packages pika==1.3.2

cat >"$folder/look.py" <<'PYTHON'
import json
import signal
import sys
import time
import urllib.request

import pika

amqp, http, step = sys.argv[1:]
channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(amqp))).channel()
channel.confirm_delivery()
if step == "declare":
    channel.queue_declare("log", durable=True, arguments={"x-queue-type": "stream", "x-queue-leader-locator": "client-local"})
    channel.basic_publish("", "log", b"")
    time.sleep(10)
    sys.exit()


def give_up(*_):
    raise TimeoutError


signal.signal(signal.SIGALRM, give_up)
signal.alarm(10)
try:
    channel.basic_publish("", "log", b"")
    outcome = "confirmed"
except (TimeoutError, pika.exceptions.StreamLostError):
    outcome = "not confirmed"
signal.alarm(0)
# The statistics are collected every five seconds.
time.sleep(12)
request = urllib.request.Request(f"http://127.0.0.1:{http}/api/queues/%2F/log", headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
stream = json.load(urllib.request.urlopen(request))
print(f"{len(stream['online'])} online, state {stream['state']}, {outcome}")
PYTHON

# Suspends the process of a node's replica.
stall() {
    echo "stall $1" >&"${BROKER[1]}"
    read -r _ <&"${BROKER[0]}"
}

"$python" "$folder/look.py" "$amqp" "$http" declare
stall 2
one=$("$python" "$folder/look.py" "$amqp" "$http" look)
stall 3
two=$("$python" "$folder/look.py" "$amqp" "$http" look)
printf 'one replica stalled: %s\ntwo replicas stalled: %s\n' "$one" "$two"
if [ "$one" != "3 online, state running, confirmed" ] || [ "$two" != "3 online, state running, not confirmed" ]; then
    echo "CHANGED: stalled replicas should stay online, and two of them should stop the confirms" >&2
    exit 1
fi
