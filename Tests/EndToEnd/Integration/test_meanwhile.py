"""Changes while the broker does not stand still, and what their questions must name. test_second_actor.py draws such cases at random."""
import json
import re
import signal
import subprocess
import time

import pytest

from brokers import eventually, run, tethered
from link import HeldBackSettlements, Wire
from live import Worker
from terminal import Console
from test_consequences import on, succeeds

CTRL_D, UP = "\x04", "\x1bOA"
READ_ON = "--accept=lost-messages=dead"
pytestmark = pytest.mark.usefixtures("release")


def in_the_console(test):
    """Reading a dialog requires a package that only the long run installs."""
    return pytest.mark.long(pytest.mark.usefixtures("other_clients")(test))


def saved(place):
    return {json.loads(line)["body"] for file in place.folder.glob("warren/copies/*/*.jsonl") for line in file.read_text().splitlines()}


def start(place, *words):
    command = tethered([place.binary, *words, "--context", place.vhost], place.environment)
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def fragile_queue(place, count, size):
    """Its delivery limit is an argument, which Warren cannot lift."""
    place.declare("dead", "quorum", delivery_limit=0)
    place.publish("dead", count, size=size)
    place.wait("dead", count)


# Deliveries in flight

@on("4.3")
def test_a_user_who_reads_on_past_the_delivery_limit_loses_at_most_50_messages_to_a_broken_link(place):
    fragile_queue(place, 1_500, size=1_000)
    with Wire(place.broker.ports["amqp"][0], speed=500_000) as wire:
        with start(place, "queues", "purge", "dead", "--keep-copy", "--yes", READ_ON, "--amqp", wire.uri) as purge:
            eventually(lambda: wire.received > 200_000, "some messages")
            wire.cut()
            said = purge.communicate()[0]
    eventually(lambda: len(place.api("GET", "vhosts", "/connections")) <= 1, "the end of the connection")
    lost = 1_500 - len(saved(place)) - len(place.take("dead"))
    admitted = re.search(r"up to (\d+) (?:more )?may have been lost", said)
    assert "can lose up to 50 messages" in said and lost <= int(admitted[1] if admitted else 0) <= 50, said


@on("4.3", warren=False)
@pytest.mark.parametrize("delay, is_in_time", [(0.5, True), (90, False)])
def test_a_look_keeps_the_limit_lifted_until_its_requeues_have_arrived(place, delay, is_in_time):
    """RabbitMQ 4.3.6 holds back requeues while a queue is slow, and a close turns them into failed deliveries."""
    place.policy("fragile", "^dead$", {"delivery-limit": 0})
    place.declare("dead", "quorum")
    place.publish("dead", 1_800)
    place.wait("dead", 1_800)
    with HeldBackSettlements(place.broker.ports["amqp"][0], delay) as wire:
        save = start(place, "messages", "save", "dead", place.folder / "saved.jsonl", "--yes", "--amqp", wire.uri)
        said = save.communicate()[0]
    place.wait("dead", 1_800)
    assert (save.returncode == 0, "has not shown" not in said) == (is_in_time, is_in_time), said


@pytest.mark.parametrize("product, release", [("rabbitmq", "4.3")], indirect=["release"])
def test_a_move_waits_for_acks_that_may_be_held_back_so_that_no_message_comes_back(place):
    """RabbitMQ discards the acks that it still holds back when their channel is closed (rabbitmq-server issue 10327)."""
    place.declare("dead", "quorum")
    place.declare("work", "classic", dead_letter_exchange="", dead_letter_routing_key="dead")
    place.publish("work", 100)
    place.read("work", 100, then="reject")
    place.wait("dead", 100)
    with HeldBackSettlements(place.broker.ports["amqp"][0], delay=1) as wire:
        said = start(place, "messages", "move", "dead", "--to-origin", "--yes", "--amqp", wire.uri).communicate()[0]
    eventually(lambda: len(place.api("GET", "vhosts", "/connections")) <= 1, "the end of the connection")
    assert (len(place.take("work")), len(place.take("dead"))) == (100, 0), said


