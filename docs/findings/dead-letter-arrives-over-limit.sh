#!/usr/bin/env bash
# With the defaults of RabbitMQ 4.3, one nack deletes a poison message from a quorum dead-letter queue.
#
# Guess: a dead letter starts with no failed deliveries in its new queue, and on 4.3 a nack does not count as one anyway.
# Seen with RabbitMQ 4.3.6 and pika 1.3.2: the dead letter keeps its count of 21, which is over the default limit of 20.
# It is delivered, and dropped when it is put back. A dead-letter queue with a limit of -1 keeps it.
#
#     default limit: x-delivery-count 21, after one nack 0 left
#     no limit: x-delivery-count 21, after one nack 1 left
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=4.3 broker
packages pika==1.3.2

"$python" - "$amqp" <<'PYTHON'
import sys

import pika

channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()


def get(queue):
    for _ in range(100):
        method, properties, _ = channel.basic_get(queue)
        if method:
            return method.delivery_tag, properties.headers
        channel.connection.sleep(0.1)
    sys.exit(f"CHANGED: no message arrived in {queue}")


seen = []
for dead, arguments in ("default limit", {}), ("no limit", {"x-delivery-limit": -1}):
    work = f"work with {dead}"
    channel.queue_declare(dead, durable=True, arguments={"x-queue-type": "quorum", **arguments})
    channel.queue_declare(work, durable=True, arguments={"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
    channel.basic_publish("", work, b"job")
    for _ in range(21):
        channel.basic_reject(get(work)[0], requeue=True)
    tag, headers = get(dead)
    channel.basic_nack(tag, requeue=True)
    channel.connection.sleep(2)
    seen.append((int(headers.get("x-delivery-count", 0)), channel.queue_declare(dead, passive=True).method.message_count))
    print(f"{dead}: x-delivery-count {seen[-1][0]}, after one nack {seen[-1][1]} left")
if seen != [(21, 0), (21, 1)]:
    sys.exit("CHANGED: the count should be 21, and only the queue without a limit should keep the message")
PYTHON
