"""The browser of messages, `warren messages` and the copy of a purge, on real brokers and seen by another client.

With `--rounds 10` there are 10,000 dead letters, and each command is killed ten times.
"""
import datetime
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import time

import pika
import pytest

from brokers import HERE, eventually, output, run, tethered
from place import Place
from terminal import Console

WINDOW = 1000
ANNOUNCEMENT = "up to 1,000 messages may be duplicated"
TYPES = ["classic", "quorum"]


def on_every_broker(test):
    return pytest.mark.parametrize("product, release", [("warren", "3.10"), ("rabbitmq", "3.10"), ("rabbitmq", "4.3")],
                                   ids=["warren", "3.10", "4.3"], indirect=["release"])(test)


def browse(console, held):
    console.press("m")
    console.expect("Browse the messages")
    console.press(str(held), "\r")
    console.expect(f"holds {held:,} ", "send back")


@on_every_broker
def test_only_an_impersonator_moves_a_message_with_the_user_id_of_another(place, release):
    def move_as(tags):
        place.broker.api("PUT", f"users/{place.vhost}", {"password": "secret", "tags": tags})
        place.broker.api("PUT", f"permissions/{place.vhost}/{place.vhost}", dict.fromkeys(["configure", "write", "read"], ".*"))
        return place.messages("move", "old", "--to", "new", "--yes")

    place.environment |= {"WARREN_USER": place.vhost, "WARREN_PASSWORD": "secret"}
    for queue in "old", "new":
        place.declare(queue, "classic")
    place.channel.basic_publish("", "old", b"signed", pika.BasicProperties(user_id="guest"))
    place.wait("old", 1)
    try:
        refused = move_as("administrator")
        assert refused.returncode == 1 and "needs the impersonator tag" in refused.stdout + refused.stderr, refused
        place.wait("old", 1)
        assert (moved := move_as("administrator,impersonator")).returncode == 0, moved
    finally:
        place.broker.api("DELETE", f"users/{place.vhost}")
    assert place.read("new", 1, then="ack")[b"signed"]["user_id"] == "guest"


