#!/usr/bin/env bash
# kombu cannot forward a message with the expiration that it read from it.
#
# Guess: publish(expiration=message.properties["expiration"]) keeps the 60 seconds.
# Seen with kombu 5.7.0, amqp 5.4.2 and RabbitMQ 4.3.6: kombu reads milliseconds as text and wants seconds as a number.
# It multiplies by 1000, which in Python repeats the text: "6000060000..." with 5000 digits.
#
#     read '60000'
#     publish: ValueError: Exceeds the limit (4300 digits) for integer string conversion: value has 5000 digits; ...
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages kombu==5.7.0 amqp==5.4.2

"$python" - "$amqp" <<'PYTHON'
import sys

import kombu

with kombu.Connection(f"amqp://guest:guest@127.0.0.1:{sys.argv[1]}//") as connection:
    channel = connection.channel()
    queue = kombu.Queue("orders", channel=channel)
    queue.declare()
    producer = kombu.Producer(channel)
    producer.publish("order", routing_key="orders", expiration=60)
    message = queue.get(no_ack=True)
    expiration = message.properties["expiration"]
    print(f"read {expiration!r}")
    try:
        producer.publish(message.body, routing_key="orders", expiration=expiration)
    except ValueError as error:
        print(f"publish: ValueError: {error}")
        sys.exit(0 if expiration == "60000" else "CHANGED: the expiration read should be '60000'")
sys.exit("CHANGED: kombu forwarded the message")
PYTHON
