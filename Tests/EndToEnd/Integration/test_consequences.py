"""Ways in which Warren's own commands once lost or duplicated messages. test_dialogs.py covers the console's actions."""
import json
import signal
import subprocess
import sys
import urllib.parse

import pytest

from brokers import HERE, eventually, output, tethered
from live import Publisher, Worker
from terminal import Console


def on(*releases, warren=True):
    """Runs a test on Warren, and in the long run on some releases of RabbitMQ."""
    brokers = [("warren", "3.10")] * warren + [pytest.param("rabbitmq", release, marks=pytest.mark.long) for release in releases]
    return pytest.mark.parametrize("product, release", brokers, indirect=["release"])


CLIENTS = HERE.parent / "clients"
pytestmark = pytest.mark.usefixtures("release")


def succeeds(place, *words):
    result = place.messages(*words, "--yes")
    assert result.returncode == 0, result
    return result


def addresses(place, queue):
    return [(method.exchange, method.routing_key) for method, _, _ in place.take(queue)]


def poison(place, queue, count):
    """Publishes messages, and fails them until the default delivery limit has dead-lettered them."""
    place.publish(queue, count)
    for _ in range(21 * count):
        place.channel.basic_reject(eventually(lambda: place.channel.basic_get(queue)[0], "a message").delivery_tag)


def poisoned_dead_letter_queue(place):
    place.declare("dead", "quorum")
    place.declare("work", "quorum", dead_letter_exchange="", dead_letter_routing_key="dead")
    poison(place, "work", 3)
    place.wait("dead", 3)


def look_twice(place, queue):
    """Returns the number of messages that have survived the first look."""
    for _ in range(2):
        place.connection.sleep(1)
        found = place.api("POST", "queues", f"/{queue}/get", {"count": 100, "ackmode": "ack_requeue_true", "encoding": "auto"})
    return len(found)


# Conversions

@on("3.13", "4.3")
def test_converted_messages_and_their_safety_copy_keep_their_queue_exchange_key_and_headers(place):
    place.declare("jobs", "classic", message_ttl=600_000)
    place.bind("jobs", "shop", "order.*")
    place.publish("order.paid", 2, "shop")
    place.publish("jobs", 1)
    sent = [("shop", "order.paid")] * 2 + [("", "jobs")]
    succeeds(place, "convert", "jobs")
    converted = place.take("jobs")
    assert [(method.exchange, method.routing_key) for method, _, _ in converted] == sent
    assert not any("warren" in name for _, properties, _ in converted for name in properties.headers or {})
    (copy,) = place.folder.glob("warren/copies/*/*")
    succeeds(place, "restore", copy)
    assert addresses(place, "jobs") == sent


@on("4.3")
def test_a_key_in_cc_still_routes_the_dead_letter_of_a_converted_message(place):
    place.declare("letters", "classic")
    place.bind("letters", "dead", "billing")
    place.declare("billing", "classic", dead_letter_exchange="dead")
    place.bind("billing", "shop", "billing")
    place.publish("shipping", 3, "shop", headers={"CC": ["billing"]})
    succeeds(place, "convert", "billing")
    place.read("billing", 3, then="reject")
    place.wait("letters", 3)


@on("4.3")
@pytest.mark.parametrize("obstacle", ["another queue", "no permission", "no permission for the key"])
def test_a_conversion_that_would_lose_retries_needs_its_own_confirmation(place, obstacle):
    for queue in "jobs", "audit":
        place.declare(queue, "classic")
    place.bind("jobs", "shop", "order.*")
    place.publish("order.paid", 3, "shop")
    if obstacle == "another queue":
        place.bind("audit", "shop", "*.paid")
    elif obstacle == "no permission":
        place.log_in_as_operator(write="^(?!shop)")
    else:
        place.log_in_as_operator()
        place.api("PUT", "topic-permissions", f"/{place.vhost}", {"exchange": "shop", "write": "^(?!order.paid)", "read": ".*"})
    refused = place.messages("convert", "jobs", "--yes")
    assert refused.returncode == 1 and "--allow-readdressing" in refused.stdout + refused.stderr, refused
    assert place.api("GET", "queues", "/jobs")["type"] == "classic"
    assert "3 can no longer be retried" in succeeds(place, "convert", "jobs", "--allow-readdressing").stdout
    assert addresses(place, "jobs") == [("", "order.paid")] * 3 and place.ready("audit") == 0