@on("4.3")
@pytest.mark.parametrize("number, speed", [(signal.SIGHUP, 500_000), pytest.param(signal.SIGINT, 25_000, marks=pytest.mark.long)])
def test_a_first_signal_waits_for_the_requested_messages_however_slowly_they_arrive(place, number, speed):
    fragile_queue(place, 200, size=20_000)
    with Wire(place.broker.ports["amqp"][0], speed) as wire:
        with start(place, "queues", "purge", "dead", "--keep-copy", "--yes", READ_ON, "--amqp", wire.uri) as purge:
            eventually(lambda: wire.received > 700_000, "the third round")
            purge.send_signal(number)
            said = purge.communicate()[0]
    assert 0 < len(saved(place)) == 200 - len(place.take("dead")) < 200, said


@on("4.3", warren=False)
def test_dead_letters_whose_source_is_gone_are_found_to_be_at_risk_by_a_sample(place):
    place.declare("review", "quorum")
    place.declare("work", "quorum", dead_letter_exchange="", dead_letter_routing_key="review")
    place.publish("work", 600, size=1_000)
    with place.connection.channel() as channel:
        channel.basic_qos(prefetch_count=300)
        for delivery, _, _ in channel.consume("work", inactivity_timeout=0.2):
            if delivery:
                channel.basic_reject(delivery.delivery_tag)
            elif place.ready("review") == 600:
                break
    place.channel.queue_delete("work")
    with Wire(place.broker.ports["amqp"][0], speed=500_000) as wire:
        with start(place, "queues", "purge", "review", "--keep-copy", "--yes", "--amqp", wire.uri) as purge:
            eventually(lambda: wire.received > 200_000, "some messages")
            wire.cut()
            said = purge.communicate()[0]
    eventually(lambda: len(place.api("GET", "vhosts", "/connections")) <= 1, "the end of the connection")
    assert len(saved(place)) + len(place.take("review")) >= 550, said


@on()
def test_without_copies_nothing_is_written_and_reading_on_must_be_accepted(place):
    fragile_queue(place, 120, size=0)
    place.declare("work", "classic")
    stopped = place.messages("move", "dead", "--to", "work", "--no-copy", "--yes")
    assert stopped.returncode == 1 and "--accept lost-messages=dead" in stopped.stdout, stopped
    assert (place.ready("work"), place.ready("dead")) == (1, 119)
    succeeds(place, "move", "dead", "--to", "work", "--no-copy", READ_ON)
    assert place.ready("work") == 120 and not saved(place)


# The target

@on("4.3")
def test_a_limit_that_is_set_during_a_move_stops_it(place):
    for queue in "source", "target":
        place.declare(queue, "classic")
    place.publish("source", 8_000, size=200)
    with Wire(place.broker.ports["amqp"][0], speed=500_000) as wire:
        with start(place, "messages", "move", "source", "--to", "target", "--yes", "--amqp", wire.uri) as move:
            eventually(lambda: wire.received > 100_000, "some messages")
            place.policy("limit", "^target$", {"max-length": 3_000})
            said = move.communicate()[0]
    assert move.returncode == 1 and "target got a limit of 3,000 messages during the move" in said, said
    eventually(lambda: place.ready("source") + place.ready("target") == 8_000, "every message")


@on()
def test_a_target_that_is_declared_again_with_a_limit_stops_a_slow_move(place):
    for queue in "source", "target":
        place.declare(queue, "classic")
    place.publish("source", 30)
    with start(place, "messages", "move", "source", "--to", "target", "--rate", "1", "--yes") as move:
        eventually(lambda: place.ready("target"), "the first message")
        place.channel.queue_delete("target")
        place.declare("target", "classic", max_length=3)
        move.communicate()
    assert move.returncode == 1 and place.ready("source") > 20


@on("4.3")
def test_two_moves_into_one_queue_that_drops_its_head_lose_nothing(place):
    place.declare("target", "classic", max_length=2_000)
    for queue in "a", "b":
        place.declare(queue, "classic")
        place.publish(queue, 1_500)
    moves = [start(place, "messages", "move", queue, "--to", "target", "--yes") for queue in ("a", "b")]
    said = [move.communicate()[0] for move in moves]
    eventually(lambda: sum(map(place.ready, ["a", "b", "target"])) == 3_000, f"every message after {said}", seconds=10)


