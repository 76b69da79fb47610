"""What may lie between Warren and a broker: distance, overload, failures, and a proxy that rewrites paths."""
import collections
import contextlib
import http.client
import http.server
import re
import socket
import struct
import threading
import time

PROTOCOL_HEADER, METHOD_FRAME = b"AMQP\x00\x00\x09\x01", 1


class Link(http.server.ThreadingHTTPServer):
    """A proxy on a free port. Each request waits `delay` seconds; on a `busy` link, one after the other.

    `route` gets each path, and returns the path to forward, or a status to answer with, or None to give no answer.
    `edit` gets the path and the text of each answer, and returns the text to pass on.
    """
    request_queue_size = 128

    def __init__(self, port, delay=0, busy=False, route=lambda path: path, edit=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.broker_port = port
        self.delay = delay
        self.route = route
        self.edit = edit
        self.turn = threading.Lock() if busy else contextlib.nullcontext()
        self.closing = threading.Event()
        self.waiting = set()
        self.most_at_once = 0
        self.requests = []
        self.url = f"http://127.0.0.1:{self.server_port}"

    def __enter__(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.closing.set()
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):  # Warren has ended.
            super().handle()

    def answer(self):
        link = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        link.requests.append(f"{self.command} {self.path}")
        link.waiting.add(self)
        link.most_at_once = max(link.most_at_once, len(link.waiting))
        with link.turn:
            time.sleep(link.delay)
        target = link.route(self.path)
        if target is None:
            link.closing.wait()
            return
        status, headers, content = self.forward(target, body) if isinstance(target, str) else (target, {}, b"")
        link.waiting.discard(self)
        self.send_response_only(status)
        for name in ("Content-Type", "Content-Encoding"):
            if name in headers:
                self.send_header(name, headers[name])
        self.send_header("Content-Length", len(content))
        self.end_headers()
        self.wfile.write(content)

    def forward(self, path, body):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.broker_port, timeout=90)) as broker:
            edit = self.server.edit
            if edit:
                del self.headers["Accept-Encoding"]
            broker.request(self.command, path, body, dict(self.headers))
            reply = broker.getresponse()
            content = reply.read()
            return reply.status, reply.headers, edit(path, content.decode()).encode() if edit else content

    do_GET = do_PUT = do_POST = do_DELETE = answer


class Wire:
    """A TCP proxy on a free port that carries `speed` bytes a second in each direction of each connection."""

    def __init__(self, port, speed):
        self.broker_port, self.speed = port, speed
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.uri = f"amqp://127.0.0.1:{self.listener.getsockname()[1]}"
        self.sockets = []
        # The bytes that have come from the broker.
        self.received = 0

    def __enter__(self):
        threading.Thread(target=self.accept, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.sockets.append(self.listener)
        self.cut()
        for each in self.sockets:
            each.close()

    def cut(self):
        """Breaks the open connections. What is on its way is lost."""
        for each in list(self.sockets):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                broker = socket.create_connection(("127.0.0.1", self.broker_port))
                for each in client, broker:
                    each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    self.sockets.append(each)
                threading.Thread(target=self.carry, args=(client, broker, False), daemon=True).start()
                threading.Thread(target=self.carry, args=(broker, client, True), daemon=True).start()

    def carry(self, source, target, is_from_broker):
        with contextlib.suppress(OSError):
            while data := source.recv(8192):
                self.pass_on(data, target, is_from_broker)
                if is_from_broker:
                    self.received += len(data)
                time.sleep(len(data) / self.speed)
            target.shutdown(socket.SHUT_WR)

    def pass_on(self, data, target, is_from_broker):
        target.sendall(data)


class HeldBackSettlements(Wire):
    """Holds back a client's acks and nacks for `delay` seconds, while its other methods pass. They are lost if the client closes
    its connection before. A channel of RabbitMQ does that to all but its first 33 while a quorum queue is slow to commit."""

    SETTLEMENT = re.compile(rb"\x01..\x00\x00\x00\x0d\x00\x3c\x00[\x50\x78].{9}\xce", re.DOTALL)

    def __init__(self, port, delay):
        super().__init__(port, speed=1e9)
        self.delay, self.turn = delay, threading.Lock()
        self.held = collections.defaultdict(bytes)

    def pass_on(self, data, target, is_from_broker):
        if is_from_broker:
            return target.sendall(data)
        with self.turn:
            if frames := b"".join(self.SETTLEMENT.findall(data)):
                self.held[target] += frames
                timer = threading.Timer(self.delay, self.release, [target])
                timer.daemon = True
                timer.start()
            target.sendall(self.SETTLEMENT.sub(b"", data))

    def release(self, target):
        with self.turn, contextlib.suppress(OSError):
            target.sendall(self.held.pop(target, b""))


class LostCancellations(Wire):
    """Drops each `basic.cancel` with which the broker tells a consumer that its queue is gone."""

    CANCEL = re.compile(rb"\x01.{6}\x00\x3c\x00\x1e[^\xce]+\xce", re.DOTALL)

    def __init__(self, port: int) -> None:
        super().__init__(port, speed=1e9)
        self.dropped = 0

    def pass_on(self, data: bytes, target: socket.socket, is_from_broker: bool) -> None:
        if is_from_broker:
            data, count = self.CANCEL.subn(b"", data)
            self.dropped += count
        target.sendall(data)


class Tap(Wire):
    """Calls `before` with the class and the method of each method frame, just before it passes in either direction."""

    def __init__(self, port, before):
        super().__init__(port, speed=1e9)
        self.before = before
        self.unread = collections.defaultdict(bytes)

    def pass_on(self, data, target, is_from_broker):
        frames = self.unread[target] + data.removeprefix(PROTOCOL_HEADER)
        while len(frames) >= 7 and len(frames) >= (size := 8 + int.from_bytes(frames[3:7], "big")):
            if frames[0] == METHOD_FRAME:
                self.before(struct.unpack("!HH", frames[7:11]))
            frames = frames[size:]
        self.unread[target] = frames
        target.sendall(data)
