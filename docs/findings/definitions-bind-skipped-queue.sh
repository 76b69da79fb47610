#!/usr/bin/env bash
# RabbitMQ 4.3 exports a durable queue that it has named itself, and then refuses that backup.
#
# Guess: a broker takes the definitions that it has exported.
# Seen with RabbitMQ 4.3.6: an import skips queues named `amq.…`, but not their bindings. It fails at such a binding,
# half restored.
#
#     exported: 1 queue named amq.gen-…, 1 binding
#     import: 400 resources_missing
#     after: queues ['orders']
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.3.2

"$python" - "$amqp" "$http" <<'PYTHON'
import json
import sys
import urllib.error
import urllib.request

import pika

seen = []


def call(method, path, body=None):
    request = urllib.request.Request(
        f"http://127.0.0.1:{sys.argv[2]}/api/{path}", json.dumps(body).encode() if body is not None else None,
        {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=60) as reply:
        text = reply.read()
        return json.loads(text) if text else reply.status


def say(line):
    print(line)
    seen.append(line)


call("PUT", "vhosts/shop", {})
with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]), "shop")) as connection:
    channel = connection.channel()
    channel.queue_declare("orders", durable=True)
    channel.queue_bind(channel.queue_declare("", durable=True).method.queue, "amq.fanout")

backup = call("GET", "definitions")
named = sum(queue["name"].startswith("amq.gen-") for queue in backup["queues"])
say(f"exported: {named} queue named amq.gen-…, {len(backup['bindings'])} binding")
call("DELETE", "vhosts/shop")
try:
    say(f"import: {call('POST', 'definitions', backup)}")
except urllib.error.HTTPError as refusal:
    say(f"import: {refusal.code} {json.load(refusal)['reason'].strip('{').partition(',')[0]}")
say(f"after: queues {[queue['name'] for queue in call('GET', 'queues/shop')]}")

if seen != [
    "exported: 1 queue named amq.gen-…, 1 binding", "import: 400 resources_missing", "after: queues ['orders']",
]:
    sys.exit("CHANGED: the import should fail at the binding of the skipped queue")
PYTHON