@on("4.3")
@pytest.mark.parametrize("target", [["--to", "ship"], ["--to-origin"]], ids=" ".join)
def test_a_masstransit_user_moves_skipped_messages_back_through_the_queue_s_own_exchange(place, target):
    for name in "ship", "ship_skipped":
        place.declare(name, "classic")
        place.channel.exchange_declare(name, "fanout", durable=True)
        place.channel.queue_bind(name, name)
    place.publish("", 3, "ship_skipped")
    place.log_in_as_operator()
    place.api("PUT", "permissions", f"/{place.vhost}", dict.fromkeys(["configure", "write", "read"], "^ship"))
    succeeds(place, "move", "ship_skipped", *target)
    assert [method.exchange for method, _, _ in place.take("ship")] == ["ship"] * 3


@on("4.3")
def test_a_move_keeps_to_its_rate_and_holds_at_most_ten_seconds_of_messages(place):
    for queue in "source", "target":
        place.declare(queue, "classic")
    place.publish("source", 1_000)
    with start(place, "messages", "move", "source", "--to", "target", "--rate", "20", "--yes") as move:
        eventually(lambda: place.ready("target"), "the first message")
        began = time.monotonic()
        while (moved := place.ready("target")) < 50:
            assert 1_000 - place.ready("source") - place.ready("target") <= 200
        assert moved <= 20 * (time.monotonic() - began) + 20
        move.terminate()
        move.communicate()
    eventually(lambda: place.ready("source") + place.ready("target") == 1_000, "every message, once")


# What a plan names

@on("4.3")
def test_a_purge_names_the_tasks_that_wait_in_celery_s_delay_queues(place):
    place.declare("celery", "quorum")
    place.bind("celery", "celery_delayed_delivery", "#.celery")
    place.declare("celery_delayed_12", "quorum", message_ttl=4_096_000, dead_letter_exchange="celery_delayed_delivery")
    place.bind("celery_delayed_12", "celery_delayed_12")
    place.publish("1.0.celery", 7, "celery_delayed_12")
    place.wait_for_statistics("celery_delayed_12", 7)
    said = place.warren("queues", "purge", "celery", "--dry-run")
    assert "Not purged: up to 7 messages that may arrive later from celery_delayed_12" in said.stdout + said.stderr, said


@on("4.3")
def test_a_purge_of_dead_letters_does_not_name_the_retries_of_their_source(place):
    place.declare("jobs.dlq", "classic")
    place.declare("jobs", "classic", dead_letter_exchange="", dead_letter_routing_key="jobs.dlq")
    place.declare("jobs.retry", "classic", message_ttl=3_600_000, dead_letter_exchange="", dead_letter_routing_key="jobs")
    place.publish("jobs.retry", 7)
    place.wait_for_statistics("jobs.retry", 7)
    for queue, is_named in ("jobs", True), ("jobs.dlq", False):
        said = place.warren("queues", "purge", queue, "--dry-run")
        assert ("may arrive later from jobs.retry" in said.stdout + said.stderr) == is_named, said


@on("4.3")
def test_a_conversion_names_recent_gets_and_publishes(place):
    place.declare("jobs", "classic")

    def names_both():
        place.publish("jobs", 1)
        place.take("jobs")
        said = place.messages("convert", "jobs", "--dry-run")
        return re.search("recently read with basic.get.*(got|gets) messages", said.stdout + said.stderr) or time.sleep(0.5)

    eventually(names_both, "both clients in the plan")


@on("4.3")
def test_a_ttl_policy_says_that_the_backlog_does_not_expire(place):
    place.declare("jobs", "classic")
    place.publish("jobs", 5)
    place.wait_for_statistics("jobs", 5)
    file = place.folder / "definitions.json"
    file.write_text(json.dumps({"policies": [{"name": "ttl", "pattern": "^jobs$", "definition": {"message-ttl": 100}}]}))
    said = place.warren("definitions", "import", file, "--vhost", place.vhost, "--yes")
    assert "does not apply to the messages that are already in jobs" in said.stderr, said
    time.sleep(0.5)
    assert len(place.take("jobs")) == 5


