"""Applications whose queues and channels begin and end, for lossy.py. Each counts the messages that it has not finished."""

import asyncio
import contextlib
import itertools
import random
from collections.abc import Awaitable, Callable
from types import SimpleNamespace

from application import FOREVER, Application, dead_letters_to
from clients import Channel, Delivery


class Life:
    """One application. A method of `KINDS` sets it up, and the seed decides its rates and times."""

    def __init__(self, app: Application, kind: str, seed: int) -> None:
        self.app, self.kind = app, kind
        self.dice = random.Random(f"{seed}{app.vhost}")
        self.rate = self.dice.uniform(1, 3)
        self.owed: set[str] = set()
        self.published = 0
        # The queues that hold the rest at the end, and the one that must not be blamed.
        self.queues: list[str] = []
        self.innocent = ""
        self.is_publishing = True
        self.closing = False
        getattr(self, kind)()
        app.setup.connection.close()

    def queue(self, name: str, arguments: dict | None = None, exchange: str = "", key: str = "") -> None:
        self.queues.append(self.app.queue(name, arguments, exchange=exchange, key=key))

    def send(self, channel: Channel, exchange: str, key: str, **properties: object) -> None:
        body, message = self.app.message(**properties)
        channel.pika.basic_publish(exchange, key, body, message)
        self.owed.add(message.message_id)
        self.published += 1

    def publisher(self, keys: list[str], exchange: str = "") -> None:
        @self.app.client
        async def publish() -> None:
            async with self.app.connect(self.app.pod("api")) as connection:
                channel = await connection.channel(confirms=True)
                for key in itertools.cycle(keys):
                    await asyncio.sleep(self.dice.uniform(0.5, 1.5) / self.rate)
                    if self.is_publishing and not self.closing:
                        self.send(channel, exchange, key)

    async def finish(self, delivery: Delivery) -> None:
        delivery.ack()
        self.owed.discard(delivery.properties.message_id)

    def slowly(self, share: float) -> Callable[[Delivery], Awaitable[None]]:
        async def handle(delivery: Delivery) -> None:
            await asyncio.sleep(1 / (share * self.rate))
            await self.finish(delivery)

        return handle

    async def reject_some(self, delivery: Delivery) -> None:
        if delivery.is_one_in(2):
            delivery.reject()
        else:
            await self.finish(delivery)

    async def visit(self, queue: str, handle: Callable, seconds: float, exchange: str = "", **declaration: object) -> None:
        """Connects, declares the queue if there is a `declaration`, consumes for some seconds, and leaves."""
        async with self.app.connect(self.app.pod("worker")) as connection:
            channel = await connection.channel()
            name = (await channel.call("queue_declare", queue, **declaration)).queue if declaration else queue
            if exchange:
                await channel.call("queue_bind", name, exchange)
            self.is_publishing = True

            async def consume() -> None:
                async for delivery in channel.consume(name, 5):
                    await handle(delivery)

            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(consume(), seconds)
            # Nothing is published to a queue that is about to go, so that its backlog is the only loss.
            self.is_publishing = not declaration.get("auto_delete")
            await asyncio.sleep(0.2)

    def script(self, run: Callable[[], Awaitable[None]]) -> None:
        @self.app.client
        async def run_and_stay() -> None:
            await run()
            await asyncio.sleep(FOREVER)

    # These lose messages.

    def worker_dies_with_its_queue(self) -> None:
        self.is_publishing = False
        self.publisher(["jobs"])
        self.queues.append("jobs")

        @self.script
        async def work() -> None:
            await self.visit("jobs", self.slowly(0.3), self.dice.uniform(120, 200), durable=True, auto_delete=True)
            await asyncio.sleep(self.dice.choice([1, 30]))
            await self.visit("jobs", self.finish, FOREVER, durable=True, auto_delete=True)

    def queue_expires(self) -> None:
        self.app.queue("jobs", {"x-expires": 60_000}, exchange="")
        self.publisher(["jobs"])

        @self.script
        async def work() -> None:
            await self.visit("jobs", self.finish, self.dice.uniform(60, 130))
            await asyncio.sleep(50)
            self.is_publishing = False

    def new_queue_overflows(self) -> None:
        self.is_publishing = False
        self.publisher(["jobs"])
        self.queues.append("jobs")

        @self.script
        async def work() -> None:
            await asyncio.sleep(self.dice.uniform(60, 140))
            await self.visit("jobs", self.slowly(0.3), FOREVER, durable=True, arguments={"x-max-length": 20})

    def one_source_misroutes(self) -> None:
        self.queue("dead", exchange=self.app.exchange("dlx", "direct"), key="bound")
        self.queue("guilty", {"x-dead-letter-exchange": "dlx"}, exchange=self.app.events, key="any.#")
        self.app.setup.queue_bind("guilty", self.app.events, "bound")
        self.innocent = "innocent"
        self.queue("innocent", {"x-dead-letter-exchange": "dlx", "x-dead-letter-routing-key": "bound"})
        self.publisher(["bound", "any.a", "any.b", "any.c", "any.d"], self.app.events)
        self.publisher(["innocent"])
        self.app.worker("guilty", "guilty", self.reject_some)
        self.app.worker("innocent", "innocent", self.reject_some)

    # These lose none.

    def jobs_connect_briefly(self) -> None:
        self.queue("jobs")
        self.publisher(["jobs"])
        pause = self.dice.uniform(5, 25)

        @self.script
        async def work() -> None:
            while True:
                await asyncio.sleep(pause)
                await self.visit("jobs", self.finish, 0.3)

    def dead_letter_queue_is_declared_again(self) -> None:
        self.queue("jobs", dead_letters_to("jobs.dlq"))
        self.queue("jobs.dlq")
        self.publisher(["jobs"])
        self.app.worker("jobs", "jobs", self.reject_some)
        self.app.worker("errors", "jobs.dlq", self.finish, pause=2)

        @self.script
        async def declare_again() -> None:
            await asyncio.sleep(self.dice.uniform(120, 260))
            self.is_publishing = False
            await asyncio.sleep(3)
            async with self.app.connect("migrate") as connection:
                channel = await connection.channel()
                await channel.call("queue_delete", "jobs.dlq", if_empty=True)
                await channel.call("queue_declare", "jobs.dlq", durable=True)
            self.is_publishing = True

    def batches_have_their_own_queues(self) -> None:
        @self.script
        async def work() -> None:
            for number in itertools.count():
                async with self.app.connect("batch") as connection:
                    channel = await connection.channel(confirms=True)
                    await channel.call("queue_declare", name := f"batch.{number}", durable=True, auto_delete=True)
                    for _ in range(size := self.dice.randint(50, 200)):
                        self.send(channel, "", name)
                    await asyncio.sleep(self.dice.uniform(0, 20))
                    pause = self.dice.choice([0, 0.05, 0.15])
                    deliveries = channel.consume(name, 10)
                    for _ in range(size):
                        await self.finish(await anext(deliveries))
                        await asyncio.sleep(pause)
                if self.app.elapsed() > 380:
                    return

    def rpc_clients_come_and_go(self) -> None:
        self.queue("requests")

        async def answer(delivery: Delivery) -> None:
            delivery.republish("", delivery.properties.reply_to)
            delivery.ack()

        self.app.worker("server", "requests", answer)

        @self.script
        async def call() -> None:
            while not self.closing:
                async with self.app.connect(self.app.pod("client")) as connection:
                    channel = await connection.channel()
                    name = (await channel.call("queue_declare", "", exclusive=True)).queue
                    replies = channel.consume(name, 10)
                    for _ in range(self.dice.randint(5, 40)):
                        self.send(channel, "", "requests", reply_to=name)
                        await self.finish(await anext(replies))
                        await asyncio.sleep(0 if self.closing else 1 / self.rate)

    def subscribers_come_and_go(self) -> None:
        """A subscriber wants no message once it has left, so only those of the lasting queue are owed."""
        self.queue("archive", exchange=self.app.exchange("news", "fanout"))
        self.publisher([""], "news")
        self.app.worker("archive", "archive", self.finish)

        async def read(delivery: Delivery) -> None:
            await asyncio.sleep(self.dice.choice([0, 4]) / self.rate)
            delivery.ack()

        @self.script
        async def subscribe() -> None:
            while True:
                await self.visit("", read, self.dice.uniform(5, 70), "news", exclusive=True)

    async def count(self) -> dict:
        """Drains the queues, and returns the truth."""
        async with self.app.connect("count") as connection:
            for name in self.queues:
                channel = await connection.channel()
                deliveries = channel.consume(name, 0)
                with contextlib.suppress(asyncio.TimeoutError):
                    while True:
                        await self.finish(await asyncio.wait_for(anext(deliveries), 2))
        return truth(self.app, self.kind, self.published, len(self.owed)) | {"innocent": self.innocent}


