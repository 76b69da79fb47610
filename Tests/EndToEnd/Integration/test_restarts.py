"""What is there after a kill and a restart."""
import pika
import pytest

from bench import kill
from brokers import output, run

EXCHANGES = {f"{kind}-{'durable' if durable else 'transient'}": (kind, durable)
             for kind in ("direct", "topic", "fanout", "headers") for durable in (True, False)}
QUEUES = {"durable": True, "transient": False}


def exists(broker, ask):
    try:
        ask(broker.channel())
        return True
    except pika.exceptions.ChannelClosedByBroker:
        return False


def fill(broker):
    """Makes every combination of durable and transient."""
    here = broker.channel()
    here.confirm_delivery()
    for queue, durable in QUEUES.items():
        here.queue_declare(queue, durable=durable, arguments={"x-max-length": 1000} if durable else None)
    for exchange, (kind, durable) in EXCHANGES.items():
        here.exchange_declare(exchange, kind, durable=durable, arguments={"alternate-exchange": "amq.fanout"})
        for queue in QUEUES:
            here.queue_bind(queue, exchange, f"{exchange}.{queue}", {"x-match": "all", "to": queue} if kind == "headers" else None)
    here.exchange_bind("topic-durable", "fanout-durable", "from")
    for exchange in EXCHANGES:
        for queue in QUEUES:
            for mode, name in ((1, "transient"), (2, "persistent")):
                properties = pika.BasicProperties(delivery_mode=mode, headers={"to": queue, "via": exchange}, type=name)
                here.basic_publish(exchange, f"{exchange}.{queue}", name.encode(), properties)
    # Of these the first is settled before the end, the second is held.
    here.queue_declare("settled", durable=True)
    for number in range(4):
        here.basic_publish("", "settled", str(number).encode(), pika.BasicProperties(delivery_mode=2))
    here.basic_ack(here.basic_get("settled")[0].delivery_tag)
    here.basic_get("settled")
    here.queue_declare("purged", durable=True)
    here.basic_publish("", "purged", b"x", pika.BasicProperties(delivery_mode=2))
    here.queue_purge("purged")
    here.queue_declare("deleted", durable=True)
    here.basic_publish("", "deleted", b"x", pika.BasicProperties(delivery_mode=2))
    here.queue_delete("deleted")
    # A confirm behind them: what went before it is written.
    here.basic_publish("", "settled", b"last", pika.BasicProperties(delivery_mode=2))
    # The client dies and does not settle the message that it holds.
    kill(here.connection)


def look(broker):
    found = {"exchanges": [], "queues": [], "messages": {}, "bindings": []}
    for exchange in EXCHANGES:
        if exists(broker, lambda here: here.exchange_declare(exchange, passive=True)):
            found["exchanges"].append(exchange)
    for queue in [*QUEUES, "settled", "purged", "deleted"]:
        if exists(broker, lambda here: here.queue_declare(queue, passive=True)):
            found["queues"].append(queue)
    here = broker.channel()
    for queue in found["queues"]:
        while True:
            method, properties, body = here.basic_get(queue, auto_ack=True)
            if method is None:
                break
            via = (properties.headers or {}).get("via", "default")
            again = ", redelivered" if method.redelivered else ""
            found["messages"].setdefault(f"{via} -> {queue}", []).append(body.decode() + again)
    # Which bindings are there is seen by what comes through them.
    for exchange in found["exchanges"]:
        for queue in found["queues"]:
            here.basic_publish(exchange, f"{exchange}.{queue}", b"again", pika.BasicProperties(headers={"to": queue}))
            if here.basic_get(queue, auto_ack=True)[0]:
                found["bindings"].append(f"{exchange} -> {queue}")
    return found


def after_a_kill(broker):
    fill(broker.start())
    broker.kill()
    found = look(broker.start())
    broker.kill()
    return found


def test_exchanges_bindings_queues_and_messages_come_back_only_where_all_their_parts_are_durable(
        new_warren, new_rabbitmq, tmp_path):
    ours, theirs = after_a_kill(new_warren()), after_a_kill(new_rabbitmq("3.10", "--data", tmp_path))
    # On a busy machine RabbitMQ 3.10.8 has once brought back the deleted queue, empty. Warren must not.
    theirs["queues"] = [queue for queue in theirs["queues"] if queue != "deleted"]
    assert ours == theirs
    # After a kill every message is marked, although a client held only message 1.
    assert ours["messages"]["topic-durable -> durable"] == ["persistent, redelivered"]
    assert ours["messages"]["default -> settled"] == [f"{body}, redelivered" for body in (1, 2, 3, "last")]
    assert ours["queues"] == ["durable", "settled", "purged"]


@pytest.mark.parametrize("nodes", [1, 3])
def test_the_default_vhost_stays_deleted_also_when_a_client_asks_for_it_and_after_a_kill(new_warren, nodes):
    def expect_only_shop():
        assert run("amqp-declare-queue", "-u", broker.uri(), "-q", "q").returncode != 0
        output("amqp-declare-queue", "-u", broker.uri("shop"), "-q", "q")
        assert broker.http("GET", "vhosts?columns=name") == (200, b'[{"name":"shop"}]')

    broker = new_warren("--nodes", nodes).start()
    output("amqp-declare-queue", "-u", broker.uri(), "-q", "old", "-d")
    assert broker.http("PUT", "vhosts/shop")[0] == 201
    assert broker.http("DELETE", "vhosts/%2F")[0] == 204
    expect_only_shop()
    broker.kill()

    broker.start()
    expect_only_shop()
    assert broker.http("PUT", "vhosts/%2F")[0] == 201
    assert broker.http("GET", "queues/%2F") == (200, b"[]")
    output("amqp-declare-queue", "-u", broker.uri(), "-q", "new")
