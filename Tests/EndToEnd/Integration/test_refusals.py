"""Who is refused, and why: from a real broker's log, from a file that is rotated, and from a command that ends."""

import contextlib
import datetime
import json
import os
import threading

import pika
import pytest

from brokers import eventually, run
from terminal import Console, Screen
from watcher import Watcher

# What each user does on its channel, and what Warren must say of it.
REFUSED = {
    "old-password": (None, "wrong password or unknown user"),
    "no-vhost": (None, "has no access to vhost /"),
    "no-read": (lambda channel: channel.basic_get("orders"), "permission for queue orders"),
    "no-exchange": (lambda channel: channel.basic_publish("gone", "", b""), "uses exchange gone, which does not exist"),
    "other-ttl": (
        lambda channel: channel.queue_declare("orders", durable=True, arguments={"x-message-ttl": 5}),
        "declares queue orders with x-message-ttl 5, but it has none",
    ),
    "reserved": (lambda channel: channel.queue_declare("amq.mine", durable=True), "contains reserved prefix"),
}


@contextlib.contextmanager
def repeating(work):
    stop = threading.Event()

    def repeat():
        while not stop.wait(0.5):
            work()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def attempt(broker, user, step=None):
    """Returns whether the broker let the user do it."""
    login = pika.PlainCredentials(user, "secret")
    name = {"connection_name": f"{user} worker"}
    where = pika.ConnectionParameters("127.0.0.1", broker.ports["amqp"][0], "/", login, client_properties=name, stack_timeout=60)
    with contextlib.suppress(pika.exceptions.AMQPError), pika.BlockingConnection(where) as connection:
        channel = connection.channel()
        if step:
            step(channel)
        channel.basic_qos()
        return True
    return False


def add_users(broker, users):
    assert broker.api("PUT", "queues/%2F/orders", {"durable": True})[0] < 300
    for user in users:
        password = "newer" if user == "old-password" else "secret"
        assert broker.api("PUT", f"users/{user}", {"password": password, "tags": ""})[0] < 300
        rights = {"configure": ".*", "write": ".*", "read": "^$" if user == "no-read" else ".*"}
        assert user == "no-vhost" or broker.api("PUT", f"permissions/%2F/{user}", rights)[0] < 300


def check(binary, *words):
    return json.loads(run(binary, "check", *words, "--for", "2", "--format", "json", "--no-history").stdout)


def refusals(document):
    """The alarms about refused clients, by their users."""
    problems = [each for line in document["problems"] for each in [line, *line["effects"]]]
    alarms = [each for each in problems if each["kind"] == "client-refused" and each["severity"] != "info"]
    return {each["objects"][0]["name"]: each["summary"] for each in alarms}


def assert_names_the_refused(binary, broker, *options):
    add_users(broker, [*REFUSED, "once", "tester"])
    assert not attempt(broker, "once", REFUSED["no-exchange"][0])

    def work():
        for user, (step, _) in REFUSED.items():
            attempt(broker, user, step)
        attempt(broker, "tester", lambda channel: channel.queue_declare("optional", passive=True))

    def all_found():
        found = refusals(check(binary, broker.url(), *options))
        print(found)
        return found if found.keys() >= REFUSED.keys() else None

    with repeating(work):
        found = eventually(all_found, "all refused users")
    assert found.keys() == REFUSED.keys()
    for user, (_, words) in REFUSED.items():
        assert words in found[user] and f"as {user} worker" in found[user]


@pytest.mark.parametrize(("release", "formatter"), [("3.10", "plaintext"), ("4.3", "json")], indirect=["release"])
def test_rabbitmqs_log_names_each_refused_client_and_no_other(binary, new_rabbitmq, release, formatter, tmp_path):
    log = tmp_path / "rabbit.log"
    broker = new_rabbitmq(release, f"--config=log.file = {log}", f"--config=log.file.formatter = {formatter}").start()
    assert_names_the_refused(binary, broker, "--broker-log", log)


def test_warrens_broker_needs_no_set_up(binary, new_warren):
    assert_names_the_refused(binary, new_warren("--ephemeral").start())


