"""Has a release of Warren write one small state of all its files, as the fixture of that release.

    write_state.py WARREN olddata/VERSION

StoredStateTests.swift and test_old_data.py check that the current version reads all of it.
"""
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pika

from brokers import Warren, run, tethered
from terminal import Console

# The action log has the paths of files, so they must say nothing about the machine.
FOLDER = Path("/tmp/warren-fixture")
CONFIGURATION = """notify: {{bell: false, timeout: 5}}
contexts:
  shop:
    urls: [{urls}]
    color: red
    refresh: 1
    patience: 30
    lossy_queues: [prices, "metrics.*"]
    max_wait: {{orders: 2s}}
    accept: [unavailable-queues=mail.*]
"""
KEYS = "purge: X\n"
DOWN = "\x1bOB"
PROPERTIES = pika.BasicProperties(
    content_type="application/json", delivery_mode=2, priority=3, correlation_id="c-1", timestamp=1_700_000_000,
    headers={"tenant": 7, "zip": "01234", "path": ["a", {"b": True}], "raw": b"\xff\x00"})
BODIES = [b'{"order": 1}', "Zoë".encode(), b"\x00\x01\xff"]


def fill(channel, queue, **arguments):
    channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum", **arguments})
    for body in BODIES:
        channel.basic_publish("", queue, body, PROPERTIES)


def record_failover(command, cluster, channel):
    """A recording with a backlog, a loss, a probe, and a node that crashes and returns."""
    options = ["--record", FOLDER / "recording.jsonl.gz", "--probe"]
    with subprocess.Popen(command("watch", *options), stdout=subprocess.DEVNULL) as watcher:
        for second in range(30):
            channel.basic_publish("amq.direct", "nowhere", b"lost")
            if second == 15:
                cluster.hurt(2, "crash")
            if second == 22:
                cluster.bring_back(2, "crash")
            time.sleep(1)
        watcher.terminate()


def choose_preferences(binary):
    with Console(FOLDER, binary, "--context", "shop", "--no-history") as console:
        console.expect("live")
        console.press("T", "2", "s", "\r", "C", DOWN, DOWN, " ", "\r", ":diagnosis\r")
        console.expect("over the limit")
        console.press("i", DOWN, DOWN, DOWN, "\r", "")


def main(binary, target):
    (FOLDER / "warren").mkdir(parents=True)

    def command(*words):
        return tethered([binary, *words, "--context", "shop"], {"XDG_CONFIG_HOME": FOLDER, "XDG_STATE_HOME": FOLDER})

    with Warren(binary, "--nodes", "3", "--faults") as cluster:
        cluster.start()
        urls = ", ".join(cluster.url(node) for node in range(3))
        (FOLDER / "warren/config.yaml").write_text(CONFIGURATION.format(urls=urls))
        (FOLDER / "warren/keys.yaml").write_text(KEYS)
        channel = cluster.channel()
        channel.confirm_delivery()
        fill(channel, "orders")
        fill(channel, "poison", **{"x-delivery-limit": 0})
        run(*command("messages", "save", "orders", FOLDER / "saved.jsonl", "--yes"))
        run(*command("messages", "save", "poison", FOLDER / "poison.jsonl", "--yes"))
        run(*command("messages", "restore", FOLDER / "saved.jsonl", "--yes"))
        record_failover(command, cluster, channel)
        choose_preferences(binary)
    (FOLDER / "poison.jsonl").unlink()
    shutil.move(FOLDER, target)


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) == 3 else sys.exit(__doc__)
