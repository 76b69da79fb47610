#!/usr/bin/env bash
# During an upgrade from RabbitMQ 4.2, a 4.3 node delivers no x-delivery-count, although every nack still counts.
#
# Guess: a message that is about to reach its delivery limit shows that in x-delivery-count, as on 4.2 and on 4.3.
# Seen with a cluster of RabbitMQ 4.2.5 and 4.3.6, and pika 1.3.2: a client of the 4.3 node sees only x-acquired-count,
# which on 4.3 is the number that does not count. The third nack drops the message, whose limit is 2.
#
#     through 4.2: [None, {'x-delivery-count': 1}, {'x-delivery-count': 2}, 'gone']
#     through 4.3: [None, {'x-acquired-count': 1}, {'x-acquired-count': 2}, 'gone']
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=4.2,4.3 broker --nodes 2
packages pika==1.3.2

"$python" - "$amqp" "$last_amqp" <<'PYTHON'
import sys

import pika

seen = {}
for release, port in zip(("4.2", "4.3"), sys.argv[1:]):
    channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(port))).channel()
    channel.queue_declare(release, durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": 2})
    channel.confirm_delivery()
    channel.basic_publish("", release, b"job")
    seen[release] = []
    for _ in range(4):
        method, properties, _ = channel.basic_get(release)
        seen[release].append(properties.headers and {name: int(count) for name, count in properties.headers.items()} if method else "gone")
        if method:
            channel.basic_nack(method.delivery_tag)
        channel.connection.sleep(1)
    print(f"through {release}: {seen[release]}")
if seen != {release: [None, {header: 1}, {header: 2}, "gone"] for release, header in (("4.2", "x-delivery-count"), ("4.3", "x-acquired-count"))}:
    sys.exit("CHANGED: both messages should be dropped after three nacks, and only 4.2 should send x-delivery-count")
PYTHON
