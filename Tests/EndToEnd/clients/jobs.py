"""The Celery applications of test_celery.py: each has one kind of queue."""

import os
import time

from celery import Celery
from kombu import Exchange, Queue


def application(name, arguments):
    app = Celery(name, broker=os.environ["AMQP_URL"], backend="rpc://", set_as_current=False)
    app.conf.update(
        # On a quorum queue, Celery lets the broker hold back jobs with a countdown. That needs a topic exchange.
        task_queues=[Queue(name, Exchange(name, "topic"), name, queue_arguments=arguments)],
        task_default_queue=name, task_default_exchange=name, task_default_exchange_type="topic",
        task_default_routing_key=name, broker_transport_options={"confirm_publish": True}, task_acks_late=True,
        worker_concurrency=1, worker_prefetch_multiplier=1)

    @app.task(name="now", shared=False)
    def now():
        return time.time()

    @app.task(name="divide", shared=False)
    def divide(dividend, divisor):
        return dividend / divisor

    return app


quorum = application("quorum", {"x-queue-type": "quorum"})
classic = application("classic", {})
prioritised = application("prioritised", {"x-max-priority": 9})
