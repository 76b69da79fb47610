#!/usr/bin/env python3
"""Keep 10 troubled and 5 healthy applications from the field going on one RabbitMQ 4.3 node.

The node needs the plugins for MQTT, streams, shovels and federation, with their management plugins.
The clients need pika, paho-mqtt, python-qpid-proton and rstream.
"""
import asyncio
import contextlib
import itertools
import random
import sys

import paho.mqtt.client as mqtt
import pika
import proton.handlers
import proton.reactor
import rstream

from application import FOREVER, PASSWORD, QUORUM, rejects
from clients import Closed
from runner import healthy, main, trouble

POLL_SECONDS = 0.05  # paho and proton have loops of their own, which get a turn this often.
STREAM = {"x-queue-type": "stream", "x-max-age": "7D", "x-max-length-bytes": 2_000_000_000}

# Clients of other protocols


def port_of(app, protocol):
    for listener in app.broker.request("GET", "overview")["listeners"]:
        if listener["protocol"] == protocol:
            return listener["port"]
    sys.exit(f"the node has no listener for {protocol}")


class MqttDevice:
    """An MQTT 3.1.1 client. It acks whatever it gets."""

    def __init__(self, app, client_id, clean_session=True):
        self.app = app
        self.port = port_of(app, "mqtt")
        self.paho = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, client_id, clean_session)
        self.paho.username_pw_set(f"{app.vhost}:{app.user}", PASSWORD)

    @contextlib.asynccontextmanager
    async def connect(self):
        self.paho.connect(self.app.broker.host, self.port)
        try:
            await self.stay(POLL_SECONDS)
            while not self.paho.is_connected():
                await self.stay(POLL_SECONDS)
            yield
        finally:
            self.paho.disconnect()

    async def stay(self, seconds):
        """Serve the connection for so long. Raises Closed if the broker ends it."""
        end = self.app.elapsed() + seconds
        while self.app.elapsed() < end:
            if error := self.paho.loop(timeout=0):
                raise Closed(mqtt.error_string(error))
            await asyncio.sleep(POLL_SECONDS)

    def publish(self, topic):
        self.paho.publish(topic, self.app.message()[0], qos=1)


class Amqp10Receiver(proton.handlers.MessagingHandler):
    """Grants credit, and accepts each message after `seconds`. If it `renews`, each accepted message frees a credit."""

    def __init__(self, app, name, queue, credit, seconds, renews):
        super().__init__(prefetch=0, auto_accept=False)
        self.app, self.name, self.queue = app, name, queue
        self.credit, self.seconds, self.renews = credit, seconds, renews
        self.failure = None

    def on_start(self, event):
        broker = self.app.broker
        connection = event.container.connect(
            f"amqp://{broker.host}:{broker.amqp_port}", user=self.app.user, password=PASSWORD, allowed_mechs="PLAIN",
            allow_insecure_mechs=True, virtual_host=f"vhost:{self.app.vhost}", reconnect=False,
            properties={proton.symbol("connection_name"): self.name})
        event.container.create_receiver(connection, f"/queues/{self.queue}").flow(self.credit)

    def on_message(self, event):
        asyncio.get_running_loop().call_later(self.seconds, self.finish, event.receiver, event.delivery)

    def finish(self, receiver, delivery):
        self.accept(delivery)
        if self.renews:
            receiver.flow(1)

    def on_disconnected(self, event):
        self.failure = event.type

    on_link_error = on_session_error = on_connection_error = on_disconnected

    async def run(self):
        container = proton.reactor.Container(self)
        container.container_id = self.name
        container.timeout = 0
        container.start()
        while container.process() and not self.failure:
            await asyncio.sleep(POLL_SECONDS)
        raise Closed(f"{self.name}: {self.failure}")


def amqp10_worker(app, service, queue, *, credit, seconds=0.02, renews=True):
    name = app.pod(service)
    app.client(Amqp10Receiver(app, name, queue, credit, seconds, renews).run)
    return name


def stream_options(app, name):
    """For rstream's clients. In load balancer mode they don't dial the host name that the node advertises."""
    return {"host": app.broker.host, "port": port_of(app, "stream"), "vhost": app.vhost, "username": app.user,
            "password": PASSWORD, "connection_name": name, "load_balancer_mode": True}


