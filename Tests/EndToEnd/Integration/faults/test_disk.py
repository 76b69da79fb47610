"""Faults of the past: what a broker has promised must be on its disk."""
import time

import pytest

from amqp import ACK, DELIVER, declare, method, publish
from brokers import eventually, preload


@pytest.fixture
def slow_disk(new_warren, tmp_path):
    """A broker whose every sync takes half a second. Its next start has the ordinary disk."""
    return new_warren().start(preload("slow-disk", tmp_path))


def begin_a_sync(client):
    client.send(publish("other", b"keeps the disk busy"))
    time.sleep(0.1)


def test_a_confirm_waits_for_the_disk_also_when_a_transaction_moves_the_message_at_once(slow_disk):
    publisher, filler, mover = slow_disk.client(), slow_disk.client(), slow_disk.client()
    for queue in ("source", "target", "other"):
        publisher.declare(queue)
    publisher.confirms()
    mover.consume("source")
    mover.transactions()

    begin_a_sync(filler)
    publisher.send(publish("source", b"order"))
    delivery = mover.wait(DELIVER)
    mover.send(publish("target", delivery.body))
    mover.ack(delivery.tag)
    mover.send(method((90, 20)))  # tx.commit
    publisher.wait(ACK)
    slow_disk.kill()

    client = slow_disk.start().client()
    assert client.ready("source") + client.ready("target") > 0


def test_routed_in_the_answer_to_a_publish_over_http_waits_for_the_disk(slow_disk):
    client = slow_disk.client()
    client.declare("orders")
    client.declare("other")
    message = {"properties": {"delivery_mode": 2}, "routing_key": "orders", "payload": "order", "payload_encoding": "string"}

    begin_a_sync(client)
    _, answer = slow_disk.api("POST", "exchanges/%2F/amq.default/publish", message)
    slow_disk.kill()
    assert answer["routed"]
    assert slow_disk.start().client().ready("orders") == 1


def test_a_broker_starts_again_and_again_after_a_kill_before_the_first_write_to_its_journal(new_warren):
    # Most of these kills come in time.
    for _ in range(8):
        broker = new_warren().start()
        time.sleep(0.3)  # The broker makes an empty file ahead.
        broker.client().send(declare("orders"))
        end = time.monotonic() + 5
        # Without a pause, or the write would come first.
        while not any(broker.data.glob("*.journal")) and time.monotonic() < end:
            pass
        broker.kill()
        for _ in range(3):
            broker.start()
            time.sleep(0.3)
            broker.stop()


def test_queues_declared_over_http_with_deeply_nested_arguments_are_there_after_a_restart(new_warren):
    broker, taken = new_warren().start(), set()
    client = broker.client()
    client.confirms()
    for depth in (10, 31, 33, 100):
        arguments = b'{"durable": true, "arguments": {"x": ' + b"[" * depth + b"]" * depth + b"}}"
        if broker.http("PUT", f"queues/%2F/depth-{depth}", arguments)[0] == 201:
            taken.add(f"depth-{depth}")
            client.publish_and_wait(f"depth-{depth}", b"order")
    assert taken
    broker.stop()

    broker.start()
    assert {queue["name"] for queue in broker.api("GET", "queues")[1]} == taken


def take_all(client, queue):
    taken = 0
    while message := client.get(queue):
        client.ack(message.tag)
        taken += 1
    return taken


def test_acknowledged_dead_letters_of_quorum_queues_do_not_come_again_after_an_orderly_restart(cluster):
    count, letters = 10, ["expired-letters", "rejected-letters"]
    client = cluster.client()
    client.confirms()
    for reason in ("expired", "rejected"):
        client.declare(f"{reason}-letters")
        arguments = {"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"{reason}-letters"}
        client.declare(reason, arguments | ({"x-message-ttl": 100} if reason == "expired" else {}))
        for number in range(count):
            client.publish_and_wait(reason, b"order %d" % number)
    for _ in range(count):
        client.reject(client.get("rejected").tag)
    eventually(lambda: min(map(client.ready, letters)) >= count, "the dead letters")
    assert [take_all(client, queue) for queue in letters] == [count, count]
    time.sleep(0.5)  # No client can see when the quorum queues have noted that their letters arrived.
    cluster.stop()

    client = cluster.start().client()
    time.sleep(2)  # Time for the messages to come again.
    assert [take_all(client, queue) for queue in letters] == [0, 0]
