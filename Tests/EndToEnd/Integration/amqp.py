"""A small AMQP 0-9-1 client: one socket, channel 1, no threads, frames made by hand."""
import collections
import select
import socket
import struct
import time

# Methods by their numbers of class and method.
CONNECTION_START, CONNECTION_TUNE, CONNECTION_OPEN_OK = (10, 10), (10, 30), (10, 41)
CONNECTION_CLOSE, CONNECTION_BLOCKED, CONNECTION_UNBLOCKED = (10, 50), (10, 60), (10, 61)
CHANNEL_OPEN_OK, CHANNEL_CLOSE = (20, 11), (20, 40)
QUEUE_DECLARE_OK, QUEUE_DELETE_OK = (50, 11), (50, 41)
QOS_OK, CONSUME_OK, CANCEL, CANCEL_OK = (60, 11), (60, 21), (60, 30), (60, 31)
RETURN, DELIVER, GET_OK, GET_EMPTY = (60, 50), (60, 60), (60, 71), (60, 72)
ACK, NACK, CONFIRM_SELECT_OK = (60, 80), (60, 120), (85, 11)
TX_SELECT_OK, TX_COMMIT_OK, TX_ROLLBACK_OK = (90, 11), (90, 21), (90, 31)

# Seconds that an answer may take on a busy machine.
PATIENCE = 90
HEADER = b"AMQP\0\0\x09\x01"
CAPABILITIES = {"capabilities": {"publisher_confirms": True, "basic.nack": True, "connection.blocked": True,
                                 "consumer_cancel_notify": True}}
# A property's bit in the flags, its name, its type.
PROPERTIES = [(15, "content_type", "s"), (14, "content_encoding", "s"), (13, "headers", "F"), (12, "delivery_mode", "B"),
              (11, "priority", "B"), (10, "correlation_id", "s"), (9, "reply_to", "s"), (8, "expiration", "s"),
              (7, "message_id", "s"), (6, "timestamp", "Q"), (5, "type", "s"), (4, "user_id", "s"), (3, "app_id", "s")]
NUMBERS = {"b": "b", "B": "B", "s": "h", "u": "H", "I": "i", "i": "I", "l": "q", "L": "Q", "f": "f", "d": "d", "T": "Q"}


class Closed(Exception):
    """The broker closed the connection, or only the channel."""

    def __init__(self, text, code=0, only_channel=False):
        super().__init__(text)
        self.code, self.only_channel = code, only_channel


class Event:
    """A method from the broker, with the message that follows some of them."""

    def __init__(self, method, arguments):
        self.method, self.arguments = method, arguments
        self.size, self.properties, self.body = None, {}, b""
        self.tag = self.redelivered = self.multiple = None
        reader = Reader(arguments)
        if method == DELIVER:
            reader.short_string()
        if method in (DELIVER, GET_OK):
            self.tag, self.redelivered = reader.number("Q"), bool(reader.number("B"))
        if method in (ACK, NACK):
            self.tag, self.multiple = reader.number("Q"), bool(reader.number("B") & 1)


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def number(self, kind):
        value = struct.unpack_from(">" + kind, self.data, self.at)[0]
        self.at += struct.calcsize(">" + kind)
        return value

    def take(self, count):
        self.at += count
        return bytes(self.data[self.at - count:self.at])

    def short_string(self):
        return self.take(self.number("B")).decode("utf-8", "replace")

    def table(self):
        inner, table = Reader(self.take(self.number("I"))), {}
        while inner.at < len(inner.data):
            key = inner.short_string()
            table[key] = inner.value()
        return table

    def value(self):
        kind = chr(self.number("B"))
        if kind in NUMBERS:
            return self.number(NUMBERS[kind])
        if kind == "t":
            return bool(self.number("B"))
        if kind == "F":
            return self.table()
        if kind == "V":
            return None
        if kind == "D":
            return self.number("B"), self.number("i")
        content = self.take(self.number("I"))
        if kind == "A":
            inner, values = Reader(content), []
            while inner.at < len(content):
                values.append(inner.value())
            return values
        return content.decode("utf-8", "replace") if kind == "S" else content

    def properties(self):
        flags = self.number("H")
        read = {"s": self.short_string, "F": self.table}
        return {name: read[kind]() if kind in read else self.number(kind) for bit, name, kind in PROPERTIES if flags >> bit & 1}


def short_string(text):
    data = text if isinstance(text, bytes) else text.encode()
    return bytes([len(data)]) + data


def long_string(data):
    return struct.pack(">I", len(data)) + data


def value(item):
    if isinstance(item, bool):
        return b"t" + bytes([item])
    if isinstance(item, int):
        return b"l" + struct.pack(">q", item)
    if isinstance(item, dict):
        return b"F" + table(item)
    return b"S" + long_string(item.encode())


def table(items):
    return long_string(b"".join(short_string(key) + value(item) for key, item in items.items()))


def frame(kind, channel, payload):
    return struct.pack(">BHI", kind, channel, len(payload)) + payload + b"\xce"


def method(number, arguments=b"", channel=1):
    return frame(1, channel, struct.pack(">HH", *number) + arguments)


def publish(queue, body, persistent=True, expiration=None, exchange="", channel=1, frame_max=131072):
    """The frames of basic.publish, so that many can be sent at once."""
    flags, properties = 1 << 12, bytes([2 if persistent else 1])
    if expiration is not None:
        flags, properties = flags | 1 << 8, properties + short_string(expiration)
    frames = [method((60, 40), b"\0\0" + short_string(exchange) + short_string(queue) + b"\0", channel),
              frame(2, channel, struct.pack(">HHQH", 60, 0, len(body), flags) + properties)]
    step = frame_max - 8
    frames += [frame(3, channel, body[start:start + step]) for start in range(0, len(body), step)]
    return b"".join(frames)


