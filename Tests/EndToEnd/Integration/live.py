"""Clients that keep working while a test changes their broker."""
import contextlib
import itertools
import threading

import pika


class LiveClient(threading.Thread):
    """Works until its `with` block ends. Like a real application, it reconnects after any error."""

    def __init__(self, uri, name):
        super().__init__(daemon=True)
        self.parameters = pika.URLParameters(f"{uri}?heartbeat=0")
        self.parameters.client_properties = {"connection_name": name}
        self.stopped, self.errors = threading.Event(), []

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.join()

    def run(self):
        while not self.stopped.is_set():
            try:
                with pika.BlockingConnection(self.parameters) as connection:
                    self.work(connection.channel())
            except pika.exceptions.AMQPError as error:
                self.errors.append(error)
                self.stopped.wait(1)


class Publisher(LiveClient):
    """Publishes bursts of numbered messages, and records those that were routed and confirmed."""

    def __init__(self, uri, exchange, key, burst=1, pause=0.1):
        super().__init__(uri, "publisher")
        self.exchange, self.key, self.burst, self.pause = exchange, key, burst, pause
        self.numbers, self.confirmed, self.returned = itertools.count(), [], []

    def work(self, channel):
        channel.confirm_delivery()
        while not self.stopped.wait(self.pause):
            for number in itertools.islice(self.numbers, self.burst):
                body = b"live %d" % number
                with contextlib.suppress(pika.exceptions.NackError):
                    try:
                        channel.basic_publish(self.exchange, self.key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                        self.confirmed.append(body)
                    except pika.exceptions.UnroutableError:
                        self.returned.append(body)


class Worker(LiveClient):
    """Takes some time for each message, and records those that it has processed."""

    def __init__(self, uri, queue, seconds, auto_ack=False):
        super().__init__(uri, "worker")
        self.queue, self.seconds, self.auto_ack, self.processed = queue, seconds, auto_ack, []

    def work(self, channel):
        channel.basic_qos(prefetch_count=2)
        for delivery, _, body in channel.consume(self.queue, auto_ack=self.auto_ack, inactivity_timeout=0.1):
            if self.stopped.is_set():
                return
            if delivery:
                channel.connection.sleep(self.seconds)
                if not self.auto_ack:
                    channel.basic_ack(delivery.delivery_tag)
                self.processed.append(body)
