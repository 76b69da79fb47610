#!/usr/bin/env bash
# While one client deletes a vhost, RabbitMQ 4.3 can answer another's GET /api/vhosts with an entry that has no name.
#
# Guess: a vhost is in the list with its name, or not at all.
# Seen with RabbitMQ 4.3.6: status 200, and among the vhosts an entry without "name".
#
#     an entry without a name
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker

python3 - "$http" <<'PYTHON'
import base64
import json
import sys
import threading
import time
import urllib.request

LOGIN = {"authorization": "Basic " + base64.b64encode(b"guest:guest").decode(), "content-type": "application/json"}
END = time.monotonic() + 60


def call(method, path=""):
    request = urllib.request.Request(f"http://127.0.0.1:{sys.argv[1]}/api/vhosts{path}", method=method, headers=LOGIN)
    with urllib.request.urlopen(request) as reply:
        return reply.read()


def come_and_go(name):
    while True:
        call("PUT", f"/{name}")
        call("DELETE", f"/{name}")


# A longer list takes longer to write, so a deletion meets it sooner.
for number in range(30):
    call("PUT", f"/kept-{number}")
for number in range(6):
    threading.Thread(target=come_and_go, args=[f"passing-{number}"], daemon=True).start()
while all("name" in vhost for vhost in json.loads(call("GET"))):
    if time.monotonic() > END:
        sys.exit("CHANGED: every entry had a name")
print("an entry without a name")
PYTHON
