#!/usr/bin/env bash
# Asked for 605 s of samples in steps of 5 s, RabbitMQ reports a steady publisher as one burst a minute.
#
# Guess: the default retention "605 s, every 5 s" serves a request for 605 s in steps of 5 s.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: it answers from the series with one sample a minute, and repeats each sample twelve
# times. The answer has the requested steps and no sign of this. For 600 s it uses the fine series.
#
#     steps of the last minute in which the counter grew: 12 for 600 s, 1 for 605 s
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=4.3 broker
packages pika==1.3.2

"$python" - "$amqp" "$http" <<'PYTHON'
import json
import sys
import urllib.request

import pika

connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1])))
channel = connection.channel()
channel.queue_declare("steady", durable=True)
for _ in range(1400):
    channel.basic_publish("", "steady", b"")
    connection.sleep(0.1)


def growing_steps(age):
    url = f"http://127.0.0.1:{sys.argv[2]}/api/queues/%2F/steady?msg_rates_age={age}&msg_rates_incr=5"
    request = urllib.request.Request(url, headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
    samples = json.load(urllib.request.urlopen(request))["message_stats"]["publish_details"]["samples"]
    counts = [sample["sample"] for sample in samples[2:15]]
    return sum(newer > older for newer, older in zip(counts, counts[1:]))


fine, coarse = growing_steps(600), growing_steps(605)
print(f"steps of the last minute in which the counter grew: {fine} for 600 s, {coarse} for 605 s")
if fine < 9 or coarse > 2:
    sys.exit("CHANGED: the counter should grow in nearly every step for 600 s, and once a minute for 605 s")
PYTHON
