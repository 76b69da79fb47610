"""Celery with confirms. After a nack it retries on new connections, and then raises."""
import time

from celery import Celery
from kombu import Exchange, Queue

from orders import IS_SAFE, MODE, URI, WORK_SECONDS, orders, report, reporting

app = Celery(broker=URI)
app.conf.update(
    broker_transport_options={"confirm_publish": True},
    task_queues=[Queue("orders", Exchange("shop", "topic"), "order.placed", no_declare=True)], task_default_queue="orders",
    task_acks_late=True, worker_prefetch_multiplier=1, worker_enable_remote_control=False)


@app.task(name="ship")
def ship(order):
    report("received", order)
    time.sleep(WORK_SECONDS)


if MODE == "worker":
    app.worker_main(["--quiet", "worker", "--pool=solo", "--concurrency=1", "--without-gossip", "--without-mingle", "--without-heartbeat"])
else:
    options = {"mandatory": True} if IS_SAFE else {}
    for order in orders():
        with reporting(order):
            app.send_task("ship", [order], **options)
