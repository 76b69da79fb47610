"""Memory and time that crowds take: idle connections, connections that come and go, queues, bindings.

    crowds.py WARREN

Starts a broker of its own for each, on free ports of this machine, and prints a table. Memory is the growth of the process's
resident set, time the clock's; the client shares the processors. The system must allow 6,000 open files (`ulimit -n`).
"""
import pathlib
import resource
import struct
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "EndToEnd/Integration"))
from amqp import QUEUE_DECLARE_OK, declare, method, short_string, table  # noqa: E402
from brokers import Warren  # noqa: E402

QUEUE_BIND_OK = (50, 21)


def idle_connections(broker, count):
    return [broker.client() for _ in range(count)]


def connections_that_come_and_go(broker, count):
    for _ in range(count):
        broker.client().close()


def queues(broker, count):
    client = broker.client(timeout=300)
    for first in range(0, count, 1000):
        client.send(b"".join(declare(f"queue-{number}") for number in range(first, first + 1000)))
        for _ in range(1000):
            client.wait(QUEUE_DECLARE_OK)
    return client


def bindings(broker, count):
    client = broker.client(timeout=300)
    client.declare("bound")
    for first in range(0, count, 1000):
        client.send(b"".join(
            method((50, 20), struct.pack(">H", 0) + short_string("bound") + short_string("amq.topic")
                   + short_string(f"key.{number}") + b"\0" + table({})) for number in range(first, first + 1000)))
        for _ in range(1000):
            client.wait(QUEUE_BIND_OK)
    return client


def main():
    binary = sys.argv[1]
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(limit, 65_536), limit))
    print("| what | memory | time | processor time |\n|---|---|---|---|")
    for crowd, count in [(idle_connections, 5_000), (connections_that_come_and_go, 20_000), (queues, 50_000),
                         (bindings, 200_000)]:
        with Warren(binary) as broker:
            broker.start()
            broker.client().close()
            memory, cpu, begin = broker.memory(), broker.cpu_s(), time.monotonic()
            held = crowd(broker, count)
            seconds = time.monotonic() - begin
            print(f"| {count:,} {crowd.__name__.replace('_', ' ')} | {broker.memory() - memory} MB | {seconds:.1f} s "
                  f"| {broker.cpu_s() - cpu:.1f} s |", flush=True)
            del held


main()
