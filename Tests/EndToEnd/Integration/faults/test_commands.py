"""Faults of the past: the console, `warren perf`, `warren drill`, and signals."""
import contextlib
import os
import re
import signal
import socket
import struct
import subprocess
import threading
import time

from amqp import ACK, frame
from brokers import eventually, run, tethered
from terminal import Console


def test_a_dialog_speaks_of_the_deletion_that_its_change_brings_along(new_warren, binary, tmp_path):
    """A connection takes its exclusive queue along, and the last binding its auto-delete exchange."""
    def confirm(first_words, last_words, deleted, *ticks):
        screen = console.expect(first_words, last_words, "Cancel")
        assert re.search(r"(?<!auto-)delet|lost", screen[screen.index(first_words):screen.rindex("Cancel")]), screen
        console.press(*ticks, "y", "", "")
        eventually(lambda: broker.http("GET", deleted)[0] == 404, f"the end of {deleted}")

    broker = new_warren().start()
    broker.api("PUT", "exchanges/%2F/events", {"type": "direct", "durable": True, "auto_delete": True})
    broker.api("PUT", "queues/%2F/orders", {"durable": True})
    broker.api("POST", "bindings/%2F/e/events/q/orders", {"routing_key": "key"})
    client = broker.client()
    client.declare("own", exclusive=True, durable=False)
    client.confirms()
    for number in range(20):
        assert client.publish_and_wait("own", b"order %d" % number).method == ACK
    with Console(tmp_path, binary, "--connect", broker.url()) as console:
        console.expect("nodes 1/1")
        console.press("4")
        console.expect("1 connection")
        console.press("x")
        confirm("Close connection", "requeued", "queues/%2F/own", " ")
        console.press("3")
        console.expect("events")
        console.press("/events\r", "\r")
        console.expect("orders")
        console.press("j", "x")
        confirm("Remove binding", "no longer", "exchanges/%2F/events")


def block_the_start(data):
    """Makes a data folder whose journal is a pipe that stays empty."""
    data.mkdir()
    os.mkfifo(data / "00000001.journal")
    (data / "format").write_text("3\n")


def signal_until_it_ends(process, data, number):
    """The first signal may come too early."""
    # The broker reads its journal once it has locked the folder.
    eventually(lambda: (data / "lock").exists() and (data / "lock").stat().st_size, "the lock")
    assert process.poll() is None
    eventually(lambda: process.send_signal(number) or process.poll() is not None, "the end of the process")


def test_sigterm_ends_a_broker_whose_start_waits_for_ever(new_warren):
    broker = new_warren()
    block_the_start(broker.data)
    broker.begin()
    signal_until_it_ends(broker.process, broker.data, signal.SIGTERM)


def test_ctrl_c_ends_a_console_whose_start_waits_for_ever(binary, tmp_path):
    block_the_start(tmp_path / "data")
    with Console(tmp_path, binary, "--amqp-port", "0", "--data", tmp_path / "data") as console:
        signal_until_it_ends(console.process, tmp_path / "data", signal.SIGINT)


def test_perf_on_a_broker_that_stands_still_fails_by_itself_and_ends_soon_after_ctrl_c(new_warren, binary):
    broker = new_warren("--ephemeral").start()
    command = tethered([binary, "perf", "--uri", broker.uri(), "--duration", 40, "--confirms", 10])
    left, interrupted = (subprocess.Popen(command) for _ in range(2))
    try:
        eventually(lambda: sum(queue["consumers"] > 0 for queue in broker.api("GET", "queues")[1]) == 2, "both loads")
        time.sleep(1)  # Into the middle of the load.
        broker.process.send_signal(signal.SIGSTOP)
        interrupted.send_signal(signal.SIGINT)
        interrupted.wait(15)
        assert left.wait(120) != 0
    finally:
        for process in (left, interrupted):
            process.kill()
            process.wait()


METHOD, HEADER, BODY = 1, 2, 3
PUBLISH, RETURN, NACK = (struct.pack("!HH", 60, method) for method in (40, 50, 120))


def frames(stream):
    while len(head := stream.read(7)) == 7:
        kind, channel, size = struct.unpack("!BHI", head)
        yield kind, channel, stream.read(size + 1)[:-1]


def relay(client, port, returned):
    """Passes a connection on, but returns each refused message before its nack, as LavinMQ 2.9.1 does."""
    broker = socket.create_connection(("127.0.0.1", port))
    published = {}  # For each channel, the frames that would return each of its messages.

    def requests():
        stream = client.makefile("rb")
        broker.sendall(stream.read(8))
        for kind, channel, payload in frames(stream):
            if kind == METHOD and payload.startswith(PUBLISH):
                reason = RETURN + struct.pack("!HB", 312, 8) + b"NO_ROUTE"
                published.setdefault(channel, []).append(frame(METHOD, channel, reason + payload[6:-1]))
            elif kind in (HEADER, BODY):
                published[channel][-1] += frame(kind, channel, payload)
            broker.sendall(frame(kind, channel, payload))

    def answers():
        for kind, channel, payload in frames(broker.makefile("rb")):
            if kind == METHOD and payload.startswith(NACK):
                tag = struct.unpack_from("!Q", payload, 4)[0]
                returned.append(tag)
                client.sendall(published[channel][tag - 1])
            client.sendall(frame(kind, channel, payload))

    def until_closed(work, other):
        try:
            work()
            other.shutdown(socket.SHUT_WR)
        except OSError:
            other.close()  # The drill cuts connections on purpose.

    for each in (client, broker):
        each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for pair in ((requests, broker), (answers, client)):
        threading.Thread(target=until_closed, args=pair, daemon=True).start()


def test_the_drill_of_confirms_counts_the_nacks_of_messages_that_came_back_first(new_warren, binary):
    def accept():
        with contextlib.suppress(OSError):  # The listener has closed.
            while True:
                relay(listener.accept()[0], broker.ports["amqp"][0], returned)

    broker, returned = new_warren().start(), []
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        uri = f"amqp://127.0.0.1:{listener.getsockname()[1]}"
        drill = run(binary, "drill", "run", "confirms", "--uri", uri, "--measure", 0.1, seconds=1000)
        listener.shutdown(socket.SHUT_RDWR)
    assert returned, drill
    assert " 10 acks and 5 nacks came" in " " + " ".join(drill.stdout.split())
