"""Faults of the past: no client may use up the broker's memory or file descriptors."""
import contextlib
import resource
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from amqp import PATIENCE, Closed, frame, method, publish, short_string, table

LIMIT = 64  # MiB
MB = 1_000_000


@pytest.fixture
def small(new_warren):
    return new_warren("--memory-limit", LIMIT).start()


@contextlib.contextmanager
def until_not_read(client, seconds=5):
    """Ends the block when the broker reads nothing from the client for so long."""
    client.socket.settimeout(seconds)
    with contextlib.suppress(TimeoutError):
        yield


def test_answers_that_a_client_does_not_read_do_not_pile_up(small):
    """The client asks 4,000 times for one message with large headers, and gives it back each time."""
    client = small.client()
    client.declare("orders")
    client.send(method((60, 40), b"\0\0" + short_string("") + short_string("orders") + b"\0")
                + frame(2, 1, struct.pack(">HHQH", 60, 0, 0, 1 << 13) + table({"note": "x" * 120_000})))
    assert client.ready("orders") == 1
    before = last = small.memory()
    get = method((60, 70), b"\0\0" + short_string("orders") + b"\0")
    client.send(b"".join(get + method((60, 90), struct.pack(">QB", tag, 1)) for tag in range(1, 4001)))
    for _ in range(20):
        time.sleep(1)
        if last == (last := small.memory()):
            break
    assert last - before <= 3 * LIMIT


def test_unfinished_bodies_on_many_channels_keep_to_the_memory_limit(small):
    """Each of 100 channels begins a message of 100 MB and sends 4 MB of it."""
    client, channels = small.client(), range(2, 102)
    client.declare("orders")
    before = small.memory()
    header = struct.pack(">HHQHB", 60, 0, 100 * MB, 1 << 12, 1)
    names = b"\0\0" + short_string("") + short_string("orders") + b"\0"
    client.send(b"".join(
        method((20, 10), b"\0", channel) + method((60, 40), names, channel) + frame(2, channel, header) for channel in channels))
    # The client must read: the broker drops one that takes too long to answer its `connection.close`.
    with pytest.raises(Closed, match="506 RESOURCE_ERROR"):
        for channel in channels:
            client.send(frame(3, channel, b"x" * 100_000) * 40)
            assert small.memory() - before <= 3 * LIMIT
            while client.next(timeout=0.01):
                pass


def test_frames_held_back_behind_unfinished_answers_keep_to_the_memory_limit(small):
    """The client reads nothing, so a message waits unfinished on each of its 400 channels. It publishes 1 MB behind each."""
    filler, channels = small.client(), range(2, 402)
    filler.declare("large")
    filler.declare("small")
    filler.confirms()
    filler.send(publish("small", b"x") * len(channels))
    for _ in range(60):
        filler.publish_and_wait("large", b"x" * 200_000)
    filler.publish_and_wait("small", b"x")

    client = small.client()
    client.send(method((60, 20), b"\0\0" + short_string("large") + short_string("c") + b"\2" + table({})))
    before = small.memory()
    with until_not_read(client):
        for channel in channels:
            client.send(method((20, 10), b"\0", channel) + method((60, 70), b"\0\0" + short_string("small") + b"\1", channel))
            client.send(publish("small", b"x" * 100_000, persistent=False, channel=channel) * 10)
    assert small.memory() - before <= 3 * LIMIT


# Bodies over 256 KiB once stayed in memory.
@pytest.mark.parametrize("size", [200_000, 300_000])
def test_a_backlog_of_150_mb_goes_to_the_disk_and_blocks_no_other_publisher(small, size):
    publisher = small.client()
    publisher.declare("backlog")
    with until_not_read(publisher, 10):
        for _ in range(150 * MB // size):
            publisher.send(publish("backlog", b"x" * size))
    other = small.client()
    other.declare("orders")
    other.confirms()
    other.publish_and_wait("orders", b"order")


def test_the_bodies_of_http_requests_without_a_password_are_not_kept(new_warren):
    broker, size = new_warren().start(), 32 * MB
    before = broker.memory()
    head = f"PUT /api/queues/%2F/q HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {size}\r\n\r\n".encode()
    with contextlib.ExitStack() as strangers:
        for _ in range(12):
            stranger = strangers.enter_context(socket.create_connection(("127.0.0.1", broker.ports["http"][0]), 2))
            # The last byte never comes. An error is the refusal.
            with contextlib.suppress(OSError):
                stranger.sendall(head + b"x" * (size - 1))
            assert broker.memory() - before <= 4 * size // MB


def test_json_of_very_many_small_values_does_not_take_many_times_its_size(new_warren):
    broker, size = new_warren().start(), 2 * MB
    before = most = broker.memory()
    with ThreadPoolExecutor() as pool:
        answer = pool.submit(broker.http, "PUT", "queues/%2F/orders", b'{"arguments":{"a":[' + b"0," * (size // 2) + b"0]}}")
        while wait([answer], 0.02).not_done:
            most = max(most, broker.memory())
    print(answer.result())
    assert most - before <= 20 * size // MB


@pytest.mark.parametrize("listener", ["http", "amqp"])
def test_silent_connections_leave_descriptors_for_the_next_journal_file(new_warren, listener):
    broker = new_warren().start(open_files="256:256")
    client = broker.client()
    client.declare("orders")
    client.confirms()
    with contextlib.ExitStack() as strangers:
        with contextlib.suppress(OSError):
            for _ in range(256 + 50):
                strangers.enter_context(socket.create_connection(("127.0.0.1", broker.ports[listener][0]), 0.3))
        # Enough for several journal files.
        for _ in range(100):
            client.publish_and_wait("orders", b"x" * MB)


def test_a_low_limit_of_open_files_is_raised_and_a_silent_amqp_connection_is_closed(new_warren):
    broker = new_warren().start(open_files="256:1024")
    assert resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE)[0] == 1024
    with socket.create_connection(("127.0.0.1", broker.ports["amqp"][0]), PATIENCE) as stranger:
        # Raises TimeoutError if the connection stays open.
        with contextlib.suppress(ConnectionResetError):
            while stranger.recv(4096):
                pass