def truth(app: Application, kind: str, published: int, lost: int) -> dict:
    verdict = "whole" if lost == 0 else "loses" if lost >= 30 else None
    plan = SimpleNamespace(kind=kind, stray=None)
    return {"vhost": app.vhost, "verdict": verdict, "published": published, "lost": lost, "refused": 0, "plan": plan}


KINDS = [
    "worker_dies_with_its_queue",
    "queue_expires",
    "new_queue_overflows",
    "one_source_misroutes",
    "jobs_connect_briefly",
    "dead_letter_queue_is_declared_again",
    "batches_have_their_own_queues",
    "rpc_clients_come_and_go",
    "subscribers_come_and_go",
]
# The delivery mode and the type of a backlog that waits for a restart.
BACKLOGS = [(1, "classic"), (1, "classic"), (2, "classic"), (2, "classic"), (1, "quorum")]


class Backlog:
    """A queue whose messages wait while the node restarts."""

    def __init__(self, app: Application, mode: int, queue_type: str, size: int) -> None:
        self.app, self.size, self.kind = app, size, f"restart of a {queue_type} queue with delivery mode {mode}"
        app.queue("backlog", {"x-queue-type": queue_type}, exchange="")
        app.setup.confirm_delivery()
        for _ in range(size):
            body, properties = app.message()
            properties.delivery_mode = mode
            app.setup.basic_publish("", "backlog", body, properties)
        app.setup.connection.close()

    async def count(self) -> dict:
        async with self.app.connect("count") as connection:
            channel = await connection.channel()
            kept = (await channel.call("queue_declare", "backlog", passive=True)).message_count
        return truth(self.app, self.kind, self.size, self.size - kept)
