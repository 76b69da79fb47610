"""`e` on a queue, `warren queues edit` and `warren queues delete`, judged by what a client can publish and take."""

import json
import signal
import subprocess
import threading

import pika
import pytest

from brokers import eventually, tethered
from link import LostCancellations, Tap
from test_convert import Relay

BASIC_CANCEL = (60, 30)
ACCEPT = ["--accept", "refused-declarations", "--yes"]
LIMITS = {"max-length": 10, "overflow": "reject-publish"}
pytestmark = pytest.mark.parametrize(
    "product, release",
    [("warren", "3.10"), *(pytest.param("rabbitmq", version, marks=pytest.mark.long) for version in ("3.10", "4.3"))],
    indirect=["release"],
)


@pytest.fixture(autouse=True)
def with_release(release):
    """The fixture `place` asks for its broker only while it runs."""


@pytest.fixture
def relay(place):
    relay = Relay(place.broker)
    place.configure(url=f"http://127.0.0.1:{relay.server_port}")
    yield relay
    relay.shutdown()
    relay.server_close()


def edit(place, *words):
    return place.warren("queues", "edit", *words)


def fill(place, queue, count):
    """Publishes until the queue has `count` messages. A new policy takes a moment to reach its queues."""
    with place.connection.channel() as channel:
        channel.confirm_delivery()

        def is_filled():
            try:
                while place.ready(queue) < count:
                    channel.basic_publish("", queue, b"late")
            except pika.exceptions.NackError:
                return False
            return True

        eventually(is_filled, f"room for {count} messages in {queue}")


def is_full(place, queue):
    with place.connection.channel() as channel:
        channel.confirm_delivery()
        try:
            channel.basic_publish("", queue, b"one more")
        except pika.exceptions.NackError:
            return True
        return False


def policies(place):
    return {policy["name"]: policy["definition"] for policy in place.api("GET", "policies")}


def queues(place):
    listed = place.api("GET", "queues", "?disable_stats=true")
    return {queue["name"]: queue["arguments"] for queue in listed if not queue["exclusive"]}


def drift(place):
    report = json.loads(place.warren("audit", "--format", "json").stdout)
    return [finding for finding in report["findings"] if finding["rule"] == "drifted-policy"]


def backlog(place, kind, **arguments):
    """Fills `orders` through an exchange, and returns what `contents` must give."""
    place.declare("orders", kind, **arguments)
    place.bind("orders", "shop")
    place.publish("eu", 4, "shop", priority=1)
    place.publish("us", 4, "shop", priority=1 if kind == "quorum" else 9)
    place.wait("orders", 8)
    return [("shop", key, f"{key} {number}".encode()) for key in ("eu", "us") for number in range(4)]


def contents(place):
    return [(method.exchange, method.routing_key, body) for method, _, body in place.take("orders")]


def test_a_queue_leaves_its_shared_policy_and_the_audit_notices_when_the_copy_drifts(place):
    place.policy("limits", "^orders", LIMITS | {"max-length-bytes": 50_000})
    place.api(
        "PUT", "operator-policies", "/cap", {"pattern": "^orders", "apply-to": "queues", "definition": {"max-length": 30}}
    )
    for queue in "orders", "orders.eu":
        place.declare(queue, "classic")
        fill(place, queue, 10)
    refused = edit(place, "orders", "--max-length", "31", "--yes")
    assert refused.returncode == 1 and "operator policy cap" in refused.stderr, refused
    plan = edit(place, "orders", "--max-length", "20", "--dry-run")
    assert "max-length from 10 to 20" in plan.stdout and list(policies(place)) == ["limits"], plan

    assert edit(place, "orders", "--max-length", "20", "--yes").returncode == 0
    fill(place, "orders", 20)
    assert is_full(place, "orders") and is_full(place, "orders.eu")
    assert policies(place)["orders"] == {"max-length": 20, "overflow": "reject-publish", "max-length-bytes": 50_000}
    assert drift(place) == []

    shared = ["--max-length", "15", "--max-bytes", "60000", "--shared-policy", "--yes"]
    assert edit(place, "orders.eu", *shared).returncode == 0
    fill(place, "orders.eu", 15)
    [finding] = drift(place)
    assert "It has max-length-bytes=50000, but limits now has max-length-bytes=60000" in json.dumps(finding)


