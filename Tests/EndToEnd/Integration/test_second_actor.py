"""A change does what its verb says and nothing else, even if something interferes at a random moment after the plan.

Each case fills a queue and starts a random change over a slow link. It accepts no risk: `--yes` or `y` is its only answer. Then
a second actor publishes, subscribes or sets a policy; the link is cut or a signal is sent; or the queue's leader or followers
pause. At the end, pika counts: each message that the verb did not name must be in a queue, in a file or with a consumer. Only a
cut link may lose the first message at risk. That and any duplicate must be in the result, with a status other than 0.

A failure names its case; `--seed CASE --rounds 1` replays it.
"""
import collections
import concurrent.futures
import contextlib
import json
import random
import re
import signal
import threading
import time

import pika
import pytest

from brokers import eventually
from link import Wire
from live import LiveClient
from place import Place
from terminal import Console

MAX_PAUSE_SECONDS = 12
SILENCE_OF_LOST_NODE_SECONDS = 3
# A count that has grown by no more than this does not change the question.
TOLERATED_GROWTH = 1.25
BODY_BYTES, TRANSFER_SECONDS, HANDSHAKE_BYTES = 300, 2, 1_500
CTRL_D, UP, ESC = "\x04", "\x1bOA", "\x1b"

COMMANDS = {
    "purge": ["queues", "purge", "source"],
    "purge with a copy": ["queues", "purge", "source", "--keep-copy"],
    "move": ["messages", "move", "source", "--to", "target"],
    "move at a rate": ["messages", "move", "source", "--to", "target", "--rate", "1000"],
    "move some": ["messages", "move", "source", "--to", "target", "--only", "7"],
    "send back": ["messages", "move", "source", "--to-origin"],
    "save": ["messages", "save", "source", "{folder}/saved.jsonl"],
    "take": ["messages", "save", "source", "{folder}/saved.jsonl", "--take"],
    "convert": ["messages", "convert", "source"],
}
# In the console, `source` is marked together with an empty queue.
KEYS = {"purge marked": "p", "purge marked with a copy": "p", "delete marked": CTRL_D, "delete marked with a copy": CTRL_D}
DESTRUCTIVE = {"purge", "purge marked", "delete marked"}
PUBLISHING = {"move", "move at a rate", "move some", "send back"}
PAUSES = ["pause the leader", "pause the followers"]
# These queues drop each message that is requeued. Warren can lift the limit of a policy, but not that of an argument.
FRAGILE = ["fragile by policy", "fragile by argument"]
# With these words a result says that the order has changed.
REORDERED = "order may have changed|to the end of the queue"


def number(pattern, text):
    """The sum of the numbers that the pattern's group matches."""
    return sum(int(digits.replace(",", "")) for digits in re.findall(pattern, " ".join(text.split())))


class Subscriber(LiveClient):
    """Records each message as it arrives, and acknowledges it a little later."""

    def __init__(self, uri, queue):
        super().__init__(uri, "subscriber")
        self.queue, self.received = queue, []

    def work(self, channel):
        channel.basic_qos(prefetch_count=1)
        for delivery, _, body in channel.consume(self.queue, inactivity_timeout=0.1):
            if delivery:
                self.received.append(body)
            # With its prefetch used up, or after a silence, nothing is on its way.
            if self.stopped.is_set():
                return
            if delivery:
                channel.connection.sleep(0.02)
                channel.basic_ack(delivery.delivery_tag)


