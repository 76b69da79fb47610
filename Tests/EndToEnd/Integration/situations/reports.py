#!/usr/bin/env python3
"""Trouble from public bug reports, and from two features at once, on RabbitMQ 4.3."""
import asyncio
import contextlib
import threading
import time

import pika

import clients
from application import FOREVER, QUORUM
from clients import Closed
from runner import main, trouble


def reject_one(app, queue, requeue):
    """Publishes a message, and rejects it."""
    app.fill(queue, 1)
    while not (method := app.setup.basic_get(queue)[0]):
        app.setup.connection.sleep(0.1)
    app.setup.basic_reject(method.delivery_tag, requeue)


@trouble("bookings", "the only single active consumer has timed out")
def single_active_consumer_timed_out(app):
    """The consumer exceeds its timeout of 10 s. It stays connected, and gets nothing any more.

    Told by: the queue has one consumer, which is waiting, and grows.
    """
    queue = app.queue("bookings.confirmations", QUORUM | {"x-single-active-consumer": True, "x-consumer-timeout": 10_000})
    app.publisher("booking-api", queue, 2)

    @app.client
    async def consume():
        async with app.connect(app.pod("confirmation-worker")) as connection:
            channel = await connection.channel()
            await channel.call("basic_qos", prefetch_count=1)
            await channel.call("basic_consume", queue, lambda *_: None)
            await asyncio.sleep(FOREVER)
    return [("queue", queue)]


def blocking_worker(app, heartbeat, seconds):
    """A worker that sends no heartbeats during a job. It notices the closed connection when it acks, and connects again."""
    queue = app.queue(f"{app.domain}.render")
    app.fill(queue, 5)

    def work():
        while True:
            with contextlib.suppress(pika.exceptions.AMQPError):
                channel = pika.BlockingConnection(app.parameters("render-worker", heartbeat)).channel()
                channel.basic_qos(prefetch_count=1)
                for method, _, _ in channel.consume(queue):
                    time.sleep(seconds)
                    channel.basic_ack(method.delivery_tag)

    @app.client
    async def start():
        threading.Thread(target=work, daemon=True).start()
        await asyncio.sleep(FOREVER)
    return [("queue", queue)]


@trouble("video", "a job takes longer than the heartbeat allows")
def long_job_misses_heartbeats(app):
    """A job of 200 s with a heartbeat of 60 s never finishes: each new connection gets the same message.

    Told by: one redelivery for each connection, and no ack.
    """
    return blocking_worker(app, heartbeat=60, seconds=200)


@trouble("posters", "a job takes longer than the heartbeat allows")
def short_job_misses_heartbeats(app):
    """The same with a job of 25 s and a heartbeat of 5 s. The message is a good one.

    Told by: one redelivery for each connection, and no ack.
    """
    return blocking_worker(app, heartbeat=5, seconds=25)


@trouble("shop", "a client still has the old password")
def old_password(app):
    """A client tries every 2 s, and is refused.

    Told by: auth_attempts_failed of the node rises.
    """
    @app.client
    async def log_in():
        parameters = app.parameters(app.pod("shop-api"))
        parameters.credentials = pika.PlainCredentials(app.user, "the-old-one")
        while True:
            with contextlib.suppress(Closed):
                async with clients.connect(parameters):
                    pass
            await asyncio.sleep(2)
    return [("broker", "broker")]


@trouble("newsletter", "one of two subscribers comes back without its binding")
def binding_lost(app):
    """After 100 s the queue mailer is deleted. Its worker declares it again, and does not bind it.

    Told by: only a console that was open all along knows that the queue had a binding.
    """
    exchange = app.exchange("newsletter.signups", "fanout")
    mailer = app.queue("mailer", exchange=exchange)
    app.worker("ledger-worker", app.queue("ledger", exchange=exchange))
    app.worker("mailer-worker", mailer, pause=4)
    app.publisher("signup-api", "", 1, exchange=exchange)

    @app.client
    async def declare_again():
        await asyncio.sleep(100)
        async with app.connect(app.pod("mailer-setup")) as connection:
            channel = await connection.channel()
            await channel.call("queue_delete", mailer)
            await asyncio.sleep(2)
            await channel.call("queue_declare", mailer, durable=True)
        await asyncio.sleep(FOREVER)
    return [("queue", mailer)]


@trouble("dunning", "a queue will expire with its delayed message")
def queue_expires_before_retry(app):
    """The queue is deleted after 25 minutes without a consumer. Its message waits for an hour.

    Told by: messages_delayed, and x-expires is shorter than x-delayed-retry-min.
    """
    queue = app.queue(
        "dunning.later", QUORUM | {"x-expires": 1_500_000, "x-delayed-retry-type": "all", "x-delayed-retry-min": 3_600_000})
    reject_one(app, queue, requeue=True)
    return [("queue", queue)]


@trouble("contracts", "one of two dead-letter queues is full")
def dead_letter_queue_full(app):
    """The archive has taken the dead letter, but the other queue refuses it. So the source keeps it.

    Told by: messages_dlx stays at 1, and one target is at its max-length with reject-publish.
    """
    exchange = app.exchange("contracts.dlx", "fanout")
    app.queue("contracts.archive", exchange=exchange)
    app.fill(app.queue("contracts.parked", {"x-max-length": 2, "x-overflow": "reject-publish"}, exchange=exchange), 2)
    settings = {"x-dead-letter-exchange": exchange, "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}
    queue = app.queue("contracts.signing", QUORUM | settings)
    reject_one(app, queue, requeue=False)
    return [("queue", queue)]


if __name__ == "__main__":
    main(__doc__)
