#!/usr/bin/env bash
# A stream of RabbitMQ 4.3 loses the headers that are lists or tables, unless their names begin with x-.
#
# Guess: a message has the same headers in a stream as in a classic or quorum queue.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: the publisher's lists and tables are gone, without an error. The same list
# under a name that begins with x- is kept.
#
#     classic: address, tags, type, x-tags
#     quorum: address, tags, type, x-tags
#     stream: type, x-tags
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

SENT = {"address": {"city": "Oslo"}, "tags": ["new", "paid"], "type": "order", "x-tags": ["new", "paid"]}
channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
channel.confirm_delivery()
# A stream delivers only to a consumer with a prefetch limit.
channel.basic_qos(prefetch_count=1)
read = {}
for kind in ("classic", "quorum", "stream"):
    channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
    channel.basic_publish("", kind, b"", pika.BasicProperties(headers=SENT))
    start = {"x-stream-offset": "first"} if kind == "stream" else {}
    method, properties, _ = next(channel.consume(kind, arguments=start, inactivity_timeout=20))
    if method is None:
        sys.exit(f"CHANGED: nothing came from the {kind} queue")
    channel.basic_ack(method.delivery_tag)
    channel.cancel()
    read[kind] = sorted(name for name in properties.headers if name in SENT)
    print(f"{kind}: {', '.join(read[kind])}")
if read != {"classic": list(SENT), "quorum": list(SENT), "stream": ["type", "x-tags"]}:
    sys.exit("CHANGED: the stream alone should lose address and tags, and keep x-tags")
PYTHON
