#!/usr/bin/env bash
# Text that Qpid Proton sends through RabbitMQ 4.3 reaches pika with five bytes in front.
#
# Guess: the broker translates between AMQP 1.0 and 0-9-1, so Message(body="hello") arrives as b"hello".
# Seen with RabbitMQ 4.3.6, python-qpid-proton 0.40.0 and pika 1.3.2: Proton sends the body as a typed value, bytes too,
# and the broker passes on its encoding. Only with inferred=True are bytes sent as plain data.
#
#     'hello': b'\x00Sw\xa1\x05hello'
#     b'hello': b'\x00Sw\xa0\x05hello'
#     b'hello', inferred: b'hello'
#
# pip compiles Proton: that takes half a minute and a C compiler.
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker
packages pika==1.3.2 python-qpid-proton==0.40.0

"$python" - "$amqp" <<'PYTHON'
import sys

import pika
import proton.utils

port = int(sys.argv[1])
channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port)).channel()
channel.queue_declare("greetings", durable=True)
connection = proton.utils.BlockingConnection(f"amqp://guest:guest@127.0.0.1:{port}", allowed_mechs="PLAIN")
sender = connection.create_sender("/queues/greetings")
read = []
for name, message in (
    ("'hello'", proton.Message(body="hello")),
    ("b'hello'", proton.Message(body=b"hello")),
    ("b'hello', inferred", proton.Message(body=b"hello", inferred=True)),
):
    sender.send(message)  # returns when the broker has accepted the message
    read.append(channel.basic_get("greetings", auto_ack=True)[2])
    print(f"{name}: {read[-1]}")
connection.close()
if read != [b"\x00Sw\xa1\x05hello", b"\x00Sw\xa0\x05hello", b"hello"]:
    sys.exit("CHANGED: the first two should have five bytes in front, the last none")
PYTHON
