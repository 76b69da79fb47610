"""Messages with headers of every type, and a look at what became of them, byte by byte.

    values.py --uri URI --declare NAME=quorum|classic|priority [--declare …]
    values.py --uri URI --fill QUEUE --count N
    values.py --uri URI --check QUEUE --count N

`--fill` publishes messages 0 to N-1 and waits until the queue has them. `--check` takes everything out of a queue and
prints one JSON line: how many of the N are `missing`, how many are there more than once (`twice`), how many are `changed`
in any byte of their properties, headers or body, with the first that is.
"""

import argparse
import json
import struct

import pika
from pika import spec

TYPES = {
    "quorum": {"x-queue-type": "quorum"},
    "classic": {"x-queue-type": "classic"},
    "priority": {"x-queue-type": "classic", "x-max-priority": 5},
}


class RawProperties(spec.BasicProperties):
    """Properties as they are on the wire: pika knows neither all types of header values nor the difference between
    some of them."""

    def __init__(self, raw_bytes=b""):
        super().__init__()
        self.raw_bytes = raw_bytes

    def encode(self):
        return [self.raw_bytes]


def decode(self, encoded, offset=0):
    self.raw_bytes = bytes(encoded[offset:])
    return self


spec.BasicProperties.decode = decode


def long(raw_bytes):
    return struct.pack(">I", len(raw_bytes)) + raw_bytes


def properties(number):
    """One header of each type letter (RabbitMQ, "AMQP 0-9-1 Errata", field types). They are in the order of their names,
    as RabbitMQ 4 puts them."""
    values = [
        (b"A array", b"A" + long(b"I\0\0\0\1V" + b"S" + long(b"two"))),
        (b"B octet", b"B\xff"),
        (b"D decimal", b"D\2" + struct.pack(">I", 314)),
        (b"F table", b"F" + long(b"\1aF" + long(b"") + b"\1bt\1")),
        (b"I number", b"I" + struct.pack(">i", number)),
        (b"S bytes", b"S" + long(b"\xff\0\x80")),
        (b"S empty", b"S" + long(b"")),
        (b"T time", b"T" + struct.pack(">Q", 1_700_000_000)),
        (b"V void", b"V"),
        (b"b octet", b"b\x80"),
        (b"d double", b"d" + struct.pack(">d", 1.5)),
        (b"f float", b"f" + struct.pack(">f", 2.5)),
        (b"i unsigned", b"i\xff\xff\xff\xff"),
        (b"l long", b"l" + struct.pack(">q", -(2**40))),
        (b"s short", b"s\xff\xfe"),
        (b"t truth", b"t\1"),
        (b"u unsigned", b"u\xff\xfe"),
        (b"x binary", b"x" + long(b"\0\1\2")),
    ]
    headers = b"".join(bytes([len(name)]) + name + value for name, value in values)
    # content-type, headers, delivery-mode 2, priority, correlation-id (no text), message-id, timestamp.
    flags = 0x8000 | 0x2000 | 0x1000 | 0x0800 | 0x0400 | 0x0080 | 0x0040
    identity = b"%d" % number
    return (
        struct.pack(">H", flags) + b"\x0atext/plain" + long(headers) + bytes([2, number % 5]) + b"\3a\xffb"
        + bytes([len(identity)]) + identity + struct.pack(">Q", 1_700_000_000)
    )


def body(number):
    return b"body %d" % number


def fill(channel, queue, count):
    for number in range(count):
        channel.basic_publish("", queue, body(number), RawProperties(properties(number)))
    while channel.queue_declare(queue, passive=True).method.message_count < count:
        channel.connection.process_data_events(0.1)


def check(channel, queue, count):
    seen = [0] * count
    changed, first = 0, None
    left = channel.queue_declare(queue, passive=True).method.message_count
    if left:
        channel.basic_qos(prefetch_count=1000)
        for method, found, text in channel.consume(queue, inactivity_timeout=90):
            if method is None:
                break
            number = int(text.rpartition(b" ")[2]) if text.startswith(b"body ") else -1
            if not 0 <= number < count or text != body(number) or found.raw_bytes != properties(number):
                changed += 1
                first = first or {"body": repr(text), "properties": repr(found.raw_bytes)}
            if 0 <= number < count:
                seen[number] += 1
            if method.delivery_tag % 500 == 0:
                channel.basic_ack(method.delivery_tag, multiple=True)
            if method.delivery_tag == left:
                break
        channel.basic_ack(0, multiple=True)
    print(json.dumps({
        "missing": seen.count(0), "twice": sum(times - 1 for times in seen if times > 1), "changed": changed,
        "first": json.dumps(first) if first else None,
    }))


def main():
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("--uri", required=True)
    options.add_argument("--declare", action="append", default=[])
    options.add_argument("--fill")
    options.add_argument("--check")
    options.add_argument("--count", type=int, default=0)
    given = options.parse_args()
    connection = pika.BlockingConnection(pika.URLParameters(given.uri))
    channel = connection.channel()
    for wanted in given.declare:
        name, _, kind = wanted.rpartition("=")
        channel.queue_declare(name, durable=True, arguments=TYPES[kind])
    if given.fill:
        fill(channel, given.fill, given.count)
    if given.check:
        check(channel, given.check, given.count)
    connection.close()


if __name__ == "__main__":
    main()