@on("3.13", "4.3", warren=False)
@pytest.mark.parametrize("kind, binding, key", [("direct", "tasks", "tasks"), ("topic", "task.#", "task.mail.urgent")])
def test_a_celery_worker_retries_all_its_tasks_after_a_conversion(place, kind, binding, key, other_clients):
    results, count = place.folder / "results", 20
    results.touch()
    variables = {"AMQP_URL": place.uri, "EXCHANGE_TYPE": kind, "BINDING_KEY": binding, "ROUTING_KEY": key, "RESULTS": results, "TASKS": count,
                 "PYTHONPATH": other_clients}
    output(*tethered([sys.executable, CLIENTS / "retrying.py"], {**variables, "QUEUE_TYPE": "classic"}))
    place.wait("tasks", count)
    succeeds(place, "convert", "tasks")
    command = [sys.executable, "-m", "celery", "-A", "retrying", "worker", "--pool", "solo", "--without-gossip", "--without-mingle"]
    with subprocess.Popen(tethered(command, {**variables, "QUEUE_TYPE": "quorum"}), cwd=CLIENTS) as worker:
        try:
            eventually(lambda: sorted(map(int, results.read_text().split())) == list(range(count)), "every retry")
        finally:
            worker.terminate()


@on()
def test_no_confirmation_lets_a_conversion_take_away_the_route_of_a_dead_letter(place):
    place.declare("jobs", "classic", dead_letter_exchange="dead")
    for queue in "orders", "letters":
        place.declare(queue, "classic")
    for binding in ("jobs", "shop"), ("orders", "shop"), ("letters", "dead", "orders"):
        place.bind(*binding)
    place.publish("orders", 3, "shop")
    assert "rolled back" in place.messages("convert", "jobs", "--allow-readdressing", "--yes").stdout
    assert addresses(place, "jobs") == [("shop", "orders")] * 3


# Dead-letter queues

@on("4.3", warren=False)
@pytest.mark.parametrize("way", ["declared", "converted", "converted without the policymaker tag"])
def test_poison_messages_survive_a_look_at_a_new_dead_letter_queue(place, way):
    if way == "declared":
        place.declare("first", "classic")
        with Console(place.folder, place.binary, "--context", place.vhost) as console:
            console.press("2")
            console.expect("first")
            console.press("c", "work\t\t \t ")
            console.expect("Creates work.dlq")
            console.press("\r")
            console.expect("accepted")
    else:
        place.declare("work.dlq", "classic")
        place.declare("work", "quorum", dead_letter_exchange="", dead_letter_routing_key="work.dlq")
        place.log_in_as_operator(tags="policymaker" if way == "converted" else "management")
        succeeds(place, "convert", "work.dlq", "--amqp", f"amqp://127.0.0.1:{urllib.parse.urlsplit(place.uri).port}")
    poison(place, "work", 3)
    place.wait("work.dlq", 3)
    assert look_twice(place, "work.dlq") == 3


@on("3.13", warren=False)
def test_a_dead_letter_queue_that_is_converted_on_3_13_gets_no_negative_delivery_limit(place):
    place.declare("dead", "classic")
    place.declare("work", "classic", dead_letter_exchange="", dead_letter_routing_key="dead")
    place.publish("dead", 3)
    succeeds(place, "convert", "dead")
    assert look_twice(place, "dead") == 3


@on("4.3", warren=False)
def test_ctrl_c_at_the_question_leaves_poison_messages_unread_and_yes_sends_them_back(place):
    poisoned_dead_letter_queue(place)
    for agrees in False, True:
        with Console(place.folder, "env", "--default-signal=INT", *place.command("move", "dead", "--to-origin")) as command:
            command.read_until("up to 3 messages to work")
            command.read_until("[y/N]")
            command.press("y\n") if agrees else command.process.send_signal(signal.SIGINT)
            assert (command.status() == 0) == agrees
        place.wait("work" if agrees else "dead", 3)


