#!/usr/bin/env bash
# A shovel with the URI `amqp://` connects to the vhost `/`, even if it is defined in another vhost.
#
# Guess: a shovel of the protocol `local` opens no connection, so it uses the queues of its own vhost.
# Seen with RabbitMQ 4.3.6: like an `amqp091` shovel, it declares new queues of the same names in `/` and reports "running".
#
#     running, with the queues //from //to shop/from shop/to
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --plugins rabbitmq_shovel_management

python3 - "$http" <<'PYTHON'
import json
import sys
import time
import urllib.request


def call(method, path, body=None):
    request = urllib.request.Request(
        f"http://127.0.0.1:{sys.argv[1]}/api/{path}", json.dumps(body).encode() if body is not None else None,
        {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=30) as reply:
        return json.loads(reply.read() or "null")


call("PUT", "vhosts/shop", {})
for name in "from", "to":
    call("PUT", f"queues/shop/{name}", {"durable": True})
call("PUT", "parameters/shovel/shop/bridge", {"value": {
    "src-protocol": "local", "src-uri": "amqp://", "src-queue": "from", "dest-protocol": "local", "dest-uri": "amqp://", "dest-queue": "to"}})
time.sleep(10)
queues = sorted(f"{queue['vhost']}/{queue['name']}" for queue in call("GET", "queues"))
seen = f"{call('GET', 'shovels')[0]['state']}, with the queues {' '.join(queues)}"
print(seen)
if seen != "running, with the queues //from //to shop/from shop/to":
    sys.exit("CHANGED")
PYTHON
