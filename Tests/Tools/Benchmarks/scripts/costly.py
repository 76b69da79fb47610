"""Times requests that once took the broker seconds or minutes: long lists, large JSON, topic patterns with many `#`.

    costly.py WARREN [--nodes 3]

Starts a broker of its own for each group, on free ports of this machine, and prints a table. A time is the median of
five, by the clock; the client shares the processors.
"""
import json
import pathlib
import statistics
import struct
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "EndToEnd/Integration"))
from amqp import QUEUE_DECLARE_OK, declare, method, publish, short_string, table  # noqa: E402
from brokers import Warren  # noqa: E402

QUEUES = 50_000
QUEUE_BIND_OK = (50, 21)


def timed(work):
    """The median of the milliseconds that the work takes, and its last result."""
    times = []
    for _ in range(5):
        begin = time.monotonic()
        result = work()
        times.append((time.monotonic() - begin) * 1000)
    return statistics.median(times), result


def lists(broker):
    client = broker.client(timeout=300)
    for first in range(0, QUEUES, 1000):
        client.send(b"".join(declare(f"queue-{number}", durable=False) for number in range(first, first + 1000)))
        for _ in range(1000):
            client.wait(QUEUE_DECLARE_OK)
    client.send(b"".join(publish(f"queue-{number}", b"m") * (number % 7) for number in range(0, QUEUES, 10)))
    client.ready("queue-0")
    for what, query, count in [
            ("whole", "", QUEUES),
            ("first 100 by messages", "?page=1&page_size=100&sort=messages&sort_reverse=true", 100),
            ("middle 100 by messages", "?page=250&page_size=100&sort=messages&sort_reverse=true", 100),
            ("first 100 by name", "?page=1&page_size=100&sort=name", 100)]:
        milliseconds, (status, body) = timed(lambda: broker.http("GET", "queues" + query, timeout=200))
        answer = json.loads(body)
        if status != 200 or len(answer["items"] if query else answer) != count:
            sys.exit(f"queues{query}: {status} {body[:200]}")
        yield f"{QUEUES:,} queues, {what}", f"{milliseconds:,.0f} ms"


def large_json(broker):
    for what, item in [("numbers", b"0"), ("texts", b'"a"')]:
        body = b'{"arguments":{"a":[' + b",".join([item] * 1_000_000) + b"]}}"
        milliseconds, (status, _) = timed(lambda: broker.http("PUT", "queues/%2F/orders", body, timeout=200))
        yield f"a million {what} as an argument (answer {status})", f"{milliseconds:,.0f} ms"


def topics(broker):
    client = broker.client(timeout=300)
    client.declare("bound", durable=False)
    for number in range(20):
        pattern = "#.a." * (number + 5) + "b"
        client.send(method((50, 20), struct.pack(">H", 0) + short_string("bound") + short_string("amq.topic")
                           + short_string(pattern) + b"\0" + table({})))
        client.wait(QUEUE_BIND_OK)
    keys = iter(range(sys.maxsize))
    for words in (25, 50, 100):
        def work():
            # Each key is new, so that no cached route answers.
            client.send(b"".join(
                publish(f"{next(keys)}" + ".a" * (words - 1), b"", persistent=False, exchange="amq.topic")
                for _ in range(10_000)))
            client.ready("bound")

        yield f"20 patterns of repeated `#.a`, keys of {words} words", f"{10_000_000 / timed(work)[0]:,.0f} publishes/s"


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    print("| what | time |\n|---|---|")
    for group in (lists, large_json, topics):
        with Warren(*sys.argv[1:]) as broker:
            broker.start()
            for what, figure in group(broker):
                print(f"| {what} | {figure} |", flush=True)


main()