def test_a_limit_that_would_drop_messages_must_be_accepted_and_a_first_limit_drops_none(place):
    sent = backlog(place, "classic")
    refused = edit(place, "orders", "--max-length", "3", "--overflow", "drop-head", "--yes")
    assert refused.returncode == 1 and "--accept lost-messages=orders" in refused.stderr, refused
    assert edit(place, "orders", "--max-length", "3", "--yes").returncode == 0
    eventually(lambda: is_full(place, "orders"), "the limit")
    assert contents(place)[:8] == sent


@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_a_rebuild_keeps_the_messages_and_bindings_and_must_be_accepted_by_name(place, kind):
    place.declare("dead", "classic")
    sent = backlog(place, kind, max_length=8, overflow="reject-publish")
    before = queues(place)
    change = ["orders", "--max-length", "40", "--dead-letter-queue", "dead"]
    refused = edit(place, *change, "--yes")
    assert refused.returncode == 1 and "--accept refused-declarations=orders" in refused.stderr, refused
    assert queues(place) == before and policies(place) == {}

    result = edit(place, *change, *ACCEPT)
    assert result.returncode == 0 and "8 messages moved" in result.stdout, result
    assert queues(place) == before | {"orders": before["orders"] | {"x-max-length": 40}}
    assert contents(place) == sent
    place.publish("eu", 30, "shop")
    place.wait("orders", 30)
    place.channel.basic_reject(place.channel.basic_get("orders")[0].delivery_tag, requeue=False)
    place.wait("dead", 1)
    with pytest.raises(pika.exceptions.ChannelClosedByBroker, match="x-max-length"):
        place.declare("orders", kind, max_length=8, overflow="reject-publish")


