#!/usr/bin/env bash
# RabbitMQ 3.10 may forget that tracing was switched on for a vhost, if it is switched on for another at the same time.
#
# Guess: vhosts are independent, and 204 means that the change is made.
# Seen with RabbitMQ 3.10.8: both requests get 204, and in about one round of fifty one vhost is listed with
# "tracing": false afterwards. Its firehose stays silent. RabbitMQ 4.3.6 forgot none in 1,500 rounds.
#
#     answers [204, 204], vhosts that trace: 1 of 2
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --release 3.10

python3 - "$http" <<'PYTHON'
import concurrent.futures
import http.client
import json
import sys

ROUNDS = 10_000
connections = {name: http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=30) for name in ("eu", "us")}


def call(vhost, method, body=None):
    connection = connections[vhost]
    connection.request(
        method, f"/api/vhosts/{vhost}", body and json.dumps(body),
        {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"})
    reply = connection.getresponse()
    return reply.status, json.loads(reply.read() or "null")


with concurrent.futures.ThreadPoolExecutor(2) as together:
    for _ in range(ROUNDS):
        for vhost in connections:
            call(vhost, "PUT", {"tracing": False})
        answers = list(together.map(lambda vhost: call(vhost, "PUT", {"tracing": True})[0], connections))
        tracing = sum(call(vhost, "GET")[1]["tracing"] for vhost in connections)
        if answers == [204, 204] and tracing == 1:
            print(f"answers {answers}, vhosts that trace: {tracing} of 2")
            break
    else:
        sys.exit(f"CHANGED: no switch was lost in {ROUNDS} rounds")
PYTHON
