"""Applications over streams, AMQP 1.0 and MQTT that log their deliveries. They require the fixture `other_clients`."""
import asyncio
import itertools
import threading
import time

PAUSE = 0.2


class OtherApplication:
    """A publisher and a consumer on random nodes. After an error, each either tries the next node or gives up."""

    protocol = queue = queue_type = None

    def __init__(self, cluster, dice):
        self.cluster, self.is_running, self.delivered_at = cluster, True, 0
        listeners = cluster.api("GET", "overview")[1]["listeners"]
        ports = {each["node"]: each["port"] for each in listeners if each["protocol"] == self.protocol}
        self.ports = [ports[cluster.node_name(node)] for node in range(len(ports))]
        if self.queue_type:
            self.declare(dice.randrange(len(self.ports)))
        self.clients = {work.__name__: (dice.randrange(len(self.ports)), dice.random() < 0.4) for work in (self.consume, self.publish)}
        for name, (node, reconnects) in self.clients.items():
            threading.Thread(target=self.keep, args=(getattr(self, name), node, reconnects), daemon=True).start()

    def declare(self, node):
        arguments = {"x-queue-type": self.queue_type, "x-queue-leader-locator": "client-local"}
        assert self.cluster.api("PUT", f"queues/%2F/{self.queue}", {"durable": True, "arguments": arguments}, node=node)[0] < 300

    def keep(self, work, first_node, reconnects):
        for node in itertools.count(first_node):
            try:
                work(self.ports[node % len(self.ports)])
            except Exception as error:  # The libraries have no common base class for a lost connection.
                print(f"{self.queue}, {work.__name__}: {error!r}")
            if not (reconnects and self.is_running):
                return
            time.sleep(1)

    def note_delivery(self, *_):
        self.delivered_at = time.time()

    def works(self):
        return time.time() - self.delivered_at < 30


class StreamApplication(OtherApplication):
    protocol, queue, queue_type = "stream", "clicks", "stream"

    def publish(self, port):
        import rstream

        async def write():
            async with rstream.Producer("127.0.0.1", port, username="guest", password="guest") as producer:
                while self.is_running:
                    await asyncio.wait_for(producer.send_wait(self.queue, b"click"), 20)
                    await asyncio.sleep(PAUSE)

        asyncio.run(write())

    def consume(self, port):
        import rstream

        async def read():
            is_closed = asyncio.Event()

            async def close(_):
                is_closed.set()

            consumer = rstream.Consumer("127.0.0.1", port, username="guest", password="guest", on_close_handler=close)
            await consumer.start()
            await consumer.subscribe(self.queue, self.note_delivery)
            await is_closed.wait()
            await asyncio.wait_for(consumer.close(), 10)

        asyncio.run(read())


class AMQP10Application(OtherApplication):
    protocol, queue, queue_type = "amqp", "invoices", "quorum"

    def connect(self, port):
        import proton.utils
        return proton.utils.BlockingConnection(f"amqp://guest:guest@127.0.0.1:{port}", reconnect=False)

    def publish(self, port):
        import proton
        sender = self.connect(port).create_sender(f"/queues/{self.queue}")
        while self.is_running:
            sender.send(proton.Message(body="invoice", durable=True))
            time.sleep(PAUSE)

    def consume(self, port):
        receiver = self.connect(port).create_receiver(f"/queues/{self.queue}", credit=10)
        while self.is_running:
            receiver.receive(timeout=None)
            receiver.accept()
            self.note_delivery()


class MQTTApplication(OtherApplication):
    protocol, queue = "mqtt", "mqtt-subscription-displayqos1"

    def connect(self, name, port):
        import paho.mqtt.client as mqtt
        client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, name, clean_session=False)
        client.username_pw_set("guest", "guest")
        client.connect("127.0.0.1", port)
        return client

    def publish(self, port):
        client = self.connect("sensor", port)
        while self.is_running and not client.loop(0):
            client.publish("sensors/hall", b"21", qos=1)
            time.sleep(PAUSE)

    def consume(self, port):
        client = self.connect("display", port)
        client.on_message = self.note_delivery
        client.subscribe("sensors/#", qos=1)
        while self.is_running and not client.loop(1):
            pass