def write_refusal(log, user, minutes_ago=0):
    stamp = datetime.datetime.now(datetime.UTC) - datetime.timedelta(minutes=minutes_ago)
    prefix = f"{stamp.isoformat(' ', 'microseconds')} [error] <0.9.0>"
    with open(log, "a") as file:
        file.write(f"{prefix} Error on AMQP connection <0.9.0> (10.0.0.5:1 -> 10.0.0.1:5672, state: starting):\n")
        file.write(f"{prefix} PLAIN login refused: user '{user}' - invalid credentials\n")


def test_a_watcher_follows_a_log_through_its_rotation_and_ignores_its_old_lines(binary, warren, tmp_path):
    log = tmp_path / "-rabbit log"
    for _ in range(5):
        write_refusal(log, "long-ago", minutes_ago=5)
    with Watcher(binary, tmp_path, warren.url(), "--broker-log", log) as watcher:
        with repeating(lambda: write_refusal(log, "before")):
            watcher.says("user before: wrong password")
        log.rename(tmp_path / "rotated")
        with repeating(lambda: write_refusal(log, "after\x1b[2J")):
            watcher.says("user after␛.2J: wrong password")
        assert "long-ago" not in watcher.output.read_text()


def write_context(folder, monkeypatch, **fields):
    (folder / "warren").mkdir(exist_ok=True)
    (folder / "warren/config.yaml").write_text(json.dumps({"contexts": {"shop": fields}}))
    monkeypatch.setenv("XDG_CONFIG_HOME", str(folder))


def test_a_command_that_ends_leaves_refusals_unchecked_and_hides_nothing_of_another_node(binary, warren, tmp_path, monkeypatch):
    log = tmp_path / "log"
    log.touch()
    commands = [["tail", "-n", "+1", "-f", str(log)], ["sh", "-c", "echo no such pod; exit 3"]]
    write_context(tmp_path, monkeypatch, url=warren.url(), log_command=commands)
    with repeating(lambda: write_refusal(log, "billing")):
        document = eventually(lambda: (found := check(binary, "--context", "shop")) and refusals(found) and found, "billing")
    why = "the command that reads the log ended with status 3 (no such pod)"
    assert {"what": "refused clients", "why": why} in document["not_checked"]


def test_a_command_that_ends_is_started_again(binary, warren, tmp_path, monkeypatch):
    starts = tmp_path / "starts"
    write_context(tmp_path, monkeypatch, url=warren.url(), log_command=f"echo start >>{starts}")
    with Console(tmp_path, binary, "--context", "shop") as console:
        eventually(lambda: console.press("") is not None and starts.exists() and len(starts.read_text().split()) > 1, "a restart")


@pytest.mark.parametrize(("name", "words"), [("missing", "No such file"), (".", "not a file")])
def test_a_log_that_cannot_be_read_is_a_usage_error(binary, tmp_path, name, words):
    done = run(binary, "check", "127.0.0.1:1", "--broker-log", os.path.join(tmp_path, name))
    assert done.returncode == 2 and words in done.stderr, done


def test_the_form_proposes_the_missing_permission_and_no_more(binary, new_warren, other_clients, tmp_path):
    broker = new_warren("--ephemeral").start()
    add_users(broker, ["no-read"])
    with repeating(lambda: attempt(broker, "no-read", REFUSED["no-read"][0])), Console(tmp_path, binary, broker.url()) as console:
        console.expect("A client is refused", "no permission")
        console.press("@")
        Screen(console).says("orders")
        console.press("\r")
        eventually(lambda: console.press("") is not None and attempt(broker, "no-read", REFUSED["no-read"][0]), "the permission")
    assert broker.api("GET", "permissions/%2F/no-read")[1]["read"] == "^orders$"


def test_one_key_opens_the_permission_that_lets_a_client_in(binary, new_warren, other_clients, tmp_path):
    broker = new_warren("--ephemeral").start()
    add_users(broker, ["no-vhost"])
    with repeating(lambda: attempt(broker, "no-vhost")), Console(tmp_path, "env", "LINES=40", "COLUMNS=120", binary, broker.url()) as console:
        console.expect("A client is refused", "no vhost access")
        console.press("\r")
        console.expect("access to vhost '/' refused for user 'no-vhost'")
        console.press("@")
        Screen(console).says("configure")
        console.press("\r")
        eventually(lambda: console.press("") is not None and attempt(broker, "no-vhost"), "the permission")