@on("4.3")
@pytest.mark.parametrize("target", [["--to", "work"], ["--to-origin"]], ids=" ".join)
def test_a_user_who_may_not_publish_reads_nothing_from_a_queue_that_drops_returned_messages(place, target):
    place.declare("dead", "quorum", delivery_limit=0)
    place.declare("work", "classic", dead_letter_exchange="", dead_letter_routing_key="dead")
    place.publish("work", 3)
    place.read("work", 3, then="reject")
    place.wait("dead", 3)
    place.log_in_as_operator(write="^work$")
    result = place.messages("move", "dead", *target, "--yes")
    assert result.returncode != 0 and "no write permission for the exchange amq.default" in result.stdout + result.stderr, result
    assert len(place.take("dead")) == 3 and place.ready("work") == 0


@on("4.3")
@pytest.mark.parametrize("settings, residents, moved", [({"expires": 3_600_000}, 0, 3), ({"max_length": 100}, 95, 3), ({"max_length": 100}, 99, 0)])
def test_sending_back_never_puts_a_message_back_to_be_dropped_where_that_can_be_avoided(place, settings, residents, moved):
    place.declare("dead", "quorum", delivery_limit=0)
    place.declare("work", "classic", dead_letter_exchange="", dead_letter_routing_key="dead", **settings)
    place.publish("work", 3)
    place.read("work", 3, then="reject")
    place.wait("dead", 3)
    place.publish("work", residents)
    result = place.messages("move", "dead", "--to-origin", "--no-copy", "--accept", "lost-messages", "--yes")
    assert (place.ready("work"), place.ready("dead")) == (residents + moved, 3 - moved), result


# Users with few rights

@on("3.13", "4.3")
@pytest.mark.parametrize("write, keys, exchanges", [
    (".*", ".*", ["shop", "shop"]), ("^shop$", ".*", ["shop", "shop"]), ("^amq", ".*", ["", ""]), (".*", "paid$", ["shop", ""])])
def test_a_restore_keeps_the_exchange_wherever_the_user_may_write_to_it(place, write, keys, exchanges):
    place.declare("outbox", "classic")
    place.bind("outbox", "shop", "order.*")
    for key in "order.paid", "order.sent":
        place.publish(key, 1, "shop")
    place.log_in_as_operator(write)
    place.api("PUT", "topic-permissions", f"/{place.vhost}", {"exchange": "shop", "write": keys, "read": ".*"})
    succeeds(place, "save", "outbox", place.folder / "file", "--take")
    result = succeeds(place, "restore", place.folder / "file")
    assert addresses(place, "outbox") == list(zip(exchanges, ["order.paid", "order.sent"]))
    assert ("may not write to the original" in result.stdout) == ("" in exchanges), result


# Files

@on()
def test_a_file_that_is_used_every_day_restores_each_message_once_and_keeps_all_of_them(place):
    file = place.folder / "file"
    for queue in "letters", "orders":
        place.declare(queue, "classic")

    def day(count):
        place.publish("letters", count)
        succeeds(place, "save", "letters", file, "--take")
        succeeds(place, "restore", file, "orders")
        return len(place.take("orders"))

    assert [day(5), day(5), day(0), day(2)] == [5, 5, 0, 2] and len(file.read_text().splitlines()) == 12
    assert "already restored to orders" in succeeds(place, "restore", file, "letters").stderr
    place.take("letters")
    # Equal messages in a file that was emptied are new ones.
    file.write_text("")
    assert day(15) == 15
    file.write_text(file.read_text().replace("letters 0", "edited"))
    refused = place.messages("restore", file, "orders", "--yes")
    assert refused.returncode == 1 and "Another version of this file" in refused.stderr and place.ready("orders") == 0
    succeeds(place, "restore", file, "orders", "--accept", "duplicated-messages")
    assert place.ready("orders") == 15


