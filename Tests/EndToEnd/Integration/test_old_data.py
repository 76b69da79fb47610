"""Data directories that earlier versions have written, and whether this version finds everything in them.

    test_old_data.py WARREN olddata/DATE-alone.tar.xz           has that version write one, kills it, and keeps the directory
    test_old_data.py WARREN olddata/DATE-cluster-of-3.tar.xz    the same with three nodes

Make both whenever the format of the journal or of the metadata changes, with the last version before that, and add the
date to VERSIONS.
"""
import sys
import tarfile
import time

import pytest

from amqp import method, publish
from brokers import HERE, Warren

VERSIONS = ["2026-12-19", "2026-12-21", "2026-12-26", "format-4", "0.6.0"]
EXCHANGES = {"direct": "direct", "topic": "topic", "fanout": "fanout", "headers": "headers"}
QUEUES = {
    "classic": {"x-max-length": 1000},
    "quorum": {"x-queue-type": "quorum", "x-delivery-limit": 7},
    "mortal": {"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "letters"},
    "letters": {},
    "mirrored": {},
}
BINDINGS = [("topic", "classic", "a.#"), ("topic", "quorum", "*.b"), ("fanout", "quorum", ""), ("headers", "classic", "")]
POLICIES = {"limits": ("^classic$", {"max-length": 500}), "mirrors": ("^mirrored$", {"ha-mode": "all"})}


def body(queue, number):
    """The body of a message; each tenth is longer than a chunk of the journal."""
    start = f"{queue} {number} ".encode()
    return start + (b"0123456789abcdef" * 20_000 if number % 10 == 9 else b"")


def bodies(queue):
    """What must be in a queue: of 30 messages the first three were acknowledged, or went to the letters."""
    if queue == "letters":
        return [body("mortal", number) for number in range(3)]
    return [body(queue, number) for number in range(3, 30)]


def make(broker):
    for name, kind in EXCHANGES.items():
        broker.api("PUT", f"exchanges/%2F/{name}", {"type": kind, "durable": True})
    broker.http("PUT", "vhosts/other")
    broker.http("PUT", "queues/other/elsewhere", b'{"durable": true}')
    for name, (pattern, definition) in POLICIES.items():
        broker.api("PUT", f"policies/%2F/{name}", {"pattern": pattern, "definition": definition})
    client = broker.client()
    for name, arguments in QUEUES.items():
        client.declare(name, arguments)
    for exchange, queue, key in BINDINGS:
        broker.api("POST", f"bindings/%2F/e/{exchange}/q/{queue}", {"routing_key": key})
    client.confirms()
    for queue in QUEUES:
        for number in range(30 if queue != "letters" else 0):
            client.publish_and_wait(queue, body(queue, number))
    for queue in QUEUES:
        held = [client.get(queue) for _ in range(5 if queue != "letters" else 0)]
        for place, message in enumerate(held):
            if place < 3:
                (client.reject if queue == "mortal" else client.ack)(message.tag)
    # Two of each queue are unacknowledged when the program is killed.
    transaction = broker.client()
    transaction.transactions()
    transaction.send(publish("letters", b"committed") + method((90, 20)))
    transaction.wait((90, 21))
    time.sleep(2)  # ends of messages reach the disk by themselves


def check(broker):
    found = {queue["name"]: queue for queue in broker.api("GET", "queues")[1]}
    missing = ({*QUEUES, "elsewhere"} - set(found)) | {
        name for name in EXCHANGES if broker.http("GET", f"exchanges/%2F/{name}")[0] != 200}
    assert not missing, f"missing: {missing}"
    bindings = [(item["source"], item["destination"], item["routing_key"])
                for item in broker.api("GET", "bindings/%2F")[1] if item["source"]]
    assert sorted(bindings) == sorted(BINDINGS)
    policies = {item["name"]: (item["pattern"], item["definition"]) for item in broker.api("GET", "policies")[1]}
    assert policies == POLICIES
    # Before there were permissions, guest might do everything in every virtual host.
    permitted = [item["vhost"] for item in broker.api("GET", "users/guest/permissions")[1]]
    assert permitted == ["/", "other"]
    client = broker.client()
    for queue, arguments in QUEUES.items():
        assert found[queue]["arguments"] == arguments
        messages = []
        while message := client.get(queue):
            messages.append(message)
        expected = bodies(queue) + ([b"committed"] if queue == "letters" else [])
        bodies_found = [message.body for message in messages]
        assert sorted(bodies_found) == sorted(expected), f"{queue}: {[text[:20] for text in bodies_found]}"
    # All of it goes back, and is there again after the next start.
    client.close()


def nodes(archive):
    return 1 if archive.endswith("-alone.tar.xz") else 3


@pytest.mark.parametrize("archive", [
    pytest.param(f"{version}-{kind}.tar.xz", marks=[pytest.mark.main] * (version == VERSIONS[-1]))
    for version in VERSIONS for kind in ("alone", "cluster-of-3")])
def test_old_data_has_all_its_exchanges_bindings_policies_queues_and_messages_at_two_starts(new_warren, archive):
    broker = new_warren("--nodes", nodes(archive))
    with tarfile.open(HERE / "olddata" / archive) as file:
        # Debian 12's Python has no filters, and newer ones warn without one.
        file.extraction_filter = getattr(tarfile, "data_filter", None)
        file.extractall(broker.folder)
    for _ in range(2):
        check(broker.start())
        broker.stop()


def keep(binary, archive):
    with Warren(binary, "--nodes", nodes(archive)) as broker:
        make(broker.start())
        broker.kill()
        with tarfile.open(archive, "w:xz") as file:
            file.add(broker.data, "data")


if __name__ == "__main__":
    keep(*sys.argv[1:]) if len(sys.argv) == 3 else sys.exit(__doc__)
