"""A Celery application whose task succeeds only when it is retried. test_consequences.py runs it."""
import os

from celery import Celery
from kombu import Exchange, Queue

exchange = Exchange("jobs", os.environ["EXCHANGE_TYPE"])
app = Celery("retrying", broker=os.environ["AMQP_URL"])
app.conf.update(
    task_queues=[Queue("tasks", exchange, os.environ["BINDING_KEY"], queue_arguments={"x-queue-type": os.environ["QUEUE_TYPE"]})],
    task_default_queue="tasks", broker_transport_options={"confirm_publish": True}, worker_enable_remote_control=False)


@app.task(name="flaky", bind=True)
def flaky(task, number):
    if not task.request.retries:
        raise task.retry(countdown=0)
    with open(os.environ["RESULTS"], "a") as results:
        print(number, file=results)


if __name__ == "__main__":
    for number in range(int(os.environ["TASKS"])):
        flaky.apply_async([number], exchange=exchange, routing_key=os.environ["ROUTING_KEY"])
