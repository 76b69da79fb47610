"""What the applications of test_publishers.py have in common. Each takes the arguments URI and MODE.

In the modes `default` and `safe` it publishes `order-0`, `order-1` and so on to the exchange `shop` until its standard input
closes, and prints `ok ORDER` or `error ORDER EXCEPTION` for each. In the mode `worker` it slowly consumes the queue `orders`,
and prints `received ORDER` before each ack.
"""
import contextlib
import itertools
import logging
import select
import sys

URI, MODE = sys.argv[1:]
IS_SAFE = MODE == "safe"
PAUSE_SECONDS = 0.05
# Longer than the retries of Celery and nameko, so that some of their calls fail.
WORK_SECONDS = 5

# py-amqp logs a warning for the confirm that follows each return.
logging.getLogger("amqp").setLevel(logging.ERROR)


def orders():
    for number in itertools.count():
        if select.select([sys.stdin], [], [], PAUSE_SECONDS)[0]:
            return
        yield f"order-{number}"


def report(*words):
    # A Celery worker redirects sys.stdout to its log.
    print(" ".join(words), file=sys.__stdout__, flush=True)


@contextlib.contextmanager
def reporting(order):
    try:
        yield
    except Exception as error:
        report("error", order, type(error).__name__)
    else:
        report("ok", order)