@on()
def test_a_dry_run_prints_the_plan_and_changes_nothing_even_on_a_locked_broker(place):
    for queue in "source", "target":
        place.declare(queue, "classic")
    place.publish("source", 3)
    definitions, messages, new_file = (place.folder / name for name in ("definitions.json", "messages.jsonl", "new.jsonl"))
    definitions.write_text(json.dumps({"queues": [{"name": "new", "durable": True}]}))
    succeeds(place, "save", "source", messages)
    log = (place.folder / "warren/actions.jsonl").read_text()
    place.configure(locked=True)
    for command in (["definitions", "import", definitions, "--vhost", place.vhost], ["messages", "move", "source", "--to", "target"], ["messages", "move", "source", "--to-origin"],
                    ["messages", "save", "source", new_file, "--take"], ["messages", "restore", messages], ["messages", "convert", "source"],
                    ["queues", "purge", "source"], ["queues", "declare", "new"]):
        done = place.warren(*command, "--dry-run", "--yes")
        assert done.returncode == 0 and done.stdout and "this was a dry run" in done.stderr, done
    assert {queue["name"]: place.ready(queue["name"]) for queue in place.api("GET", "queues")} == {"source": 3, "target": 0}
    assert not new_file.exists() and (place.folder / "warren/actions.jsonl").read_text() == log


@on()
def test_an_import_names_unknown_keys_and_leaves_out_a_policy_that_they_would_widen(place):
    file = place.folder / "definitions.json"
    policy = {"name": "limit", "pattern": "", "apply_to": "streams", "definition": {"max-length": 5}}
    file.write_text(json.dumps({"virtual_hosts": [{"name": "other"}], "policies": [policy]}))
    done = place.warren("definitions", "import", file, "--vhost", place.vhost, "--yes")
    assert done.returncode == 1 and "apply_to in policies, virtual_hosts" in done.stdout, done
    assert place.api("GET", "policies") == []


@pytest.mark.parametrize("command", [["perf", "--duration", "0.2", "--insecure"], ["drill", "run", "confirms", "--insecure"]], ids=lambda words: words[0])
def test_a_load_test_and_a_drill_on_another_machine_obey_the_lock_and_are_logged(warren, binary, tmp_path, command):
    # This address is not loopback by name, but Linux connects it to this machine.
    words = [binary, *command, "--uri", warren.uri().replace("127.0.0.1", "0.0.0.0")]
    environment, log = {"XDG_STATE_HOME": tmp_path}, tmp_path / "warren/actions.jsonl"
    refused = run(*tethered(words, environment))
    assert "add --unlock 0.0.0.0" in refused.stderr and not log.exists(), refused
    done = run(*tethered([*words, "--unlock", "0.0.0.0"], environment))
    records = [json.loads(line) for line in log.read_text().splitlines()]
    assert done.returncode == 0 and len(records) == 2 and "guest:guest" not in log.read_text(), done


@on("4.3")
def test_a_command_asks_again_if_the_queue_has_filled_up_during_its_question(place):
    place.declare("jobs", "quorum")
    place.wait_for_statistics("jobs", 0)
    with Console(place.folder, place.binary, "queues", "purge", "jobs", "--context", place.vhost) as command:
        command.read_until("0 ready will be deleted")
        for _ in range(2):
            place.publish("jobs", 5_500)
        command.answer("[y/N]", "y")
        command.read_until("11,000 ready will be deleted")
        command.answer("Type the queue's name", "y")
        assert command.status() == 1
    assert place.ready("jobs") == 11_000


# The console

@on("4.3")
@in_the_console
def test_marked_queues_that_were_seen_as_empty_are_deleted_only_if_they_still_are(place):
    for queue, kind in ("old.a", "classic"), ("old.monthly", "quorum"):
        place.declare(queue, kind)
        place.wait_for_statistics(queue, 0)
    with place.screen("queues", "old") as screen:
        screen.console.press("*", CTRL_D)
        screen.says("with 0 ready")
        place.publish("old.monthly", 1)
        screen.console.press("y")
        screen.says("Asking again, because messages have arrived in old.monthly")
    assert place.ready("old.monthly") == 1