def stream_message(app, publishing_id=None):
    return rstream.RawMessage(bytes(rstream.AMQPMessage(body=app.message()[0].encode())), publishing_id)


def fill_stream(app, stream, count, batch=20):
    """Put a history into a stream. Each batch waits for its confirms, so that it becomes a small chunk of its own."""
    options = stream_options(app, app.pod("migrate"))

    async def fill():
        confirms = asyncio.Queue()
        async with rstream.Producer(**options) as producer:
            for _ in range(count // batch):
                messages = [stream_message(app) for _ in range(batch)]
                await producer.send_batch(stream, messages, on_publish_confirm=confirms.put_nowait)
                for _ in messages:
                    await asyncio.wait_for(confirms.get(), 60)
    asyncio.run(fill())


def stream_reader(app, service, stream, *, start=rstream.OffsetType.NEXT, seconds=0):
    """Read with the stream protocol, and work for `seconds` on each message."""
    options = stream_options(app, app.pod(service))

    @app.client
    async def read():
        closed = asyncio.Queue()
        async with rstream.Consumer(**options, on_close_handler=closed.put_nowait) as consumer:
            await consumer.subscribe(
                stream, lambda *_: asyncio.sleep(seconds), initial_credit=2, properties={"name": service},
                offset_specification=rstream.ConsumerOffsetSpecification(start, None))
            raise Closed(repr(await closed.get()))


# Trouble with other protocols and other brokers


@trouble("charging", "two MQTT clients have the same client id and throw each other out")
def mqtt_client_id_clash(app):
    """A charge point was cloned with its client id. Each twin throws the other out, which comes back after 10 s.

    Each is offline half of the time and loses those readings. Three other charge points stay connected.

    Told by: one client_id has another connection name and connected_at every 10 s; the number of connections is level.
    """
    queue = app.queue("charging.session-readings", QUORUM, exchange="amq.topic", key="chargers.*.readings")
    app.worker("session-reading-worker", queue)

    def charge_point(client_id, start=0):
        device = MqttDevice(app, client_id)

        @app.client
        async def report():
            await asyncio.sleep(start)
            while True:
                with contextlib.suppress(Closed):
                    async with device.connect():
                        while True:
                            device.publish(f"chargers/{client_id}/readings")
                            await device.stay(2)
                await asyncio.sleep(10)

    for number in range(4):
        charge_point(f"cp-de-1041{number}")
    charge_point("cp-de-10412", start=10)
    return [("connection", "cp-de-10412"), ("user", app.user), ("vhost", app.vhost)]


@trouble("claims", "an AMQP 1.0 receiver has used up its credit and grants no more")
def link_credit_used_up(app):
    """The only receiver grants 100 credits at its start and never again. It accepts 100 claims, then gets nothing.

    Told by: messages_ready rises with one consumer and nothing unacked; its link has credit 0 and delivery_count 100.
    """
    queue = app.queue("claims.first-notice-of-loss", QUORUM)
    app.publisher("claims-portal", queue, 2)
    worker = amqp10_worker(app, "claim-intake-service", queue, credit=100, renews=False)
    return [("queue", queue), ("connection", worker)]


@trouble("metering", "a stream takes new messages for duplicates and drops them")
def stream_drops_as_duplicates(app):
    """A named stream publisher restarts after 45 s and counts its publishing ids from 1 again, not from 8 million.

    The broker confirms every new reading and stores none of them.

    Told by: the publisher's published and confirmed rise; the stream's messages and its reader's offset don't.
    """
    stream = app.queue("metering.interval-readings", STREAM, exchange="")
    name = app.pod("head-end-gateway")
    options = stream_options(app, name)

    @app.client
    async def publish():
        for first_id, until in ((8_412_000, 45), (1, FOREVER)):
            publishing_ids = itertools.count(first_id)
            async with rstream.Producer(**options) as producer:
                while app.elapsed() < until:
                    message = stream_message(app, next(publishing_ids))
                    await producer.send_wait(stream, message, publisher_name="head-end-gateway", timeout=60)
                    await asyncio.sleep(0.25)

    stream_reader(app, "consumption-aggregator", stream)
    return [("queue", stream), ("connection", name)]


@trouble("manufacturing", "a federation link cannot reach its upstream")
def federation_link_down(app):
    """The broker of the plant in Lyon has a new host name, and the upstream still has the old one.

    None of that plant's events arrive. The local plant's events keep the exchange and the queue busy.

    Told by: /api/federation-links has a link that is never running, with the error unknown_host.
    """
    uri = f"amqp://federation:{PASSWORD}@rabbitmq.lyon.example/production"
    app.broker.request("PUT", f"parameters/federation-upstream/{app.vhost}/plant-lyon", {"value": {"uri": uri}})
    app.broker.request("PUT", f"policies/{app.vhost}/plant-events", {
        "pattern": "^manufacturing\\.events$", "apply-to": "exchanges",
        "definition": {"federation-upstream": "plant-lyon"}})
    queue = app.queue("manufacturing.batch-traceability", QUORUM, key="batch.*.completed")
    app.publisher("line-controller", "batch.leipzig.completed", 1)
    app.worker("traceability-worker", queue)
    return [("exchange", app.events), ("vhost", app.vhost)]


# Trouble with queues and policies


@trouble("payroll", "at-least-once dead letters cannot leave their queue")
def dead_letters_held_back(app):
    """The dead-letter exchange was never declared, so a quorum queue with at-least-once keeps all that is rejected.

    Nobody can read those messages. They count towards the length limit, at which the queue will refuse publishers.

    Told by: messages_dlx and messages rise while ready and unacked stay near 0; the exchange doesn't exist.
    """
    app.policy("safe-dead-lettering", "^payroll\\.payslip-generation$", {
        "dead-letter-exchange": "payroll.dlx", "dead-letter-strategy": "at-least-once",
        "overflow": "reject-publish", "max-length": 5000})
    queue = app.queue("payroll.payslip-generation", QUORUM)
    app.queue("payroll.payslip-generation.dlq", QUORUM, exchange=app.exchange("payroll.dead-letters", "fanout"))
    app.publisher("payroll-run-scheduler", queue, 3)
    app.worker("payslip-worker", queue, rejects(one_in=10))
    return [("queue", queue)]


@trouble("provisioning", "a new policy displaced the one that made a retry queue work")
def policy_displaced(app):
    """A policy gives the retry queue its TTL and its way back. After 60 s a length limit for all queues outranks it.

    Only one policy applies to a queue, so new retries wait for ever.

    Told by: a queue without consumers rises; its effective policy has no TTL; an outranked policy that matches it has.
    """
    queue = app.queue("provisioning.sim-activation", QUORUM)
    retry = app.queue("provisioning.sim-activation.retry", exchange="")
    app.policy("retry-delay", "\\.retry$", {
        "message-ttl": 20_000, "dead-letter-exchange": "", "dead-letter-routing-key": queue})

    async def handle(delivery):
        if delivery.is_one_in(4) and "x-death" not in (delivery.properties.headers or {}):
            delivery.republish("", retry)
        delivery.ack()

    @app.client
    async def change_policies():
        await asyncio.sleep(60)
        await asyncio.to_thread(app.broker.request, "PUT", f"policies/{app.vhost}/platform-defaults", {
            "pattern": ".*", "apply-to": "queues", "priority": 10, "definition": {"max-length": 500_000}})
        await asyncio.sleep(FOREVER)

    app.publisher("activation-api", queue, 2)
    app.worker("sim-activation-worker", queue, handle)
    return [("queue", retry)]


@trouble("documents", "work of a high priority starves all other messages")
def low_priority_starves(app):
    """A re-scan of the archive runs at priority 9, and each of its jobs queues the next. It keeps the worker busy.

    Customers' uploads have priority 2. 400 of them wait, a few more arrive each minute, and none is ever delivered.

    Told by: acks nearly match publishes, yet in messages_by_priority level 2 only rises and level 9 never empties.
    """
    queue = app.queue("documents.text-recognition", QUORUM)
    app.fill(queue, 400, age=3600, priority=2)
    app.fill(queue, 30, age=0, priority=9)

    async def handle(delivery):
        await asyncio.sleep(0.33)
        if delivery.properties.priority == 9:
            delivery.channel.basic_publish(app.events, queue, *app.message(priority=9))
        delivery.ack()

    app.publisher("document-upload-api", queue, 0.1, priority=2)
    app.worker("text-recognition-worker", queue, handle, prefetch=2)
    return [("queue", queue)]


@trouble("stock", "one full queue makes the broker nack every publish to a fan-out")
def full_queue_nacks_fan_out(app):
    """A queue that nobody reads is full and has reject-publish. So every publish to its exchange is nacked.

    The publisher tries each message three times, and the other queue's worker gets each of them three times.

    Told by: messages_ready stands at max-length with overflow reject-publish, while publishes to the queue go on.
    """
    exchange = app.exchange("stock.level-changes", "fanout")
    limit = {"x-max-length": 2000, "x-overflow": "reject-publish"}
    full = app.queue("stock.level-changes.partner-feed", limit, exchange=exchange)
    app.fill(full, 2000, age=7200)
    app.worker("availability-worker", app.queue("stock.level-changes.availability", exchange=exchange))
    name = app.pod("stock-service")

    @app.client
    async def publish():
        async with app.connect(name) as connection:
            channel = await connection.channel()
            confirms = asyncio.Queue()
            await channel.call("confirm_delivery", confirms.put_nowait)
            while True:
                message = app.message()
                for _ in range(3):
                    channel.pika.basic_publish(exchange, "", *message)
                    confirm = await confirms.get()
                    await asyncio.sleep(0.33)
                    if isinstance(confirm.method, pika.spec.Basic.Ack):
                        break
    return [("queue", full), ("exchange", exchange), ("connection", name)]


# Trouble with clients


@trouble("settlement", "a publisher's transaction is never committed")
def transaction_left_open(app):
    """Two pods publish in transactions. After 30 s one of them stops committing, and goes on publishing.

    Its instructions pile up in its channel, reach no queue, and will be lost when the connection closes.

    Told by: messages_uncommitted of one transactional channel only rises; its peer's stays near 0.
    """
    queue = app.queue("settlement.transfer-instructions", QUORUM)
    app.worker("transfer-instruction-worker", queue)

    def publisher(commits_until):
        name = app.pod("clearing-adapter")

        @app.client
        async def publish():
            async with app.connect(name) as connection:
                channel = await connection.channel()
                await channel.call("tx_select")
                while True:
                    channel.pika.basic_publish(app.events, queue, *app.message())
                    if app.elapsed() < commits_until:
                        await channel.call("tx_commit")
                    await asyncio.sleep(random.uniform(0.3, 0.9))
        return name

    publisher(commits_until=FOREVER)
    return [("connection", publisher(commits_until=30))]


@trouble("geocoding", "a client declares a reply queue for each request and never removes it")
def reply_queue_leak(app):
    """Each request leaves an exclusive queue and its consumer behind: 120 so far, and one more every 3 s.

    The client has one connection and one channel, and all its requests are answered.

    Told by: the queues of one connection and the consumers of its channel only rise; each queue got a single message.
    """
    queue = app.queue("geocoding.address-lookups")
    name = app.pod("address-form-backend")

    async def reply(delivery):
        delivery.republish("", delivery.properties.reply_to)
        delivery.ack()

    @app.client
    async def ask():
        async with app.connect(name) as connection:
            channel = await connection.channel()
            for count in itertools.count():
                replies = (await channel.call("queue_declare", "", exclusive=True, auto_delete=True)).queue
                await channel.call("basic_consume", replies, lambda *_: None, auto_ack=True)
                channel.pika.basic_publish(app.events, queue, *app.message(reply_to=replies))
                await asyncio.sleep(0.2 if count < 120 else 3)

    app.worker("geocoder", queue, reply)
    return [("connection", name), ("queue", "amq.gen-*"), ("user", app.user), ("vhost", app.vhost)]


# Healthy, though it looks odd


@healthy("recommendations")
def stream_replay(app):
    """A stream keeps 15,000 events that nobody acks. One reader is up to date; a new one replays from the start.

    The new reader takes 15 events a second while 3 arrive, and has caught up after about 21 minutes.

    Told by: the queue is a stream with retention; one offset_lag is about 0, and the other falls steadily.
    """
    stream = app.queue("recommendations.product-interactions", STREAM)
    fill_stream(app, stream, 15_000)
    app.publisher("interaction-collector", stream, 3)
    stream_reader(app, "ranking-updater", stream)
    stream_reader(app, "feature-store-loader", stream, start=rstream.OffsetType.FIRST, seconds=1 / 15)


@healthy("irrigation")
def sleeping_mqtt_devices(app):
    """Six valves on batteries keep MQTT sessions. Each wakes for 8 s every 6 minutes and fetches what has gathered.

    Told by: the queues without consumers are MQTT sessions with x-expires; each is small and is emptied in its turn.
    """
    reports = app.queue("irrigation.valve-reports", exchange="amq.topic", key="valves.*.report")
    app.worker("valve-report-worker", reports)

    def valve(client_id, first_sleep):
        device = MqttDevice(app, client_id, clean_session=False)

        @app.client
        async def wake():
            for sleep in itertools.chain([first_sleep], itertools.repeat(352)):
                async with device.connect():
                    device.paho.subscribe("fields/north/soil-moisture", qos=1)
                    device.publish(f"valves/{client_id}/report")
                    await device.stay(8)
                await asyncio.sleep(sleep)

    for number in range(6):
        valve(f"valve-north-0{number + 1}", first_sleep=30 + 60 * number)
    app.publisher("soil-model", "fields.north.soil-moisture", lambda seconds: 0 if seconds < 15 else 0.2,
                  exchange="amq.topic")


@healthy("baggage")
def amqp10_consumers_keep_up(app):
    """Two AMQP 1.0 receivers work on many bags at once, 6 s on each. They keep up with an AMQP 0-9-1 publisher.

    The queue counts publishes but no ack, about 30 messages are always unacked, and the consumers show no prefetch.

    Told by: nothing is ready and unacked is level; both links have credit left and a delivery_count that rises.
    """
    queue = app.queue("baggage.tag-scan-reconciliation", QUORUM)
    app.publisher("belt-scanner-gateway", queue, 5)
    for _ in range(2):
        amqp10_worker(app, "reconciliation-service", queue, credit=50, seconds=6)


@healthy("ticketing")
def shovel_bridges_migration(app):
    """A local shovel carries all messages from an old classic queue to the quorum queue that replaces it.

    The old queue has a TTL, and counts publishes but no ack. The new one counts acks but no publish. Nothing is lost.

    Told by: a running shovel joins the two and its forwarded count rises; acks of one match publishes of the other.
    """
    old = app.queue("ticketing.seat-confirmations", {"x-message-ttl": 60_000})
    new = app.queue("ticketing.seat-confirmations.v2", QUORUM, exchange="")
    uri = f"amqp:///{app.vhost}"
    app.broker.request("PUT", f"parameters/shovel/{app.vhost}/seat-confirmations-to-v2", {"value": {
        "src-protocol": "local", "src-uri": uri, "src-queue": old, "src-predeclared": True,
        "dest-protocol": "local", "dest-uri": uri, "dest-queue": new, "dest-predeclared": True}})
    app.publisher("box-office-api", old, 3)
    app.worker("seat-confirmation-worker", new)


@healthy("timesheets")
def scheduled_collector(app):
    """A queue never has a consumer. Every 2 minutes a cron job connects, empties it with basic.get and leaves.

    Told by: the get and ack counts are within 2 minutes' worth of the publish count; no message is older than that.
    """
    queue = app.queue("timesheets.clock-events-export")
    app.publisher("time-clock-api", queue, 1)

    def export(name):
        with pika.BlockingConnection(app.parameters(name)) as connection:
            channel = connection.channel()
            while method := channel.basic_get(queue)[0]:
                connection.sleep(0.05)
                channel.basic_ack(method.delivery_tag)

    @app.client
    async def cron():
        for due in itertools.count(20, 120):
            await asyncio.sleep(due - app.elapsed())
            await asyncio.to_thread(export, app.pod("clock-events-export"))


if __name__ == "__main__":
    main(__doc__)
