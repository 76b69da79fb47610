"""Ends a broker before each system call with which it changes its data directory, from the first on (preload/killpoint.c).

A broker begins a directory, takes a queue and a message, and is stopped in order. Each time it is killed one change later,
until it comes through. After each kill it must start, take another message, and start again with all that was confirmed.
"""
import contextlib
import os
import time
from concurrent.futures import ThreadPoolExecutor

import pika
import pytest

from amqp import PATIENCE
from brokers import SEGMENT_KIB, SMALL_SEGMENTS, DidNotStart, Warren, preload

PERSISTENT = pika.BasicProperties(delivery_mode=2)
SEGMENT_BYTES = SEGMENT_KIB << 10
BROKEN = pika.exceptions.AMQPError, OSError
# Brokers at a time.
JOBS = min(len(os.sched_getaffinity(0)), 4)


def insist(broker, work):
    """Calls work(channel), and as long as the broker runs again where the connection breaks: on a busy machine the nodes
    of a cluster may take each other for dead, and close their clients' connections."""
    deadline = time.monotonic() + PATIENCE
    while True:
        try:
            return work(broker.channel())
        except BROKEN:
            if not broker.is_running() or time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def publish(broker, message):
    """Returns the channel once the message is confirmed."""
    def work(channel):
        channel.confirm_delivery()
        channel.queue_declare("kept", durable=True)
        channel.queue_declare("passing", durable=True)
        channel.basic_publish("", "kept", message.encode(), PERSISTENT)
        return channel

    return insist(broker, work)


def messages(channel):
    channel.queue_declare("kept", durable=True)
    found = []
    while (message := channel.basic_get("kept"))[0]:
        found.append(message[2].decode())
    return found


def kill_before(broker, library, change, passing_bytes):
    """Returns whether the broker came as far as that change."""
    expected = []
    with contextlib.suppress(DidNotStart, *BROKEN):
        channel = publish(broker.start({**library, "WARREN_KILL_IN": broker.data, "WARREN_KILL_AT": change}), "before")
        expected = ["before"]
        for _ in range(0, passing_bytes, 200_000):
            channel.basic_publish("", "passing", bytes(200_000), PERSISTENT)
            channel.basic_get("passing", auto_ack=True)
    if broker.stop() == 0:
        return False
    for start in ("first", "second"):
        found = insist(broker.start(), messages)
        # One more may be there: it was on its way.
        assert found[:len(expected)] == expected and len(found) <= len(expected) + 1
        expected = found + [start]
        publish(broker, start)
        assert broker.stop() == 0, broker.log()
    return True


# With passing bytes, so much is published and acknowledged that the journal's first file is given up.
@pytest.mark.parametrize("passing_bytes", [0, pytest.param(2 * SEGMENT_BYTES, marks=pytest.mark.release)], ids=["new", "rewrite"])
@pytest.mark.parametrize("nodes", [1, 3])
def test_a_kill_before_any_change_of_a_directory_leaves_one_that_starts_again_and_again(binary, nodes, passing_bytes, tmp_path):
    library = preload("killpoint", tmp_path)

    def is_killed(change):
        with Warren(binary, *SMALL_SEGMENTS, "--nodes", nodes) as broker:
            try:
                return kill_before(broker, library, change, passing_bytes)
            except Exception as error:
                raise AssertionError(f"killed before change {change}") from error

    killed = []
    with ThreadPoolExecutor(JOBS) as pool:
        while all(killed):
            killed += pool.map(is_killed, range(len(killed) + 1, len(killed) + 1 + JOBS))
    print(f"killed before each of {sum(killed)} changes")
    assert any(killed)
