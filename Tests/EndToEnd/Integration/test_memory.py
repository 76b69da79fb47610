"""What Warren remembers of a real RabbitMQ, within a run and between runs. RecoveryTests and MemoryTests have the same on scenes."""
import asyncio
import contextlib
import json
import os
import re
import subprocess
import sys
import threading
import time

import pika
import pytest

from applications import failure
from brokers import RabbitMQ, eventually, free_port, run, tethered
from watcher import Watcher

pytestmark = pytest.mark.long

CELERY_APPLICATION = """
import celery, os, time
app = celery.Celery("shop", broker=os.environ["BROKER"])
@app.task(name="job")
def job():
    pass
if __name__ == "__main__":
    while True:
        job.delay()
        time.sleep(0.5)
"""


def problems(place, *options):
    """The warnings and critical problems of a check."""
    report = json.loads(place.warren("check", "--format", "json", *options).stdout)
    return [each for each in report["problems"] if each["severity"] != "info"]


@contextlib.contextmanager
def repeating(step):
    """Calls `step` again and again in a thread."""
    is_over = threading.Event()

    def repeat():
        while not is_over.is_set():
            step()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def test_a_warning_near_its_threshold_stays_in_checks_every_20_seconds(new_rabbitmq, new_place):
    place = new_place(new_rabbitmq("4.3").start())
    place.declare("orders.dlq", "classic")
    place.declare("orders", "classic", dead_letter_exchange="", dead_letter_routing_key="orders.dlq")
    channel, start, debt = place.channel, time.monotonic(), 0

    def work(_, delivery, *__):
        nonlocal debt
        debt += 0.07 if (time.monotonic() - start) % 120 < 60 else 0.04
        channel.basic_reject(delivery.delivery_tag, requeue=False) if debt >= 1 else channel.basic_ack(delivery.delivery_tag)
        debt %= 1

    channel.basic_consume("orders", work)
    with repeating(lambda: (channel.basic_publish("", "orders", b"order"), place.connection.sleep(0.1))):
        time.sleep(45)
        starts = []
        for _ in range(16):
            due = time.monotonic() + 20
            starts.append([each["since"] for each in problems(place) if each["kind"] == "dead-letters-arriving"])
            time.sleep(max(0, due - time.monotonic()))
    since_first = starts[[bool(each) for each in starts].index(True):]
    assert len(since_first) > 8 and all(each == since_first[0] for each in since_first), starts


def test_a_broker_that_comes_back_empty_under_its_name_is_critical_for_a_watcher_and_a_note_for_a_check(binary, tmp_path):
    def check():
        done = run(binary, "check", url, "--format", "json", env={**os.environ, "XDG_STATE_HOME": str(tmp_path / "cron")})
        return [(each["severity"], each["kind"]) for each in json.loads(done.stdout)["problems"]]

    port = str(free_port())
    with contextlib.ExitStack() as stack:
        with RabbitMQ("4.3", "--http-port", port) as first:
            url = first.start().url()
            for number in range(10):
                first.api("PUT", f"queues/%2F/orders.{number}", {"durable": True})
            watcher = stack.enter_context(Watcher(binary, tmp_path, url))
            assert check() == [] and watcher.verdict() == "healthy"
        stack.enter_context(RabbitMQ("4.3", "--http-port", port)).start()
        eventually(lambda: any("came back empty; it had 10 durable queues" in each for each in watcher.notices()), "a notice", 120)
        assert 'kind="node-replaced",severity="critical"' in watcher.metrics()
        assert check() == [("info", "node-replaced")]
        assert "queue deleted" not in watcher.output.read_text()


def test_celery_is_missed_after_the_conversion_of_its_queue(new_rabbitmq, new_place, other_clients, tmp_path):
    place = new_place(new_rabbitmq("4.3", "--config=deprecated_features.permit.global_qos = true").start())
    (tmp_path / "shop.py").write_text(CELERY_APPLICATION)

    @contextlib.contextmanager
    def application():
        worker = ["-m", "celery", "-A", "shop", "worker", "--pool=solo", "--without-mingle", "--without-gossip", "--without-heartbeat"]
        (tmp_path / "celeryconfig.py").write_text("worker_enable_remote_control = False")
        variables = {"BROKER": place.uri, "PYTHONPATH": other_clients, "CELERY_CONFIG_MODULE": "celeryconfig"}
        with contextlib.ExitStack() as stack:
            for words in worker, ["shop.py"]:
                process = stack.enter_context(subprocess.Popen(tethered([sys.executable, *words], variables), cwd=tmp_path))
                stack.callback(process.terminate)
            yield

    with application():
        time.sleep(90)
        assert problems(place) == []
    time.sleep(10)
    converted = place.messages("convert", "celery", "--yes")
    assert converted.returncode == 0, converted
    with application():
        time.sleep(120)
        [problem] = problems(place)
    assert "its consumers and its traffic have not returned since it was converted to a quorum queue" in problem["summary"]


