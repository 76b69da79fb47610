#!/usr/bin/env bash
# RabbitMQ 4.3 gives two different current counts for one channel, depending on whether its list is asked for past samples too.
#
# Guess: msg_rates_age adds samples to the answer, and changes nothing else.
# Seen with RabbitMQ 4.3.6: only the plain list is cached, and it has no Age header. The multiplier is raised here, so that the
# cache lasts as long as on an overloaded node.
#
#     plain list: 1 published, Age None; with samples: 2 published
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages pika==1.3.2
broker --config "management.db_cache_multiplier = 2000000"

"$python" - "$amqp" "$http" <<'PYTHON'
import base64
import json
import sys
import urllib.request

import pika

LOGIN = {"authorization": "Basic " + base64.b64encode(b"guest:guest").decode()}
SAMPLES = "?msg_rates_age=60&msg_rates_incr=5"
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()


def published(query):
    with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{sys.argv[2]}/api/channels{query}", headers=LOGIN)) as reply:
        return sum(each.get("message_stats", {}).get("publish", 0) for each in json.load(reply)), reply.headers["Age"]


for count in 1, 2:
    channel.basic_publish("amq.fanout", "", b"")
    for _ in range(60):
        connection.sleep(1)
        if (sampled := published(SAMPLES)[0]) == count:
            break
    plain, age = published("")
print(f"plain list: {plain} published, Age {age}; with samples: {sampled} published")
sys.exit(None if (plain, age, sampled) == (1, None, 2) else "CHANGED")
PYTHON