class Case:
    def __init__(self, seed, nodes):
        draw = self.draw = random.Random(seed)
        self.seed = seed
        self.action = draw.choice([*COMMANDS, *sorted(PUBLISHING), *KEYS])
        self.kind = "classic" if self.action == "convert" else draw.choice(["classic", "quorum", "quorum", *FRAGILE])
        self.leader = draw.randrange(nodes)
        self.count = draw.choice([0, 0, 30, 400] if self.action in DESTRUCTIVE else [30, 400, 3_000])
        self.asks = self.action in KEYS or draw.random() < 0.3
        actors = ["publish", "subscribe", "signal"] + ["cut", "cut", "signal"] * (self.action not in DESTRUCTIVE)
        actors += PAUSES * 2 * (nodes > 1)
        self.actor = draw.choice(actors + ["limit", "limit", "ttl"] * (self.action in PUBLISHING))
        self.is_at_question = self.asks and self.actor not in ("cut", "signal") and draw.random() < 0.6
        self.share = draw.random()
        self.agrees_again = draw.random() < 0.5
        # The last question that was confirmed, and what Warren said after it.
        self.question, self.result = "", ""
        # The exit status of a command; None for the console.
        self.status = None
        self.sent, self.sent_late, self.consumers = set(), set(), []

    def __str__(self):
        moment = "at the question" if self.is_at_question else f"after {self.share:.0%}"
        return f"--seed {self.seed}: {self.action} of {self.count} in a {self.kind} queue on node {self.leader + 1}, {'asking' if self.asks else '--yes'}; {self.actor} {moment}"

    def prepare(self, place):
        place.declare("other", "classic")
        if self.kind == "fragile by policy":
            place.policy("fragile", "^source$", {"delivery-limit": 0})
        arguments = {"x-queue-type": "classic" if self.kind == "classic" else "quorum"}
        if self.kind == "fragile by argument":
            arguments["x-delivery-limit"] = 0
        # A queue lives on the node through which it is declared.
        with pika.BlockingConnection(pika.URLParameters(place.broker.uri(place.vhost, self.leader))) as connection:
            connection.channel().queue_declare("source", durable=True, arguments=arguments)
        dead_letters = {"dead_letter_exchange": "", "dead_letter_routing_key": "source"} if self.action == "send back" else {}
        place.declare("target", "classic", **dead_letters)
        first_queue = "target" if self.action == "send back" else "source"
        place.publish(first_queue, self.count, size=BODY_BYTES)
        self.sent = {f"{first_queue} {index}" for index in range(self.count)}
        if first_queue == "target":
            place.read("target", self.count, then="reject")
        place.wait("source", self.count)
        place.wait_for_statistics("source", self.count)

    def act(self, place, process, wire, stack):
        if self.actor == "publish":
            self.publish(place)
        elif self.actor == "subscribe":
            self.consumers.append(stack.enter_context(Subscriber(place.uri, "source")))
            if self.is_at_question:
                eventually(lambda: place.channel.queue_declare("source", passive=True).method.consumer_count, "the consumer")
        elif self.actor == "limit":
            # The limit itself drops nothing that the target has by now.
            place.policy("limit", "^target$", {"max-length": place.ready("target") + self.draw.randrange(1, max(2, self.count // 2))})
        elif self.actor == "ttl":
            place.policy("ttl", "^target$", {"message-ttl": 1_000})
        elif self.actor == "cut":
            wire.cut()
        elif self.actor in PAUSES:
            self.pause(place.broker, stack)
        else:
            process.send_signal(self.draw.choice([signal.SIGINT, signal.SIGTERM, signal.SIGHUP]))

    def pause(self, broker, stack):
        followers = [node for node in range(len(broker.ports["amqp"])) if node != self.leader]
        nodes = [self.leader] if self.actor == "pause the leader" else followers
        broker.pause(nodes)
        # A node needs a moment to find the others again.
        stack.callback(time.sleep, 2)
        resumption = threading.Timer(self.draw.choice([0.4, 3, self.draw.uniform(0, MAX_PAUSE_SECONDS), MAX_PAUSE_SECONDS]), broker.resume, [nodes])
        resumption.start()
        stack.callback(resumption.join)

    def publish(self, place):
        confirmed = self.sent if self.is_at_question else self.sent_late
        with place.connection.channel() as channel, contextlib.suppress(pika.exceptions.UnroutableError, pika.exceptions.NackError):
            channel.confirm_delivery()
            for index in range(self.draw.choice([1, 5, 200])):
                channel.basic_publish("", "source", f"new {index}", pika.BasicProperties(delivery_mode=2), mandatory=True)
                confirmed.add(f"new {index}")

    def act_meanwhile(self, place, process, wire, stack, is_over):
        """Acts once the chosen share of the bytes has arrived, unless the change is over before."""
        moved_bytes = HANDSHAKE_BYTES if self.action in DESTRUCTIVE else self.count * BODY_BYTES
        due = wire.received + self.share * moved_bytes
        while wire.received < due and not is_over():
            time.sleep(0.002)
        self.act(place, process, wire, stack)

    def confirm(self, question):
        """Whether to agree. A second question is declined in half of the cases."""
        if "Asking again" in question and not self.agrees_again:
            return False
        self.question = question
        return True

    def run_command(self, place, wire, stack):
        words = [word.format(folder=place.folder) for word in COMMANDS[self.action]] + ["--yes"] * (not self.asks)
        command = stack.enter_context(Console(place.folder, place.binary, *words, "--context", place.vhost))
        has_acted = False

        def prompt():
            command.press("", wait=0.02)
            return re.search(rb"\[y/N\] $|to continue: $", command.written[command.seen:])

        def waits_or_has_ended():
            return prompt() or command.process.poll() is not None

        def act_meanwhile():
            self.act_meanwhile(place, command.process, wire, stack, waits_or_has_ended)

        if not self.asks:
            act_meanwhile()
            has_acted = True
        while eventually(waits_or_has_ended, "a question or the end", seconds=300) and command.process.poll() is None:
            needs_name = b"to continue" in prompt()[0]
            question, command.seen = command.written[command.seen:].decode(), len(command.written)
            if self.is_at_question and not has_acted:
                self.act(place, command.process, wire, stack)
                has_acted = True
            answer = "source" if needs_name else "y"
            command.press(f"{answer if self.confirm(question) else 'no'}\n", wait=0)
            if not has_acted:
                act_meanwhile()
                has_acted = True
        command.press("", wait=0.1)
        self.result = command.written[command.seen:].decode()
        if not self.asks:
            self.question = self.result
        status = self.status = command.process.returncode
        assert status >= 0 or self.actor == "signal" and -status in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP), f"it ended with {status}"

    def run_console(self, place, wire, stack):
        console = stack.enter_context(Console(place.folder, place.binary, "--context", place.vhost))
        log = place.folder / "warren/actions.jsonl"
        console.press("2")
        console.expect("source", "other")
        console.press("/~^(source|other)\r", "*", KEYS[self.action])
        console.expect("2 queues?", "source: ")
        if "copy" in self.action:
            console.press(UP, " ")
            console.expect("[x]", "saved")
        if self.is_at_question:
            self.act(place, console.process, wire, stack)
        # The dialog reads its queues again from time to time.
        self.confirm(console.expect("2 queues?"))
        console.press("y", wait=0.03)
        if not self.is_at_question:
            deadline = time.monotonic() + 2 * TRANSFER_SECONDS
            self.act_meanwhile(place, console.process, wire, stack, lambda: console.press("", wait=0.01) is None or time.monotonic() > deadline)

        def has_ended():
            if console.process.poll() is not None:
                return True
            screen = self.result = " ".join(console.press("\x0c", wait=0.3).split())
            if "Asking again" in screen:
                # `screen` may show the question twice, which would double the allowance.
                question = console.expect("Asking again")
                console.press("", "y" if self.confirm(question) else ESC, wait=1.2)
                return not self.agrees_again
            # A second question covers only the queues that are left, so the result can be "1 of 1".
            # The news of a paused node can replace the result.
            return re.search(r"(purge|delete): (2 of 2|1 of 1|stopped|.*failed|2 )|paused: press", screen) and "esc stops it" not in screen

        eventually(has_ended, "the end of the change", seconds=120)
        if self.actor == "signal":
            console.status()
        self.result = log.read_text() if log.exists() else ""

    def remaining(self, place):
        """The bodies in each queue and in the saved file, in their order, and the set of those in copies and with consumers."""
        if self.actor == "ttl":
            time.sleep(1.5)
        if self.actor in PAUSES:
            # A node of Warren closes its connections after a long pause.
            place.reconnect()
        # The broker requeues what a closed connection held.
        eventually(lambda: len(place.api("GET", "vhosts", "/connections")) <= 1 or time.sleep(0.3), "the end of the connections")
        time.sleep(0.5)
        names = [queue["name"] for queue in place.api("GET", "queues", "?disable_stats=true")]
        lists = {name: [body.decode().strip() for _, _, body in place.take(name)] for name in names}
        lists["file"] = saved_bodies(place.folder.glob("saved.jsonl"))
        consumed = {body.decode().strip() for consumer in self.consumers for body in consumer.received}
        return lists, consumed | set(saved_bodies(place.folder.glob("warren/copies/*/*.jsonl")))

    def admits(self, pattern):
        """The number of messages that the result admits with these words. A command that admits any must have failed."""
        return 0 if self.status == 0 else number(pattern, self.result)

    def check_losses(self, kept):
        # What is published after the last check is at risk only in a change that says so.
        may_lose_late = self.action in DESTRUCTIVE or "at the last moment" in " ".join(self.question.replace("│", " ").split())
        gone = (self.sent if may_lose_late else self.sent | self.sent_late) - kept
        allowed, reason = 0, ""
        if self.action in DESTRUCTIVE:
            named = number(r"([\d,]+) ready (?:will be deleted|and)", self.question) + number(r"and ([\d,]+) unacked", self.question)
            allowed, reason = int(named * TOLERATED_GROWTH), "named"
        elif self.actor == "cut" and self.kind in FRAGILE:
            allowed, reason = min(1, self.admits(r"up to ([\d,]+) (?:more )?may have been lost")), "lost by the link"
        assert len(gone) <= allowed, f"{len(gone)} are gone, such as {min(gone)}, but only {allowed} may be"
        return reason if gone else "nothing lost"

    def check_duplicates(self, lists):
        bodies = [body for name, each in lists.items() for body in each if name != "file" or self.action == "take"]
        duplicates = len(bodies) - len(set(bodies))
        admitted = self.admits(r"up to ([\d,]+) may be duplicated")
        assert duplicates <= admitted, f"{duplicates} are duplicated, but the result admits {admitted}"
        return "duplicates admitted" if duplicates else "no duplicates"

    def check_order(self, lists):
        """A cut link leaves the order to the broker, and so does a consumer."""
        if self.actor in ("subscribe", "cut") or re.search(REORDERED, " ".join(self.result.split())):
            return "order not compared"
        for name, bodies in lists.items():
            places = [int(body.split()[1]) for body in dict.fromkeys(bodies) if not body.startswith("new")]
            # Where the messages that Warren has held return to is up to the broker.
            jumps = [pair for pair in zip(places, places[1:]) if pair[0] > pair[1]]
            assert len(jumps) <= (name == "source"), f"the order in {name} has changed: {jumps[:20]}"
        return "order kept"

    def check(self, place):
        """Returns words for the statistics."""
        self.prepare(place)
        speed = max(20_000, self.count * (BODY_BYTES + 200) / TRANSFER_SECONDS)
        with contextlib.ExitStack() as stack:
            wire = stack.enter_context(Wire(place.broker.ports["amqp"][0], speed))
            place.configure(amqp=wire.uri)
            run = self.run_console if self.action in KEYS else self.run_command
            run(place, wire, stack)
        lists, elsewhere = self.remaining(place)
        findings = {self.check_losses(elsewhere.union(*lists.values())), self.check_duplicates(lists), self.check_order(lists)}
        return {self.actor, *findings, *["asked again"] * ("Asking again" in self.question + self.result)}


def saved_bodies(files):
    return [json.loads(line)["body"].strip() for file in files for line in file.read_text().splitlines()]


@pytest.fixture
def broker(request, new_rabbitmq):
    if request.param == "three nodes of 4.3":
        return new_rabbitmq("4.3", "--nodes", "3").start()
    return request.getfixturevalue("warren" if request.param == "Warren" else "cluster")


@pytest.mark.parametrize("broker, cases", [
    ("Warren", 8), *(pytest.param(name, 100, marks=pytest.mark.long) for name in ["three nodes of Warren", "three nodes of 4.3"])], indirect=["broker"])
def test_every_message_that_the_verb_did_not_name_is_still_there(broker, cases, binary, tmp_path, seed, pytestconfig):
    def run(case):
        (tmp_path / str(case.seed)).mkdir()
        with contextlib.closing(Place(broker, binary, tmp_path / str(case.seed))) as place:
            try:
                return case.check(place)
            except Exception as error:
                return f"{case}\n{type(error).__name__}: {error}\nquestion: {' '.join(case.question.split())}\nresult: {case.result}\n"

    drawn = [Case(number, len(broker.ports["amqp"])) for number in range(seed, seed + (pytestconfig.option.rounds or cases))]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        results = list(pool.map(run, [case for case in drawn if case.actor not in PAUSES]))
    # A pause would stop the other cases too.
    results += [run(case) for case in drawn if case.actor in PAUSES]
    failures = [each for each in results if isinstance(each, str)]
    print(dict(collections.Counter(word for each in results if isinstance(each, set) for word in each)))
    assert not failures, f"{len(failures)} of {len(results)} cases failed:\n" + "\n".join(failures[:20])


@pytest.mark.parametrize("members", [3, 1])
def test_held_messages_that_the_broker_has_taken_back_from_a_paused_node_are_not_sent_back(cluster, new_place, members):
    place = new_place(cluster)
    with pika.BlockingConnection(pika.URLParameters(cluster.uri(place.vhost, 2))) as connection:
        connection.channel().queue_declare("dead", durable=True, arguments={"x-queue-type": "quorum", "x-quorum-initial-group-size": members})
    place.declare("work", "classic", dead_letter_exchange="", dead_letter_routing_key="dead")
    place.publish("work", 30)
    place.read("work", 30, then="reject")
    place.wait("dead", 30)
    place.configure(amqp=f"amqp://127.0.0.1:{cluster.ports['amqp'][0]}")
    with Console(place.folder, place.binary, "messages", "move", "dead", "--to-origin", "--context", place.vhost) as move:
        move.read_until("[y/N]")
        # Two nodes that wake up together are a majority, so they keep their connections.
        cluster.pause([0, 1])
        time.sleep(SILENCE_OF_LOST_NODE_SECONDS + 1)
        cluster.resume([0, 1])
        place.wait("dead", 30)
        move.press("y\n")
        move.read_until("the broker has put the messages back")
        assert move.status() == 1
    assert (place.ready("dead"), place.ready("work")) == (30, 0)