@on("4.3")
@in_the_console
@pytest.mark.parametrize("keeps_copy", [False, True])
def test_one_undo_brings_marked_queues_back_with_their_bindings(place, keeps_copy):
    for queue in "old.a", "old.b":
        place.declare(queue, "classic")
        place.bind(queue, "shop", queue)
        place.publish(queue, 3)
        place.wait_for_statistics(queue, 3)
    with place.screen("queues", "old") as screen:
        screen.console.press("*", CTRL_D)
        screen.says("with 6 ready")
        if keeps_copy:
            screen.console.press(UP, " ")
            screen.says("will be saved")
        screen.console.press("y")
        screen.console.expect("2 of 2 accepted")
        screen.console.press("u")
        screen.says("Restores 2 queues and 2 bindings")
        screen.console.press("y")
        screen.console.expect("6 of 6 accepted" if keeps_copy else "4 of 4 accepted")
    for queue in "old.a", "old.b":
        place.publish(queue, 1, "shop")
        place.wait(queue, 4 if keeps_copy else 1)


@on("4.3")
@in_the_console
def test_a_deletion_with_a_copy_takes_nothing_from_a_running_worker(place):
    place.declare("jobs", "classic")
    place.publish("jobs", 500)
    with Worker(place.uri, "jobs", seconds=1), place.screen("queues", "jobs") as screen:
        screen.console.press(CTRL_D)
        screen.says("1 consumer is cancelled")
        screen.console.press(UP, " ")
        screen.says("it has a consumer")
        screen.console.press("y")
        assert place.ready("jobs") > 400 and not saved(place)


@on("4.3")
@in_the_console
def test_a_deletion_names_recent_gets_and_publishes(place):
    place.declare("jobs", "classic")
    with place.screen("queues", "jobs") as screen:
        screen.console.press(CTRL_D)

        def names_both():
            place.publish("jobs", 1)
            place.take("jobs")
            return re.search("recently read jobs with basic.get.*recently published to jobs", screen.dialog())

        eventually(names_both, "both clients in the dialog")


@on("4.3")
@in_the_console
def test_a_form_asks_before_it_removes_a_key_that_another_client_has_added(place):
    place.policy("jobs", "^jobs$", {"max-length": 1_000})
    with place.screen("policies", "jobs") as screen:
        screen.console.press("e", "\t\t\t\t", "\x7f5", "")
        place.policy("jobs", "^jobs$", {"max-length": 1_000, "overflow": "reject-publish"})
        screen.console.press("\r")
        screen.says("Another client has changed this policy .* removes overflow=")
    assert "overflow" in place.api("GET", "policies", "/jobs")["definition"]


@on("4.3")
@in_the_console
def test_closing_a_connection_asks_again_if_its_exclusive_queue_has_filled_up(place):
    place.channel.queue_declare("own", exclusive=True)
    place.wait_for_statistics("own", 0)
    with place.screen("connections", "guest") as screen:
        screen.console.press("x")
        screen.says("exclusive queue with 0 messages")
        place.publish("own", 5_000)
        screen.console.press("y")
        screen.says("with 5,000 messages")


@on("4.3")
@in_the_console
def test_deleting_a_vhost_asks_again_if_a_queue_has_filled_up(place):
    place.declare("jobs", "quorum")
    place.wait_for_statistics("jobs", 0)
    with place.screen("vhosts", place.vhost) as screen:
        screen.console.press(CTRL_D)
        screen.says("1 queue with 0 messages")
        screen.console.press(place.vhost, wait=0.1)
        place.publish("jobs", 5_000)
        screen.console.press("\r")
        screen.says("with 5,000 messages")


@on("4.3")
@in_the_console
def test_a_quorum_queue_whose_consumer_has_just_taken_messages_does_not_pass_as_empty(place):
    place.declare("jobs", "quorum")
    place.channel.basic_qos(prefetch_count=1_000)
    place.channel.basic_consume("jobs", lambda *_: None)
    place.wait_for_statistics("jobs", 0)
    with place.screen("queues", "jobs") as screen:
        screen.console.press(CTRL_D)
        screen.says("0 ready and 0 unacked.*1 consumer is cancelled")
        place.publish("jobs", 800)
        screen.console.press("y")
        screen.says("0 ready and 800 unacked")
