"""A cluster of RabbitMQ 4.3 that fails, and pika clients that reconnect to another node and log what they experience."""
import contextlib
import itertools
import os
import signal
import threading
import time

import pika

from brokers import RabbitMQ
from firewall import cutting, dropping

QUORUM = {"x-queue-type": "quorum"}
SINGLE_ACTIVE = QUORUM | {"x-single-active-consumer": True}


@contextlib.contextmanager
def running_cluster(nodes=3, *options):
    with RabbitMQ("4.3", "--nodes", str(nodes), "--long-names", *options) as cluster:
        cluster.command += ["--data", cluster.data]
        cluster.start()
        cluster.urls = list(map(cluster.url, range(nodes)))
        yield cluster


@contextlib.contextmanager
def failure(cluster, kind, nodes):
    if kind == "split":
        with dropping(cutting(cluster, nodes, range(len(cluster.pids)))) as drop:
            yield drop()
        return
    for node in nodes:
        if kind == "stop":
            cluster.order(f"stop-app {node + 1}")
        os.kill(cluster.pids[node], signal.SIGSTOP if kind == "freeze" else signal.SIGKILL)
    yield
    if kind == "freeze":
        os.kill(cluster.pids[nodes[0]], signal.SIGCONT)
    else:
        cluster.start_nodes(nodes)


class Application:
    """One queue with a publisher that waits for each confirm, and its consumers. Times are seconds since 1970."""

    def __init__(self, cluster, name, home, publisher, consumers, arguments, reconnect_after=1):
        self.cluster, self.name, self.is_running = cluster, name, True
        self.numbers = itertools.count()
        # When each message was confirmed, and when it was first delivered.
        self.confirms, self.deliveries = {}, {}
        with self.connect(home) as connection:
            connection.channel().queue_declare(name, durable=True, arguments=arguments)
        for node in consumers:
            # The first consumer becomes the single active one.
            self.is_consuming = threading.Event()
            threading.Thread(target=self.keep, args=(self.consume, node, reconnect_after), daemon=True).start()
            assert self.is_consuming.wait(30)
        threading.Thread(target=self.keep, args=(self.publish, publisher, 0.5), daemon=True).start()

    def connect(self, node):
        port = self.cluster.ports["amqp"][node % len(self.cluster.pids)]
        return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port, heartbeat=10, stack_timeout=3))

    def keep(self, work, first_node, reconnect_after):
        for node in itertools.count(first_node):
            with contextlib.suppress(pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException):
                with self.connect(node) as connection:
                    work(connection.channel())
            time.sleep(reconnect_after if node == first_node else 0.5)
            if not self.is_running:
                return

    def publish(self, channel):
        channel.confirm_delivery()
        while self.is_running:
            number = next(self.numbers)
            channel.basic_publish("", self.name, str(number), pika.BasicProperties(delivery_mode=2), mandatory=True)
            self.confirms[number] = time.time()
            channel.connection.sleep(0.2)

    def consume(self, channel):
        def finish(channel, delivery, _, body):
            self.deliveries.setdefault(int(body), time.time())
            channel.basic_ack(delivery.delivery_tag)

        channel.basic_qos(prefetch_count=10)
        channel.basic_consume(self.name, finish)
        self.is_consuming.set()
        while self.is_running and channel.consumer_tags:
            channel.connection.process_data_events(1)

    def confirmed(self, start, end):
        return sorted(at for at in list(self.confirms.values()) if start < at < end)

    def has_delivered_all(self, until):
        """Whether a message that was confirmed after `until` has arrived, and so has everything that was confirmed before."""
        confirms = dict(self.confirms)
        has_resumed = any(number in self.deliveries for number, at in confirms.items() if at > until)
        return has_resumed and all(number in self.deliveries for number, at in confirms.items() if at < until)

    def gaps(self):
        """The times between two deliveries: when each began, since when a confirmed message waited in it, and its end."""
        deliveries = sorted((at, number) for number, at in dict(self.deliveries).items())
        for index, ((start, _), (end, _)) in enumerate(itertools.pairwise(deliveries)):
            if end - start > 2:
                oldest = min(self.confirms.get(number, end) for _, number in deliveries[index + 1:])
                yield {"from": start, "waiting": min(max(start, oldest), end), "until": end}
