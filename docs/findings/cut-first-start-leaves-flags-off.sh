#!/usr/bin/env bash
# RabbitMQ 3.10 has no quorum queues if its very first start was cut short.
#
# Guess: a node that was stopped before it ever served a client is as good as new at its next start.
# Seen with RabbitMQ 3.10.8 and pika 1.3.2: the second start finds the database of the first, takes the node for an
# upgraded one and leaves every feature flag off. It looks healthy, and closes the connection of a client that declares
# a quorum queue. A container that a liveness probe ends during a slow first start can be in this state.
#
#     one start: 9 of 9 feature flags enabled, quorum queue declared
#     first start cut short: 0 of 9 feature flags enabled, connection closed with 541
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
python3 "$scripts/rabbitmq_release.py" install 3.10 >/dev/null
packages pika==1.3.2

"$python" - "$scripts/rabbitmq.py" "$folder" <<'PYTHON'
import base64
import contextlib
import glob
import json
import subprocess
import sys
import time
import urllib.request

import pika

SCRIPT, FOLDER = sys.argv[1:]


@contextlib.contextmanager
def broker(data):
    command = [sys.executable, SCRIPT, "--release", "3.10", "--data", data]
    # Leaving the block closes its standard input, which ends the broker.
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield process


def cut_first_start(data):
    with broker(data):
        deadline = time.monotonic() + 120
        while not glob.glob(f"{data}/mnesia/*/schema_version"):
            if time.monotonic() > deadline:
                sys.exit("CHANGED: the first start made no database")
            time.sleep(0.002)


def look(data):
    with broker(data) as process:
        amqp, http = (word.split("=")[1] for word in process.stdout.readline().split()[1:3])
        request = urllib.request.Request(
            f"http://{http}/api/feature-flags",
            headers={"authorization": "Basic " + base64.b64encode(b"guest:guest").decode()})
        states = [flag["state"] for flag in json.load(urllib.request.urlopen(request, timeout=20))]
        try:
            with pika.BlockingConnection(pika.URLParameters(f"amqp://guest:guest@{amqp}")) as connection:
                connection.channel().queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
            outcome = "quorum queue declared"
        except pika.exceptions.ConnectionClosedByBroker as closed:
            outcome = f"connection closed with {closed.reply_code}"
        return f"{states.count('enabled')} of {len(states)} feature flags enabled, {outcome}"


whole = look(f"{FOLDER}/whole")
print("one start:", whole)
cut_first_start(f"{FOLDER}/cut")
cut = look(f"{FOLDER}/cut")
print("first start cut short:", cut)
if whole != "9 of 9 feature flags enabled, quorum queue declared":
    sys.exit("CHANGED: a new node should have all feature flags")
if cut != "0 of 9 feature flags enabled, connection closed with 541":
    sys.exit("CHANGED: after a first start that was cut short all feature flags should be off")
PYTHON
