#!/usr/bin/env bash
# A headers binding that is copied from RabbitMQ's management API matches other messages than the original.
#
# Guess: a binding that is listed, and posted again for another queue, routes the same messages.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: a void value, which matches any message that has the header, is listed as the
# text "undefined". The copy then matches only that text.
#
#     listed as 'undefined'; the original routed 1 message, the copy 0
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=4.3 broker
packages pika==1.3.2

"$python" - "$amqp" "$http" <<'PYTHON'
import json
import sys
import urllib.request

import pika


def api(path, body=None):
    headers = {"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "Content-Type": "application/json"}
    request = urllib.request.Request(f"http://127.0.0.1:{sys.argv[2]}/api/{path}", body and json.dumps(body).encode(), headers)
    return urllib.request.urlopen(request).read()


channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
for queue in "original", "copy":
    channel.queue_declare(queue, durable=True)
channel.queue_bind("original", "amq.headers", "", {"x-match": "all", "region": None})
[listed] = json.loads(api("bindings/%2F/e/amq.headers/q/original"))
api("bindings/%2F/e/amq.headers/q/copy", {"routing_key": "", "arguments": listed["arguments"]})
channel.confirm_delivery()
channel.basic_publish("amq.headers", "", b"", pika.BasicProperties(headers={"region": "eu"}))
original, copy = (channel.queue_declare(queue, passive=True).method.message_count for queue in ("original", "copy"))
value = listed["arguments"]["region"]
print(f"listed as {value!r}; the original routed {original} message, the copy {copy}")
if (value, original, copy) != ("undefined", 1, 0):
    sys.exit("CHANGED: the void value should be listed as a text, and the copy should not match")
PYTHON