def declare(queue, arguments={}, durable=True, passive=False, exclusive=False, auto_delete=False):
    bits = passive | durable << 1 | exclusive << 2 | auto_delete << 3
    return method((50, 10), b"\0\0" + short_string(queue) + bytes([bits]) + table(arguments))


class Client:
    """Logged in as guest, with channel 1 open."""

    def __init__(self, port, timeout=PATIENCE, frame_max=131072):
        self.timeout, self.blocked, self.partial = timeout, False, None
        self.received, self.waiting = bytearray(), collections.deque()
        self.socket = socket.create_connection(("127.0.0.1", port), timeout)
        try:
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.poll = select.poll()
            self.poll.register(self.socket, select.POLLIN)
            self.send(HEADER)
            self.wait(CONNECTION_START)
            login = table(CAPABILITIES) + short_string("PLAIN") + long_string(b"\0guest\0guest") + short_string("en_US")
            self.send(method((10, 11), login, 0))
            self.wait(CONNECTION_TUNE)
            self.send(method((10, 31), struct.pack(">HIH", 2047, frame_max, 0), 0) + method((10, 40), b"\1/\0\0", 0))
            self.wait(CONNECTION_OPEN_OK)
            self.open_channel()
        except BaseException:
            self.close()
            raise

    def send(self, data):
        self.socket.sendall(data)

    def close(self):
        self.socket.close()

    def next(self, timeout=10):
        """The next event, or None if none comes in time."""
        return self.waiting.popleft() if self.waiting else self._read(timeout)

    def wait(self, *methods, timeout=None):
        """The next event of these methods. Others that come before it are kept for `next`."""
        end = time.monotonic() + (timeout or self.timeout)
        while True:
            event = self._read(max(0, end - time.monotonic()))
            if event is None:
                raise TimeoutError(f"no answer {methods}")
            if event.method in methods:
                return event
            self.waiting.append(event)

    def _frame(self, timeout):
        end = time.monotonic() + timeout
        while True:
            if len(self.received) >= 7:
                kind, channel, size = struct.unpack_from(">BHI", self.received)
                if len(self.received) >= size + 8:
                    payload = bytes(self.received[7:7 + size])
                    del self.received[:size + 8]
                    return kind, channel, payload
            if not self.poll.poll(max(0, end - time.monotonic()) * 1000):
                return None
            data = self.socket.recv(262144)
            if not data:
                raise Closed("end of the connection")
            self.received += data

    def _read(self, timeout):
        end = time.monotonic() + timeout
        while True:
            received = self._frame(max(0, end - time.monotonic()))
            if received is None:
                return None
            kind, channel, payload = received
            if kind == 1:
                event = Event(struct.unpack_from(">HH", payload), payload[4:])
                if event.method in (DELIVER, GET_OK, RETURN):
                    self.partial = event
                elif event.method in (CONNECTION_CLOSE, CHANNEL_CLOSE):
                    self._closed(event, channel)
                elif event.method in (CONNECTION_BLOCKED, CONNECTION_UNBLOCKED):
                    self.blocked = event.method == CONNECTION_BLOCKED
                else:
                    return event
            elif kind in (2, 3):
                if kind == 2:
                    reader = Reader(payload[4:])
                    self.partial.size, self.partial.properties = reader.number("Q"), reader.properties()
                else:
                    self.partial.body += payload
                if len(self.partial.body) == self.partial.size:
                    return self.partial

    def _closed(self, event, channel):
        reader = Reader(event.arguments)
        code, text = reader.number("H"), reader.short_string()
        self.send(method((event.method[0], event.method[1] + 1), b"", channel))
        raise Closed(f"{code} {text}", code, event.method == CHANNEL_CLOSE)

    def open_channel(self):
        self.send(method((20, 10), b"\0"))
        self.wait(CHANNEL_OPEN_OK)

    def declare(self, queue, arguments={}, timeout=None, **options):
        """Returns the queue's name and how many messages are ready."""
        self.send(declare(queue, arguments, **options))
        reader = Reader(self.wait(QUEUE_DECLARE_OK, timeout=timeout).arguments)
        return reader.short_string(), reader.number("I")

    def ready(self, queue):
        return self.declare(queue, passive=True)[1]

    def confirms(self):
        self.send(method((85, 10), b"\0"))
        self.wait(CONFIRM_SELECT_OK)

    def publish_and_wait(self, queue, body, timeout=None, **options):
        self.send(publish(queue, body, **options))
        return self.wait(ACK, NACK, timeout=timeout)

    def transactions(self):
        self.send(method((90, 10)))
        self.wait(TX_SELECT_OK)

    def prefetch(self, count):
        self.send(method((60, 10), struct.pack(">IHB", 0, count, 0)))
        self.wait(QOS_OK)

    def consume(self, queue, tag="consumer"):
        self.send(method((60, 20), b"\0\0" + short_string(queue) + short_string(tag) + b"\0" + table({})))
        self.wait(CONSUME_OK)

    def cancel(self, tag="consumer"):
        self.send(method(CANCEL, short_string(tag) + b"\0"))
        self.wait(CANCEL_OK)

    def get(self, queue):
        self.send(method((60, 70), b"\0\0" + short_string(queue) + b"\0"))
        event = self.wait(GET_OK, GET_EMPTY)
        return event if event.method == GET_OK else None

    def ack(self, tag):
        self.send(method(ACK, struct.pack(">QB", tag, 0)))

    def reject(self, tag):
        self.send(method(NACK, struct.pack(">QB", tag, 0)))