@on_every_broker
@pytest.mark.parametrize("kind", TYPES)
def test_dead_letters_of_three_causes_are_sent_back_dropped_and_saved_by_keys(place, release, kind, pytestconfig):
    total = 10_000 if pytestconfig.option.rounds else 1_000
    counts = {"orders": total // 2, "mail": total * 3 // 10, "audit": total // 5}
    to_letters = {"dead_letter_exchange": "", "dead_letter_routing_key": "letters"}
    place.declare("letters", kind)
    place.declare("orders", kind, **to_letters)
    place.declare("mail", "classic", message_ttl=0, **to_letters)
    place.declare("audit", "classic", max_length=0, **to_letters)
    for queue, count in counts.items():
        for number in range(count):
            headers = {"number": number, "path": [15, {"a": None}], **({"error": "card declined"} if queue == "orders" else {})}
            place.channel.basic_publish("", queue, json.dumps({queue: number}), pika.BasicProperties(
                content_type="application/json", headers=headers, delivery_mode=2, message_id=str(number)))
    place.read("orders", counts["orders"], then="reject")
    before = place.read("letters", total, then="requeue")
    place.wait("letters", total)
    of = lambda queue: {body: properties for body, properties in before.items() if queue.encode() in body}
    file = place.folder / "audit.jsonl"

    with place.console("letters") as console:
        browse(console, total)
        console.expect(f"{counts['orders']:,} rejected from orders: card declined", f"{counts['mail']:,} expired from mail")
        console.press("\t", "g", "M", "", "\r")
        console.expect(f"{counts['orders']:,} messages moved")
        console.press("g", "\x04")
        console.expect(f"{counts['mail']:,} messages: expired from mail")
        console.press("y")
        console.expect(f"{counts['mail']:,} messages dropped")
        console.press("E", str(file), "\r")
        console.expect(f"{counts['audit']:,} messages saved")
        console.press("q")
        assert console.status() == 0

    sent_back = place.read("orders", counts["orders"], then="ack")
    for properties in sent_back.values():
        properties["headers"].update(properties["headers"].pop("x-previous-deaths"))
    assert sent_back == of("orders")
    assert place.read("letters", counts["audit"], then="ack") == of("audit")
    assert set(output("jq", "-r", '.headers | from_entries | .["x-first-death-reason"]', file).split()) == {"maxlen"}
    assert place.messages("restore", file, "--yes").returncode == 0
    assert place.read("letters", counts["audit"], then="ack") == of("audit")


@on_every_broker
def test_without_a_copy_any_number_of_looks_leaves_a_message_in_a_queue_with_a_delivery_limit_of_one(place, release):
    place.configure(copies=False)
    place.declare("fragile", "quorum", delivery_limit=1)
    place.channel.basic_publish("", "fragile", b"one", pika.BasicProperties(delivery_mode=2))
    for look in range(4):
        place.wait("fragile", 1)
        assert place.messages("save", "fragile", place.folder / f"file {look}", "--yes").returncode == 0
    place.wait("fragile", 1)
    assert [body for _, _, body in place.take("fragile")] == [b"one"]



def test_a_script_sends_the_errors_of_frameworks_back_after_a_question_that_lists_the_destinations(new_place, warren):
    place = new_place(warren)
    for queue in "error", "Sales", "Billing":
        place.declare(queue, "classic")
    place.channel.queue_bind("Billing", "amq.topic", "invoice.*")
    for headers in [{"NServiceBus.FailedQ": "Sales"}, {"rbs2-source-queue": "Sales"}, {"NServiceBus.FailedQ": "Gone"},
                    {"MT-Fault-InputAddress": f"rabbitmq://mq/{place.vhost}/Sales"},
                    {"x-original-exchange": "amq.topic", "x-original-routingKey": "invoice.due"}]:
        place.channel.basic_publish("", "error", "", pika.BasicProperties(headers=headers))
    place.wait("error", 5)
    for answer, left in ("n", 5), ("y", 1):
        with Console(place.folder, *place.command("move", "error", "--to-origin")) as console:
            for line in "3 to Sales", "1 to Billing", "1 stays":
                console.read_until(line)
            console.answer("Continue?", answer)
            assert console.status() == 1
        place.wait("error", left)
    assert place.ready("Sales") == 3 and place.channel.basic_get("Billing")[0].routing_key == "invoice.due"


def test_a_queue_with_unacknowledged_messages_is_not_empty(new_place, warren):
    place = new_place(warren)
    place.declare("jobs", "classic")
    place.channel.basic_publish("", "jobs", "held")
    eventually(lambda: place.channel.basic_get("jobs")[0], "the message")
    with place.console("jobs") as console:
        console.press("\x04")
        console.expect("only if it is empty")
        console.press("\t", "\t", " ")
        console.expect("[x]")
        console.press("y")
        console.expect("1 unacknowledged")
    assert place.broker.api("GET", f"queues/{place.vhost}/jobs")[0] == 200


def test_a_move_whose_broker_is_killed_announces_every_duplicate(new_warren, binary, tmp_path):
    """The broker forgets the acknowledgements that had not reached its disk, however long ago they were sent."""
    broker, count = new_warren().start(), 6_000
    place = Place(broker, binary, tmp_path)
    place.declare("source", "quorum")
    place.declare("target", "classic")
    place.values("--fill", "source", count)
    with subprocess.Popen(place.command("move", "source", "--to", "target", "--yes"), stdout=subprocess.PIPE, text=True) as move:
        eventually(lambda: place.ready("target") >= 2 * WINDOW, "progress")
        broker.kill()
        said = re.search(r"up to ([\d,]+) may be duplicated", move.communicate()[0])
    channel = pika.BlockingConnection(pika.URLParameters(broker.start().uri(place.vhost))).channel()
    found = sum(channel.queue_declare(queue, passive=True).method.message_count for queue in ("source", "target"))
    assert 0 <= found - count <= (int(said[1].replace(",", "")) if said else 0)


def test_a_read_only_console_removes_no_copy(new_place, warren):
    place = new_place(warren)
    place.declare("orders", "classic")
    place.channel.basic_publish("", "orders", "the only one")
    place.wait("orders", 1)
    copy = place.folder / f"warren/copies/{place.vhost}/orders.jsonl"
    copy.parent.mkdir(parents=True)
    assert place.messages("save", "orders", copy, "--take", "--yes").returncode == 0
    with Console(place.folder, place.binary, "--context", place.vhost, "--read-only") as console:
        console.expect("orders")
        console.press("2", "U")
        console.expect("Copies", "orders")
        assert "Remove copy?" not in console.press("\r", "j", "\r", "y")
    assert copy.exists()


def test_a_message_is_edited_in_the_users_editor_and_keeps_its_headers(new_place, warren):
    place = new_place(warren)
    place.declare("orders", "classic")
    for body in "first", '{\n  "total": 7\n}':
        place.channel.basic_publish("", "orders", body, pika.BasicProperties(headers={"tenant": 3}))
    with place.console("orders", VISUAL="sed -i s/7/8/") as console:
        browse(console, 2)
        console.press("j", "e")
        console.expect("Publish the edited message")
        console.press("\r")
        console.expect("the original is removed")
        console.press("q")
        assert console.status() == 0
    found = place.read("orders", 2, then="ack")
    assert list(found) == [b"first", b'{\n  "total": 8\n}'] and all(each["headers"] == {"tenant": 3} for each in found.values())


def test_ctrl_c_ends_the_editor_and_not_the_console(new_place, warren):
    place = new_place(warren)
    place.declare("orders", "classic")
    place.channel.basic_publish("", "orders", "first")
    with place.console("orders", VISUAL="sh -c 'echo editing; exec sleep 600'") as console:
        browse(console, 1)
        console.press("e")
        console.read_until("editing")
        # As a terminal does for ctrl-c.
        os.killpg(console.process.pid, signal.SIGINT)
        console.expect("nothing was sent")
        console.press("q")
        assert console.status() == 0


def test_a_broker_without_a_data_folder_dates_dead_letters_and_connections_by_the_wall_clock(new_warren):
    broker = new_warren("--ephemeral").start()
    with pika.BlockingConnection(pika.URLParameters(broker.uri())) as connection:
        channel = connection.channel()
        channel.queue_declare("dead")
        channel.queue_declare("full", arguments={"x-max-length": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
        channel.basic_publish("", "full", "too many")
        died = next(channel.consume("dead"))[1].headers["x-death"][0]["time"]
        connected = broker.api("GET", "connections")[1][0]["connected_at"] / 1000
    assert abs(died.replace(tzinfo=datetime.timezone.utc).timestamp() - time.time()) < 600
    assert abs(connected - time.time()) < 600


def test_without_amqp_a_queue_is_viewed_through_management(new_place, warren):
    place = new_place(warren)
    place.declare("orders", "classic")
    place.channel.basic_publish("", "orders", "the body")
    with Console(place.folder, place.binary, "--context", place.vhost, "--amqp", "amqp://127.0.0.1:1") as console:
        console.press("2")
        console.expect("orders")
        console.press("m", "", "\r")
        console.expect("view only", "headers may differ", "the body")
    assert place.ready("orders") == 1


def settled(figure):
    """A figure, once it has not changed for a second."""
    last = None
    while (now := figure()) != last:
        last = now
        time.sleep(1)
    return now


def kill_when(command, has_progressed):
    """Returns the error output of a command that is killed in the middle of its work."""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        eventually(lambda: has_progressed() or process.poll() is not None, "progress")
        process.kill()
        errors = process.stderr.read()
    assert process.returncode == -9, errors
    return errors


@on_every_broker
@pytest.mark.parametrize("kind", TYPES)
def test_save_restore_move_and_purge_are_killed_and_lose_nothing(place, new_place, warren, release, kind, seed, pytestconfig):
    kills, rng, other = pytestconfig.option.rounds or 1, random.Random(seed), new_place(warren)
    count, file, copies = 5_000 + 2_500 * kills, place.folder / "saved.jsonl", place.folder / "warren/copies"
    size = lambda *files: sum(each.stat().st_size for each in files if each.exists())
    for queue in "first", "second":
        place.declare(queue, kind)
    other.declare("third", kind)
    other.values("--fill", "third", count)
    announced = 0

    def with_kills(owner, words, progress, step):
        nonlocal announced
        for _ in range(kills):
            # RabbitMQ still stores messages of the last command, and these must not count as progress of the next.
            goal = settled(progress) + rng.randrange(1, step)
            announced += kill_when(owner.command(*words, "--yes"), lambda: progress() >= goal).count(ANNOUNCEMENT)
        done = owner.messages(*words, "--yes")
        assert done.returncode == 0, done
        announced += done.stderr.count(ANNOUNCEMENT)

    with_kills(other, ["move", "third", "--to", f"{place.vhost}:first"], lambda: place.ready("first"), 300)
    with_kills(place, ["save", "first", file, "--take"], lambda: size(file), 300_000)
    assert file.stat().st_mode & 0o777 == 0o600 and other.ready("third") == place.ready("first") == 0
    with_kills(place, ["restore", file, "second"], lambda: place.ready("second"), 300)
    for is_last in [False] * kills + [True]:
        with place.console("second") as console:
            goal = size(*copies.glob("*/*")) + rng.randrange(1, 300_000)
            console.press("p")
            console.expect("keep a copy")
            console.press("\x1bOA", " ")
            console.expect("Each is removed")
            # A y that arrives together with the next key would count as pasted.
            console.press("\x1bOA", "\r", wait=0)
            if is_last:
                console.expect("u brings them back")
                assert place.ready("second") == 0
                console.press("u")
                console.expect("back?")
                console.press("", "y")
                console.expect("messages restored")
            else:
                eventually(lambda: console.press("", wait=0.01) is not None and size(*copies.glob("*/*")) >= goal, "a copy")
        announced += b"was interrupted" in console.written and b"duplicated" in console.written
    for copy in sorted(copies.glob("*/*"))[:-1]:
        done = place.messages("restore", copy, "--yes")
        assert done.returncode == 0 or "is truncated" in done.stdout, done

    found = json.loads(place.values("--check", "second", count))
    print(f"{count} messages, {4 * kills} kills, {announced} announced: {found}")
    assert (found["missing"], found["changed"], announced) == (0, 0, 4 * kills) and found["twice"] <= announced * WINDOW


def test_a_full_disk_and_a_damaged_line_lose_nothing_and_say_where_to_go_on(new_place, warren):
    place = new_place(warren)
    file = place.folder / "saved.jsonl"
    place.declare("orders", "quorum")
    place.values("--fill", "orders", 3_000)
    full = place.messages("save", "orders", file, "--take", "--yes", before=["prlimit", "--fsize=2000000"])
    assert full.returncode == 74 and f"cannot write {file}: File too large" in full.stdout
    place.wait("orders", 3_000 - len(file.read_text().splitlines()))
    assert place.messages("save", "orders", file, "--take", "--yes").returncode == 0
    lines = file.read_text().splitlines(keepends=True)
    file.write_text("".join(lines[:1_500] + ["not JSON\n"] + lines[1_500:]))
    damaged = place.messages("restore", file, "--yes")
    assert damaged.returncode == 1 and f"line 1501 of {file} is not a saved message" in damaged.stdout
    assert "--from-line 1502" in damaged.stdout
    assert place.messages("restore", file, "--from-line", 1_502, "--yes").returncode == 0
    assert json.loads(place.values("--check", "orders", 3_000)) == {"missing": 0, "twice": 0, "changed": 0, "first": None}


@on_every_broker
@pytest.mark.parametrize("kind", TYPES)
def test_a_queue_is_deleted_with_a_copy_only_once_it_is_empty_and_u_brings_it_back(place, product, release, kind):
    place.declare("orders", kind)
    place.channel.queue_bind("orders", "amq.topic", "order.#")
    for body in "held", "a", "b":
        place.channel.basic_publish("", "orders", body, pika.BasicProperties(delivery_mode=2))
    place.wait("orders", 3)
    # RabbitMQ counts a client that holds a message of a quorum queue as a consumer, and then no message is taken at all.
    refuses_at_once = kind == "quorum" and product == "rabbitmq"
    tag = None if refuses_at_once else place.channel.basic_get("orders")[0].delivery_tag

    def delete(console, result):
        console.press("\x04")
        console.expect("keep a copy")
        console.press("\x1bOA", " ")
        console.expect("Each is removed")
        console.press("y")
        console.expect(*result)

    with place.console("orders") as console:
        if not refuses_at_once:
            delete(console, ["2 messages saved and removed", "not deleted"])
            place.channel.basic_nack(tag)
            place.wait("orders", 1)
        delete(console, ["3 messages saved" if refuses_at_once else "1 message saved and removed", "the queue was deleted"])
        assert place.broker.api("GET", f"queues/{place.vhost}/orders")[0] == 404
        for restored in ["3 messages restored"] if refuses_at_once else ["1 message restored", "2 messages restored"]:
            console.press("u", "y")
            console.expect(restored)
        console.press("2", "U")
        console.expect("Copies")
        console.press("\r", "j", "\r")
        console.expect("Remove copy?", "restored.")
        console.press("y")
        eventually(lambda: len(list(place.folder.glob("warren/copies/*/*"))) == (not refuses_at_once), "the removal")
    place.channel.basic_publish("amq.topic", "order.new", "new")
    assert list(place.read("orders", 4, then="ack")) == [b"held", b"a", b"b", b"new"]


@pytest.mark.parametrize("release", ["4.3"], indirect=True)
def test_the_guide_leads_from_a_warren_to_a_rabbitmq_cluster(new_warren, new_rabbitmq, release, binary, tmp_path):
    """Runs the commands of "Move to RabbitMQ" in docs/upgrade.md. They must ignore the default vhost of the old broker's context."""
    old, new = new_warren().start(), new_rabbitmq(release, "--nodes", "3").start()
    (tmp_path / "warren").mkdir()
    (tmp_path / "warren/config.yaml").write_text(f"contexts:\n  old: {{url: '{old.url()}', vhost: /}}\n  new: {{url: '{new.url()}'}}\n")
    assert old.api("PUT", "users/shop", {"password": "s3cret", "tags": ""})[0] < 300
    assert old.api("PUT", "vhosts/eu", {})[0] < 300
    queues = [("/", "orders", "quorum"), ("/", "mail out", "classic"), ("eu", "orders", "quorum")]
    address = lambda broker, vhost: broker.uri(vhost.replace("/", "%2F")).replace("guest:guest", "shop:s3cret")
    values = lambda *words: output(sys.executable, HERE.parents[1] / "Support/TestSupport/scripts/values.py", "--count", 500, "--uri", *words)
    for vhost, queue, kind in queues:
        for user in "guest", "shop":
            assert old.api("PUT", f"permissions/{vhost.replace('/', '%2F')}/{user}", dict.fromkeys(["configure", "write", "read"], ".*"))[0] < 300
        values(address(old, vhost), "--declare", f"{queue}={kind}", "--fill", queue)
    old.channel().queue_bind("orders", "amq.topic", "order.#")

    guide = (HERE.parents[2] / "docs/upgrade.md").read_text()
    section = guide.partition("\n## Move to RabbitMQ\n")[2].partition("\n## ")[0]
    scripts = [part.partition("```")[0] for part in section.split("```sh\n")[1:]]
    environment = {"XDG_CONFIG_HOME": tmp_path, "XDG_STATE_HOME": tmp_path, "PATH": f"{pathlib.Path(binary).parent}:{os.environ['PATH']}"}
    assert len(scripts) == 3
    for script in scripts:
        output(*tethered(["bash", "-euo", "pipefail", "-c", script], environment), seconds=300, cwd=tmp_path)

    for vhost, queue, _ in queues:
        assert json.loads(values(address(new, vhost), "--check", queue)) == {"missing": 0, "twice": 0, "changed": 0, "first": None}
    client = pika.BlockingConnection(pika.URLParameters(address(new, "/"))).channel()
    client.confirm_delivery()
    client.basic_publish("amq.topic", "order.new", b"after", mandatory=True)
    with Console(tmp_path, binary, "--context", "old") as console:
        console.expect("Warren", "mail out")
        console.press(":context new\r")
        console.expect("RabbitMQ 4.3", "nodes 3/3", "mail out")


def test_warren_refuses_an_unknown_exchange_type_with_503_which_federation_depends_on(warren):
    """An exchange link of RabbitMQ 4.3.6 tries the type x-federation-upstream, and goes on without it only after 503."""
    with pytest.raises(pika.exceptions.ConnectionClosedByBroker) as refusal:
        warren.channel().exchange_declare("upstream", "x-federation-upstream")
    assert refusal.value.reply_code == 503