@on()
def test_a_file_that_was_continued_skips_exactly_the_lines_that_were_restored(place):
    file = place.folder / "file"
    place.declare("letters", "classic")
    place.declare("orders", "classic")
    for options in ["--from-line", "4"], ["--only", "1"]:
        place.publish("letters", 5)
        succeeds(place, "save", "letters", file, "--take")
        succeeds(place, "restore", file, "orders", *options)
    succeeds(place, "restore", file, "orders")
    assert sorted(body for _, _, body in place.take("orders")) == sorted([b"letters %d" % number for number in range(5)] * 2)


@on()
def test_messages_that_were_sent_back_from_a_file_are_not_restored_with_its_rest(place):
    for queue in "error", "sales":
        place.declare(queue, "classic")
    place.publish("error", 19, headers={"NServiceBus.FailedQ": "sales"})
    place.publish("error", 1, headers={"NServiceBus.FailedQ": "retired"})
    with place.console("error") as console:
        for keys, text in [(["m"], "at most"), (["10", "", "\r"], "holds 10"), (["X"], "Remove all"), (["error", "\r"], "20 messages exist only"),
                           (["", "*", "M"], "19 to sales"), (["\r"], "1 message exists only"), (["A"], "published"), (["y"], "1 message restored")]:
            console.press(*keys)
            console.expect(text)
    assert (place.ready("sales"), place.ready("error")) == (19, 1)


# Limits

@on("4.3")
def test_a_move_leaves_room_for_another_publisher_and_claims_no_more_than_it_knows(place):
    place.declare("orders", "classic", max_length=100)
    place.declare("errors", "classic")
    place.publish("errors", 400)
    with Worker(place.uri, "orders", seconds=0.005) as worker:
        eventually(lambda: place.channel.queue_declare("orders", passive=True).method.consumer_count, "the worker")
        with Publisher(place.uri, "", "orders", burst=20, pause=1) as publisher:
            result = succeeds(place, "move", "errors", "--to", "orders")
        eventually(lambda: len(worker.processed) == 400 + len(publisher.confirmed), "every message")
    assert "Other publishers can make orders drop" in result.stderr and "cannot tell whether" in result.stdout, result


@on("3.13")
def test_the_upgrade_checklist_prints_no_command_that_drops_messages(place):
    place.policy("limit", "^jobs", {"max-length": 10})
    place.policy("mirrors", "^jobs", {"ha-mode": "all"}, priority=1)
    place.policy("harmless", "^mail", {"ha-mode": "all"})
    place.declare("jobs", "classic")
    place.publish("jobs", 50)
    eventually(lambda: place.api("GET", "queues", "/jobs").get("messages_ready") == 50, "the statistics")
    items = json.loads(place.warren("audit", "--upgrade-to", "4.2", "--format", "json").stdout)["items"]
    items = {item["name"]: item for item in items if item["vhost"] == place.vhost}
    assert items["mirrors"]["command"] is None and "drops 40 messages from the head of jobs" in items["mirrors"]["side_effects"][0]
    assert "clear_policy" in items["harmless"]["command"] and not items["harmless"]["side_effects"]


@on()
def test_an_import_names_the_messages_that_its_policies_drop_and_warns_of_nothing_else(place):
    place.declare("jobs", "classic")
    place.publish("jobs", 50)
    file = place.folder / "definitions.json"
    for pattern, warnings, end in ("^jobs", ["is left out: A length limit drops 40 messages"], "nothing was imported"), ("^mail", [], "nothing was sent"):
        file.write_text(json.dumps({"vhosts": [{"name": place.vhost}, {"name": "new"}], "queues": [{"vhost": "new", "name": "a", "durable": True}],
                                    "policies": [{"vhost": place.vhost, "name": "limit", "pattern": pattern, "definition": {"max-length": 10}}]}))
        *said, last = place.warren("definitions", "import", file).stderr.splitlines()
        assert end in last and len(said) == len(warnings) and all(map(str.__contains__, said, warnings)), said