def test_a_worker_that_stays_connected_is_named_after_an_undone_deletion(new_rabbitmq, new_place):
    place = new_place(new_rabbitmq("4.3").start())
    place.declare("jobs", "classic")
    parameters = pika.URLParameters(f"{place.uri}?heartbeat=0")
    parameters.client_properties = {"connection_name": "mailer"}
    with pika.BlockingConnection(parameters) as worker, place.console("jobs") as console:
        worker.channel().basic_consume("jobs", lambda *_: None)
        time.sleep(30)
        console.press("\x04")
        console.expect("Delete queue")
        console.press("jobs\r" if "Type" in console.expect("Cancel") else "y")
        eventually(lambda: not place.api("GET", "queues"), "the deletion")
        console.press("u", "y")
        eventually(lambda: place.api("GET", "queues"), "the queue")
        console.press(":diagnosis\r")
        for _ in range(75):
            console.press("", wait=1)
        console.expect("mailer was cancelled")


def test_the_readers_and_publishers_of_streams_and_of_amqp_1_are_missed_after_a_kill(binary, other_clients, tmp_path):
    import proton.utils
    import rstream

    def start(work):
        def fail_for_good():
            try:
                work()
            except Exception as error:
                print(f"a client has ended: {error!r}")

        threading.Thread(target=fail_for_good, daemon=True).start()

    def stream_options(node):
        [port] = [each["port"] for each in cluster.api("GET", "overview")[1]["listeners"]
                  if each["protocol"] == "stream" and each["node"] == cluster.node_name(node)]
        return {"host": "127.0.0.1", "port": port, "username": "guest", "password": "guest"}

    async def read():
        async with rstream.Consumer(**stream_options(1)) as consumer:
            await consumer.subscribe("read", lambda *_: None)
            await consumer.run()

    async def write():
        async with rstream.Producer(**stream_options(1)) as producer:
            while not is_killed.is_set():
                await producer.send_wait("written", b"entry")
                await asyncio.sleep(0.2)

    def send():
        sender = proton.utils.BlockingConnection(f"amqp://guest:guest@127.0.0.1:{cluster.ports['amqp'][1]}").create_sender("/queues/sent")
        while True:
            sender.send(proton.Message(body="job", durable=True))
            time.sleep(0.2)

    is_killed = threading.Event()
    with RabbitMQ("4.3", "--nodes", "3", "--plugins", "rabbitmq_stream,rabbitmq_stream_management") as cluster:
        cluster.command += ["--data", cluster.data]
        cluster.start()
        for name, kind in ("read", "stream"), ("written", "stream"), ("sent", "quorum"):
            arguments = {"x-queue-type": kind, "x-queue-leader-locator": "client-local"}
            assert cluster.api("PUT", f"queues/%2F/{name}", {"durable": True, "arguments": arguments}, node=1)[0] < 300
        channel = cluster.channel()
        channel.basic_consume("sent", lambda *_: None, auto_ack=True)
        for work in lambda: asyncio.run(read()), lambda: asyncio.run(write()), send:
            start(work)
        with repeating(lambda: (channel.basic_publish("", "read", b"entry"), channel.connection.sleep(0.2))):
            with Watcher(binary, tmp_path, *map(cluster.url, range(3))) as watcher:
                time.sleep(120)
                assert watcher.verdict() == "healthy" and len(cluster.api("GET", "stream/consumers")[1]) == 1
                with failure(cluster, "kill", [1]):
                    is_killed.set()
                    time.sleep(10)
                watcher.says(r"read: its readers have not returned since \S+ went down", 180)
                for name in "written", "sent":
                    watcher.says(rf"{name}: nothing has been published to it since \S+ went down", 120)
                eventually(lambda: len(re.findall(r'kind="not-recovered"', watcher.metrics())) == 3, "three problems")
