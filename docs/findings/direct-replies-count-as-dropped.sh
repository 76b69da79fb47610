#!/usr/bin/env bash
# RabbitMQ 3.13 counts every direct reply as an unroutable message that it has dropped, although it arrives.
#
# Guess: a reply to `amq.rabbitmq.reply-to` that reaches its client is not in `drop_unroutable`.
# Seen with RabbitMQ 3.13.7 and pika 1.3.2 (4.3.6 counts none):
#
#     replies received: 20, drop_unroutable: 20
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=3.13 broker
packages pika==1.3.2

"$python" - "$amqp" "$http" <<'PYTHON'
import json
import sys
import urllib.request

import pika

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
server, client, replies = connection.channel(), connection.channel(), []
server.queue_declare("requests", durable=True)
server.basic_consume("requests", lambda channel, _, properties, body: channel.basic_publish("", properties.reply_to, body), auto_ack=True)
client.basic_consume("amq.rabbitmq.reply-to", lambda *reply: replies.append(reply), auto_ack=True)
for _ in range(20):
    client.basic_publish("", "requests", b"", pika.BasicProperties(reply_to="amq.rabbitmq.reply-to"))
connection.sleep(15)  # Until the statistics have them.

request = urllib.request.Request(f"http://127.0.0.1:{sys.argv[2]}/api/overview", headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
dropped = json.load(urllib.request.urlopen(request))["message_stats"].get("drop_unroutable", 0)
print(f"replies received: {len(replies)}, drop_unroutable: {dropped}")
if (len(replies), dropped) != (20, 20):
    sys.exit("CHANGED: all 20 replies should arrive, and be counted as dropped")
PYTHON