def publish_by_name(uri, **properties):
    """Publishes one confirmed message to `orders`."""
    with pika.BlockingConnection(pika.URLParameters(uri)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_publish("", "orders", b"late", pika.BasicProperties(delivery_mode=2, **properties), mandatory=True)


def publish_before_deletion(place, relay, uri, **properties):
    """Publishes to `orders` after Warren's last count of that queue."""

    def publish(verb, path):
        if verb == "DELETE" and path.split("?")[0].endswith(f"/queues/{place.vhost}/orders"):
            relay.before = lambda verb, path: None
            publish_by_name(uri, **properties)

    relay.before = publish


@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_a_rebuild_keeps_a_message_that_is_confirmed_just_before_the_old_queue_is_deleted(place, relay, kind):
    sent = backlog(place, kind, max_length=20)
    # RabbitMQ 4.3 gives a message without a priority the priority 4, with which it would overtake the backlog.
    publish_before_deletion(place, relay, place.uri, priority=1)
    result = edit(place, "orders", "--max-length", "40", *ACCEPT)
    assert contents(place) == [*sent, ("", "orders", b"late")], result
    assert "rebuilt with its new arguments, 9 messages moved; 1 message arrived meanwhile" in result.stdout, result


def test_a_rebuild_does_not_duplicate_a_message_that_reaches_the_new_quorum_queue_at_once(place, relay):
    sent = backlog(place, "quorum", max_length=20)

    def publish(verb, path):
        if verb == "PUT" and path.endswith(f"/queues/{place.vhost}/orders"):
            publish_by_name(place.uri, priority=1)

    relay.after = publish
    result = edit(place, "orders", "--max-length", "40", *ACCEPT)
    assert contents(place) == [("", "orders", b"late"), *sent], result
    assert "rebuilt with its new arguments, 8 messages moved; 1 message arrived meanwhile" in result.stdout, result


def test_a_rebuild_declares_the_new_queue_only_after_the_consumer_of_the_old_one_is_cancelled(place, relay):
    """RabbitMQ 3.10 would attach that consumer to the new queue."""
    backlog(place, "quorum", max_length=20)
    events, is_declared = [], threading.Event()

    def note_request(verb, path):
        if verb in ("PUT", "DELETE") and path.split("?")[0].endswith(f"/queues/{place.vhost}/orders"):
            events.append(verb)
            if verb == "PUT":
                is_declared.set()

    def delay_cancellation(method):
        if method == BASIC_CANCEL and events == ["DELETE"]:
            is_declared.wait(0.5)
            events.append("cancelled")

    relay.before = note_request
    with Tap(place.broker.ports["amqp"][0], delay_cancellation) as tap:
        place.configure(amqp=tap.uri)
        result = edit(place, "orders", "--max-length", "40", *ACCEPT)
    assert result.returncode == 0 and events == ["DELETE", "cancelled", "PUT"], result


def test_a_rebuild_keeps_the_last_message_although_the_broker_s_cancellation_does_not_arrive(place, relay):
    sent = backlog(place, "quorum", max_length=20)
    publish_before_deletion(place, relay, place.uri, priority=1)
    with LostCancellations(place.broker.ports["amqp"][0]) as wire:
        place.configure(amqp=wire.uri)
        result = edit(place, "orders", "--max-length", "40", *ACCEPT)
    assert wire.dropped == 1
    assert contents(place) == [*sent, ("", "orders", b"late")], result
    assert result.stdout.endswith("9 messages moved; 1 message arrived meanwhile and may be duplicated or out of order\n"), result


def test_a_rebuild_saves_a_last_message_that_it_may_not_publish_to_a_file(place, relay):
    backlog(place, "quorum", max_length=20)
    place.log_in_as_operator()
    publish_before_deletion(place, relay, place.uri, user_id="guest")
    result = edit(place, "orders", "--max-length", "40", *ACCEPT)
    [copy] = (place.folder / "warren/copies").glob("*/*.jsonl")
    assert f"there is a copy in {copy}" in result.stdout and '"late"' in copy.read_text(), result


@pytest.mark.parametrize(
    "change",
    [["queues", "edit", "orders", "--max-length", "40", *ACCEPT], ["messages", "move", "orders", "--to", "spare", "--count", "3", "--yes"]],
    ids=["rebuild", "move"],
)
def test_a_later_check_does_not_take_warren_s_own_reading_for_a_consumer(place, change):
    backlog(place, "classic", max_length=20)
    place.declare("spare", "classic")
    place.configure(patience=2)
    assert place.warren(*change).returncode == 0

    def causes():
        problems = json.loads(place.warren("check", "--format", "json", "--for", "8").stdout)["problems"]
        return [problem for problem in problems if problem["kind"] == "no-consumer" and "orders" in json.dumps(problem)]

    [problem] = eventually(causes, "the note about the queue")
    assert problem["severity"] == "info" and "have been gone" not in json.dumps(problem), problem


def test_an_edit_that_needs_a_policy_exits_with_77_for_a_user_who_may_not_set_one(place):
    place.declare("orders", "classic")
    place.log_in_as_operator()
    result = edit(place, "orders", "--max-length", "20", "--yes")
    assert result.returncode == 77 and "requires the policymaker tag" in result.stderr, result


def test_an_edit_that_changes_nothing_says_so(place):
    place.declare("orders", "classic", max_length=20)
    result = edit(place, "orders", "--max-length", "20", "--yes")
    assert result.returncode == 0 and "nothing was changed, because it already has these settings" in result.stdout, result


def test_a_rebuild_is_refused_if_the_messages_would_not_fit_or_could_expire(place):
    sent = backlog(place, "classic", max_length=50, message_ttl=3_600_000, dead_letter_exchange="amq.fanout")
    place.declare("dead", "classic")
    place.channel.queue_bind("dead", "amq.fanout")
    small = edit(place, "orders", "--max-length", "3", "--message-ttl", "2h", *ACCEPT)
    assert small.returncode == 1 and "8 messages would not fit" in small.stderr, small
    lossy = edit(place, "orders", "--no-dead-letters", *ACCEPT)
    assert lossy.returncode == 1 and "--accept lost-messages=orders" in lossy.stderr, lossy
    assert contents(place) == sent


@pytest.mark.long
def test_messages_that_a_requeue_would_drop_are_moved_only_if_that_risk_is_accepted(place):
    sent = backlog(place, "quorum", delivery_limit=0)
    change = ["orders", "--delivery-limit", "5", *ACCEPT]
    careful = edit(place, *change)
    assert careful.returncode == 1 and "--accept lost-messages=orders" in careful.stdout, careful
    result = edit(place, *change, "--accept", "lost-messages=orders")
    assert result.returncode == 0 and queues(place)["orders"]["x-delivery-limit"] == 5, result
    assert sorted(contents(place)) == sent


@pytest.mark.parametrize(
    "request_before_kill",
    [
        "DELETE /api/queues/{}/orders?",
        *(
            pytest.param(request, marks=pytest.mark.long)
            for request in ["PUT /api/queues/{}/warren", "PUT /api/policies/{}/", "PUT /api/queues/{}/orders"]
        ),
    ],
)
def test_the_same_command_finishes_a_rebuild_that_was_killed(place, relay, request_before_kill):
    sent = backlog(place, "classic", max_length=8)
    change = ["orders", "--max-length", "40", "--max-bytes", "9000", *ACCEPT]
    words = [place.binary, "queues", "edit", *change, "--context", place.vhost]
    command = subprocess.Popen(tethered(words, place.environment))
    relay.after = lambda verb, path: request_before_kill.format(place.vhost) in f"{verb} {path}" and command.kill()
    assert command.wait(timeout=600) == -signal.SIGKILL
    relay.after = lambda verb, path: None

    result = edit(place, *change)
    assert result.returncode == 0 and "rebuilt with its new arguments" in result.stdout, result
    assert queues(place) == {"orders": {"x-queue-type": "classic", "x-max-length": 40}}
    assert policies(place) == {"orders": {"max-length-bytes": 9000}} and contents(place) == sent


def test_a_client_that_declares_the_old_queue_in_between_gets_its_messages_and_its_policy_back(place, relay):
    place.policy("own", "^orders$", {"max-length-bytes": 5000})
    sent = backlog(place, "classic", max_length=8)
    before = queues(place)

    def redeclare(verb, path):
        if verb == "DELETE" and f"/queues/{place.vhost}/orders?" in path:
            place.api("PUT", "queues", "/orders", {"durable": True, "arguments": before["orders"]})

    relay.after = redeclare
    result = edit(place, "orders", "--max-length", "40", "--max-bytes", "9000", *ACCEPT)
    assert result.returncode == 1 and "rolled back: a client has declared it again" in result.stdout, result
    assert queues(place) == before and policies(place) == {"own": {"max-length-bytes": 5000}}
    assert contents(place) == sent


def test_a_conversion_that_release_0_6_left_unfinished_is_finished(place):
    record = '{"arguments":{"x-message-ttl":3600000},"durable":true}'
    arguments = {"x-queue-type": "quorum", "x-delivery-limit": 1_000_000_000, "warren-conversion": record}
    place.channel.queue_declare("warren.convert.orders", durable=True, arguments=arguments)
    place.bind("warren.convert.orders", "shop")
    place.publish("eu", 3, "shop")
    result = place.messages("convert", "orders", "--yes")
    assert result.returncode == 0 and "converted to a quorum queue, 3 messages moved" in result.stdout, result
    assert queues(place) == {"orders": {"x-queue-type": "quorum", "x-message-ttl": 3_600_000}}
    assert len(contents(place)) == 3


def test_the_key_raises_the_limit_of_a_queue_that_has_a_consumer_but_does_not_undo_another_change(place):
    place.policy("limits", "^orders", LIMITS)
    place.declare("orders", "classic")
    fill(place, "orders", 10)
    consumer = place.connection.channel()
    consumer.basic_qos(prefetch_count=1)
    consumer.basic_consume("orders", lambda *_: None)
    with place.console("orders") as console:
        console.expect("BINDINGS")
        console.press("e")
        console.expect("Edit orders", "policy limits")
        console.press("25")
        console.expect("by policy, at once", "a copy of limits")
        place.policy("limits", "^orders", LIMITS | {"max-length-bytes": 50_000})
        console.press("\r")
        console.expect("settings have changed")
        assert list(policies(place)) == ["limits"]

    with place.console("orders") as console:
        console.expect("BINDINGS")
        console.press("e")
        console.expect("Edit orders", "50,000")
        console.press("25")
        console.expect("a copy of limits")
        console.press("\r")
        console.expect("edit orders: accepted")
    fill(place, "orders", 25)
    assert is_full(place, "orders") and policies(place)["orders"]["max-length-bytes"] == 50_000


def test_delete_asks_first_obeys_its_conditions_and_can_keep_a_copy(place):
    backlog(place, "classic")
    place.declare("spare", "classic")
    for words in ["orders"], ["orders", "--dry-run"], ["spare", "orders", "--if-empty", "--yes"], ["spare", "typo", "--yes"]:
        result = place.warren("queues", "delete", *words)
        assert (result.returncode == 0) == ("--dry-run" in words) and len(queues(place)) == 2, result
    assert place.warren("queues", "delete", "spare", "--if-empty", "--yes").returncode == 0
    result = place.warren("queues", "delete", "orders", "--keep-copy", "--yes")
    assert result.returncode == 0 and queues(place) == {}, result
    [copy] = (place.folder / "warren/copies").glob("*/*.jsonl")
    assert len([line for line in copy.read_text().splitlines() if '"shop"' in line]) == 8
