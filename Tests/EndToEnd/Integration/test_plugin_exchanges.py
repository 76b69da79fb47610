"""What Warren says about the exchanges of plugins, compared with what RabbitMQ 4.3 then does."""
import json

import pika
import pytest

from brokers import RabbitMQ, eventually

PLUGINS = "rabbitmq_consistent_hash_exchange,rabbitmq_recent_history_exchange,rabbitmq_sharding"
CTRL_D, UP, DOWN = "\x04", "\x1bOA", "\x1bOB"
QUEUES, KEYS = ["q1", "q2", "q3", "q4"], [f"key{number}" for number in range(100)]
pytestmark = [pytest.mark.long, pytest.mark.usefixtures("other_clients"), pytest.mark.xdist_group("plugins")]


@pytest.fixture(scope="module")
def broker():
    with RabbitMQ("4.3", "--plugins", PLUGINS) as started:
        yield started.start()


@pytest.fixture
def place(new_place, broker):
    place = new_place(broker)
    place.channel.confirm_delivery()
    return place


def hash_exchange(place, kind):
    place.channel.exchange_declare("hash", kind, durable=True)
    for queue in QUEUES:
        place.declare(queue, "classic")
        place.channel.queue_bind(queue, "hash", "1")
        place.wait_for_statistics(queue, 0)


def destinations(place, exchange="hash"):
    """The queue that each key reaches."""
    for key in KEYS:
        place.channel.basic_publish(exchange, key, key)
    return {body: queue["name"] for queue in place.api("GET", "queues") for _, _, body in place.take(queue["name"])}


def moved(before, after):
    return sum(before[key] != after[key] for key in before)


def plan_of_import(place, **definitions):
    file = place.folder / "definitions.json"
    file.write_text(json.dumps(definitions))
    done = place.warren("definitions", "import", file, "--vhost", place.vhost, "--yes")
    assert done.returncode == 0, done
    return done.stdout + done.stderr


@pytest.mark.parametrize("kind, returns", [("x-consistent-hash", False), ("x-modulus-hash", True)])
def test_deleting_a_queue_of_a_hash_exchange_says_that_keys_move_and_whether_an_undo_brings_them_back(place, kind, returns):
    hash_exchange(place, kind)
    before = destinations(place)
    with place.screen("queues", "q2") as screen:
        screen.console.press(CTRL_D)
        said = screen.says("Many keys of the hash exchange hash will go to other queues")
        screen.console.press("y")
        screen.console.expect("declares it again")
        assert moved(before, destinations(place)) > len(KEYS) / 2
        screen.console.press("u")
        screen.says("Many keys")
        screen.console.press("y")
        screen.console.expect("2 of 2 accepted")
    assert ("An undo brings them back" in said) == (destinations(place) == before) == returns


@pytest.mark.parametrize("kind, label", [("x-consistent-hash", "weight 1"), ("x-modulus-hash", "key 1")])
def test_importing_a_binding_of_a_hash_exchange_says_that_keys_move(place, kind, label):
    hash_exchange(place, kind)
    place.declare("q5", "classic")
    before = destinations(place)
    said = plan_of_import(place, bindings=[{"source": "hash", "destination": "q5", "destination_type": "queue", "routing_key": "1"}])
    assert "Many keys" in said and label in said and moved(before, destinations(place)) > 0


def test_unbinding_calls_the_key_of_a_consistent_hash_binding_its_weight(place):
    hash_exchange(place, "x-consistent-hash")
    with place.screen("exchanges", "hash") as screen:
        screen.console.press("\r")
        screen.console.expect("q4")
        screen.console.press(DOWN, "x")
        screen.says(r"\(weight 1\).*Many keys")


def test_an_undo_says_that_a_recent_history_exchange_replays_its_messages(place):
    place.channel.exchange_declare("history", "x-recent-history", durable=True)
    place.publish("old", 30, "history")
    place.declare("feed", "classic")
    place.channel.queue_bind("feed", "history")
    place.take("feed")
    place.wait_for_statistics("feed", 0)
    with place.screen("queues", "feed") as screen:
        screen.console.press(CTRL_D)
        screen.says("with 0 ready")
        screen.console.press("y")
        screen.console.expect("declares it again")
        screen.console.press("u")
        screen.says("sends its last 20 messages to each new binding")
        screen.console.press("y")
        screen.console.expect("2 of 2 accepted")
    place.wait("feed", 20)


def sharded_exchange(place):
    place.channel.exchange_declare("events", "x-modulus-hash", durable=True)
    place.policy("shards", "^events$", {"shards-per-node": 3, "routing-key": "1"}, apply_to="exchanges")
    eventually(lambda: shard_count(place) == 3, "the shards")


def shard_count(place):
    return len(place.api("GET", "exchanges", "/events/bindings/source"))


def test_clearing_the_policy_of_a_sharded_exchange_says_that_the_shards_are_unbound(place):
    sharded_exchange(place)
    with place.screen("policies", "shards") as screen:
        screen.console.press(CTRL_D)
        said = screen.says("The shards of events are unbound")
        assert "applies to 1 exchange: events" in said and "no queue (out of" not in said
        screen.console.press("y")
        eventually(lambda: shard_count(place) == 0, "no binding")


@pytest.mark.parametrize("name, definition, words, bound", [
    ("other", {"alternate-exchange": "amq.fanout"}, "are unbound", 0), ("shards", {"shards-per-node": 1, "routing-key": "1"}, "beyond the new number", 3)])
def test_outranking_or_lowering_a_sharding_policy_says_what_becomes_of_the_shards(place, name, definition, words, bound):
    sharded_exchange(place)
    said = plan_of_import(place, policies=[{"name": name, "pattern": "^events$", "apply-to": "exchanges", "priority": 1, "definition": definition}])
    assert f"The shards of events {words}" in said
    eventually(lambda: shard_count(place) == bound, "the bindings")


@pytest.mark.parametrize("has_own_exchange", [False, True])
def test_a_move_into_a_delay_queue_keeps_the_modulus_hash_of_each_message_or_says_that_it_cannot(place, has_own_exchange):
    hash_exchange(place, "x-modulus-hash")
    before = destinations(place)
    place.declare("parked", "classic")
    place.bind("parked", "shop")
    place.declare("delay", "classic", dead_letter_exchange="hash")
    if has_own_exchange:
        place.bind("delay", "delay")
    for key in KEYS:
        place.channel.basic_publish("shop", key, key, pika.BasicProperties(delivery_mode=2))
    done = place.messages("move", "parked", "--to", "delay", "--yes")
    place.read("delay", len(KEYS), then="reject")
    eventually(lambda: sum(map(place.ready, QUEUES)) == len(KEYS), "the dead letters")
    after = {body: queue for queue in QUEUES for _, _, body in place.take(queue)}
    assert ("hashes CC and BCC too" in done.stderr) == (after != before) == (not has_own_exchange), done
