#!/usr/bin/env bash
# The nodes of one RabbitMQ 4.3 cluster announce different cluster names, until the cluster is given a name.
#
# Guess: two connections with different `cluster_name` in connection.start reach different clusters.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: each node announces its own name. A queue of one node is there at the other.
#
#     first node: rabbit1@…
#     second node: rabbit2@…
#     the second node has the queue of the first
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --nodes 2
packages pika==1.3.2

"$python" - "$http" <<'PYTHON'
import base64
import json
import sys
import urllib.request

import pika

LOGIN = {"authorization": "Basic " + base64.b64encode(b"guest:guest").decode()}
with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{sys.argv[1]}/api/overview", headers=LOGIN)) as reply:
    listeners = sorted((each["node"], each["port"]) for each in json.load(reply)["listeners"] if each["protocol"] == "amqp")
first, second = (pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port)) for _, port in listeners)
names = [connection._impl.server_properties["cluster_name"] for connection in (first, second)]
print(f"first node: {names[0].partition('@')[0]}@…\nsecond node: {names[1].partition('@')[0]}@…")
first.channel().queue_declare("orders", durable=True)
second.channel().queue_declare("orders", passive=True)
print("the second node has the queue of the first")
if names[0] == names[1]:
    sys.exit("CHANGED: the two nodes should announce different cluster names")
PYTHON
