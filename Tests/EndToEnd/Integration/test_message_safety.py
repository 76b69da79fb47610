"""With any settings of the queues, no action on messages loses or duplicates one without saying so.

Each case builds the same random queues in two virtual hosts. `warren messages` acts on one, and the other is its untouched
twin. Then every message is rejected or consumed once more, and both must have their messages in the same places.
The console's dialogs show the same notices, and its keys run the same code.

A busy case has no twin, because its clients race each other. It accounts for every message instead.

A failure names its case; `--seed CASE --rounds 1` replays it.
"""
import collections
import concurrent.futures
import contextlib
import dataclasses
import json
import random
import re
import time

import pika
import pytest

from brokers import eventually
from live import Publisher
from place import Place

HOUR_MS, SHORT_MS, DELAY_MS = 3_600_000, 1_000, 100
# The last one is also the name of a queue.
KEYS = ["order.paid", "order.sent", "work", "audit"]
QUEUES = ["work", "dead", "other", "audit", "trap", "grave"]
ACTIONS = ["look", "look", "take and restore", "move", "move some", "send back"]


@dataclasses.dataclass
class Queue:
    kind: str
    # Arguments without "x-", which are also the keys of a policy.
    settings: dict
    by_policy: bool
    # Nothing, or the dead-letter exchange and the key that replaces those of a message.
    dead_letters: tuple

    @staticmethod
    def random(rng, release, routes, may_expire_soon):
        kind, settings = rng.choice(["classic", "quorum"]), {}
        choices = [{"message-ttl": HOUR_MS}, {"expires": HOUR_MS}, {"max-length": rng.randint(2, 9)},
                   {"max-length": rng.randint(2, 9), "overflow": "reject-publish"}, {"max-length-bytes": rng.randint(2, 9) * 500}]
        if may_expire_soon:
            choices += [{"message-ttl": SHORT_MS}] * 3
        if kind == "quorum":
            choices += [{"delivery-limit": limit} for limit in (-1, -1, 0, 0, 1, 2)]
        if kind == "quorum" and release == "4.3":
            choices += [{"delayed-retry-type": "all", "delayed-retry-min": SHORT_MS, "delayed-retry-max": SHORT_MS}] * 2
        for each in rng.sample(choices, rng.choice([0, 1, 1, 2, 2])):
            settings.update(each)
        # No policy takes a negative limit before RabbitMQ 4.
        return Queue(kind, settings, rng.random() < 0.3 and settings.get("delivery-limit", 0) >= 0, rng.choice(routes))

    @property
    def is_slow(self):
        """Whether messages may expire or become ready a moment later."""
        return SHORT_MS in (self.settings.get("message-ttl"), self.settings.get("delayed-retry-min"))

    def declare(self, place, name):
        settings = dict(self.settings, **dict(zip(["dead-letter-exchange", "dead-letter-routing-key"], self.dead_letters)))
        if self.by_policy and settings:
            policy = {"pattern": f"^{name}$", "apply-to": "queues", "definition": settings}
            assert (answer := place.broker.api("PUT", f"policies/{place.vhost}/{name}", policy))[0] < 300, answer
            settings = {}
        place.declare(name, self.kind, **settings)


class Case:
    """Messages enter `work` through the exchange `shop`, perhaps after a delay. Its dead letters go to `dead`, perhaps by
    their key and after a delay. `other` is the target of moves. `audit` may get a copy of every order. `trap` may get the
    dead letters whose key is the name of a queue."""

    def __init__(self, number, release):
        self.number, self.release = number, release
        rng = self.rng = random.Random(number)
        self.action, self.keeps_copies = rng.choice(ACTIONS), rng.random() < 0.8
        self.is_audited, self.has_trap, self.is_delayed, self.rejects = (rng.random() < share for share in (0.4, 0.2, 0.3, 0.8))
        self.source = "dead" if self.action == "send back" else "work"
        self.target = "other" if self.action.startswith("move") else "work"
        to_dead = [("by-key",), ("to-dead",), ("", "dead"), ("to-delay",)]
        self.queues = {
            "work": Queue.random(rng, release, to_dead + [(), (), ()] * (self.source == "work"), False),
            "dead": Queue.random(rng, release, [(), ("", "grave")], False) if self.source == "dead" else Queue("classic", {}, False, ()),
            "other": Queue.random(rng, release, to_dead + [(), (), ()], True)}
        # RabbitMQ 4.3 counts headers towards this limit, and a message that was sent back has one more than its twin.
        self.queues["dead"].settings.pop("max-length-bytes", None)
        keys = rng.choice([KEYS[:1], KEYS[:3], KEYS])
        self.messages = {f"m{each}": rng.choice(keys) for each in range(rng.randint(1, 8))}
        # These are in the target already, and a consumer may hold them during the action.
        self.residents = [f"r{each}" for each in range(rng.randint(0, 2) * (self.source != self.target))]
        self.holds_residents = rng.random() < 0.5 and "delivery-limit" not in self.queues[self.target].settings

    def __str__(self):
        return f"case {self.number}: " + ", ".join(f"{name}={value}" for name, value in vars(self).items() if name not in ("rng", "number"))

    def build(self, place):
        channel = place.channel
        channel.confirm_delivery()
        for name, kind in {"shop": "topic", "by-key": "topic", "to-dead": "fanout", "to-delay": "fanout", "later": "fanout", "to-target": "fanout"}.items():
            channel.exchange_declare(name, kind)
        for name in QUEUES:
            self.queues.get(name, Queue("classic", {}, False, ())).declare(place, name)
        place.declare("before", "classic", message_ttl=DELAY_MS, expires=HOUR_MS, dead_letter_exchange="shop")
        place.declare("after", "classic", message_ttl=DELAY_MS, dead_letter_exchange="by-key")
        bindings = [("work", "shop", "#"), ("dead", "to-dead", ""), ("after", "to-delay", ""), ("before", "later", ""), (self.target, "to-target", "")]
        bindings += [("dead", "by-key", key) for key in ("order.*", "audit")] + [("audit", "shop", "order.*")] * self.is_audited
        bindings += [("trap", "by-key", key) for key in ("work", "other") if self.has_trap] or [("dead", "by-key", "work")]
        for binding in bindings:
            channel.queue_bind(*binding)
        for name, key in self.messages.items():
            publish(place, "later" if self.is_delayed else "shop", key, name)
        if self.source == "dead":
            settle(place, collect(place, ["work"]), rejecting=["work"])
        wait_for_delays(place)
        for name in self.residents:
            publish(place, "to-target", "order.old", name)
        # A consumer takes the residents of the target.
        return collect(place, [self.target]) if self.residents and self.holds_residents else []

    def act(self, place):
        """Returns what was said beforehand, and the results."""
        file = place.folder / "file"
        commands = {
            "look": [["save", "work", file]],
            "take and restore": [["save", "work", file, "--take"], ["restore", file]],
            "move": [["move", "work", "--to", "other"]],
            "move some": [["move", "work", "--to", "other", "--only", "key=order.paid"]],
            "send back": [["move", "dead", "--to-origin"]]}[self.action]
        done = [place.messages(*words, "--yes", *["--no-copy"] * (not self.keeps_copies)) for words in commands]
        assert all(each.returncode in (0, 1) for each in done), done
        self.has_left_some = any(each.returncode == 1 for each in done)
        # Neither an error nor the progress of a slow move is a notice.
        notices = [line for each in done for line in each.stderr.splitlines() if not re.match(r"warren: |\d+ messages?, [\d.]+/s$", line)]
        return "\n".join(notices), "".join(each.stdout for each in done)

    @property
    def is_safe(self):
        """Whether no setting of its queues could harm a message."""
        source, target = self.queues[self.source], self.queues[self.target]
        # Only these releases have a default delivery limit that every return counts towards.
        has_limit = source.kind == "quorum" and self.release in ("4.0", "4.2")
        # On 4.3, the dead letters of one quorum queue may arrive in another with more than the default limit.
        inherits_count = self.release == "4.3" and self.source == "dead" and source.kind == target.kind == "quorum"
        # A message that goes back to `work` cannot keep an exchange that also leads to `audit`.
        loses_retries = self.is_audited and self.action in ("take and restore", "send back")
        return not (source.settings or target.settings or has_limit or inherits_count or self.has_trap or loses_retries)


Delivery = collections.namedtuple("Delivery", "name queue key tag")


def publish(place, exchange, key, name):
    # A full queue may refuse it.
    with contextlib.suppress(pika.exceptions.NackError):
        place.channel.basic_publish(exchange, key, name.ljust(400), pika.BasicProperties(delivery_mode=2))


def wait_for_delays(place):
    """Returns when no message is on its way from one queue to another. Brokers do not confirm dead letters."""
    lengths = None
    while lengths != (lengths := [place.ready(name) for name in ["before", "after", *QUEUES]]) or any(lengths[:2]):
        time.sleep(2 * DELAY_MS / 1000)


def collect(place, queues):
    """Takes all ready messages of some queues, and leaves them unacknowledged."""
    wait_for_delays(place)
    found = []
    for queue in queues:
        while (got := place.channel.basic_get(queue))[0]:
            found.append(Delivery(got[2].decode().strip(), queue, got[0].routing_key, got[0].delivery_tag))
    return found


def settle(place, deliveries, rejecting=()):
    for each in deliveries:
        place.channel.basic_reject(each.tag, requeue=False) if each.queue in rejecting else place.channel.basic_ack(each.tag)


def places(deliveries):
    found = collections.defaultdict(list)
    for each in deliveries:
        found[each.name].append(each.queue)
    return found


def saved(*files):
    return {json.loads(line)["body"].strip() for file in files if file.exists() for line in file.read_text().splitlines()}


def check(case, subject, twin):
    """Returns what was seen, for the statistics of the run."""
    held = [case.build(place) for place in (subject, twin)]
    notice, result = case.act(subject)
    said = f"it said:\n{notice}\n{result}"
    for place, deliveries in zip((subject, twin), held):
        for each in deliveries:
            place.channel.basic_nack(each.tag)

    def drain(place):
        if any(queue.is_slow for queue in case.queues.values()):
            time.sleep(1.5 * SHORT_MS / 1000)
        return collect(place, QUEUES)

    ours, theirs = drain(subject), drain(twin)
    found, expected = places(ours), places(theirs)
    copies = list(subject.folder.glob("warren/copies/*/*"))
    assert all(str(copy) in result for copy in copies), f"a copy is not named; {said}"
    assert not copies or "saved to a copy" in notice, f"a copy was not announced; {said}"
    assert not case.is_safe or not (notice or copies), f"the queues are safe; {said}"
    in_files = saved(*copies) | (saved(subject.folder / "file") if case.has_left_some else set())
    seen = {case.action, *["copy"] * bool(copies), *["safe"] * case.is_safe}

    # Each message is alive, and no queue has one too many.
    for name in {*found, *expected}:
        here, there = collections.Counter(found[name]), collections.Counter(expected[name])
        gained, lost = list((here - there).elements()), list((there - here).elements())
        where = f"{name} is in {found[name]} and its twin in {expected[name]}; {said}"
        assert lost in ([], [case.source]) and len(gained) <= len(lost), where
        if lost and not gained:
            assert name in in_files, where
            seen.add("in a copy")
        elif "to after" in result:
            # It overflowed and was never rejected, so its origin is its latest death.
            continue
        elif gained and gained != [case.target]:
            assert "dead-lettered" in notice or case.queues[case.target].is_slow, where
        elif case.source != case.target and case.source in here and name in case.messages and case.action != "move some":
            assert case.has_left_some, where

    # A message that fails once more ends where it would have ended without Warren.
    keys = {each.name: each.key for each in theirs if each.queue == case.source}
    if case.source == "dead":
        keys = {name: case.messages[name] for name in keys if name in case.messages}
    failing = [each for each in ours if each.queue == case.target and each.name in keys and case.rejects]
    for each in failing:
        assert each.key == keys[each.name] or keys[each.name] in QUEUES or case.has_trap, f"{each} had the key {keys[each.name]}; {said}"
    settle(subject, failing, rejecting=[case.target])
    settle(subject, [each for each in ours if each not in failing])
    settle(twin, theirs)
    for each in failing:
        # One by one, because a quorum queue that refuses publishes takes an uncertain number beyond its limit.
        publish(twin, "to-target", keys[each.name], each.name)
        settle(twin, collect(twin, [case.target]), rejecting=[case.target])
    found, expected = places(collect(subject, QUEUES)), places(collect(twin, QUEUES))
    if "different queues" in notice:
        found, expected = set(found), set(expected)
    assert found == expected, f"after one more rejection; {said}"
    return seen | ({"rejected again"} if failing else set())


class BusyCase(Case):
    """Messages enter `work` through `shop` or by its name, and their dead letters go to `dead`. An action is done twice,
    perhaps with few rights, beside a live publisher and beside a second operator who does the same."""

    def __init__(self, number, release):
        self.number, self.release = number, release
        rng = random.Random(number)
        self.action = rng.choice(["convert", "convert", "look", "take and restore", "move", "send back"])
        self.kind = "classic" if self.action == "convert" else rng.choice(["classic", "quorum"])
        # Nothing for an administrator.
        self.write = rng.choice([None, None, ".*", "^(?!shop)", "^(?!amq)"])
        self.is_audited, self.is_live, self.has_rival, self.readdresses, self.is_fragile = (rng.random() < 0.4 for _ in range(5))
        self.counts = {key: rng.randint(1, 20) for key in KEYS[:3]}
        self.accepts_loss = rng.random() < 0.5

    def build(self, place):
        place.declare("work", self.kind, dead_letter_exchange="", dead_letter_routing_key="dead")
        place.declare("dead", "quorum", **({"delivery_limit": 0} if self.is_fragile else {}))
        for name in "other", "audit":
            place.declare(name, "classic")
        place.bind("work", "shop", "order.*")
        place.bind("audit", "shop", "*.paid" if self.is_audited else "refund.*")
        for key, count in self.counts.items():
            place.publish(key, count, "" if key == "work" else "shop")
        if self.action == "send back":
            place.read("work", sum(self.counts.values()), then="reject")
            place.wait("dead", sum(self.counts.values()))
        if self.write:
            place.log_in_as_operator(self.write)

    def act(self, place, operator):
        file = place.folder / f"taken by {operator}"
        commands = {
            "convert": [["convert", "work", *["--allow-readdressing"] * self.readdresses]] * 2,
            "look": [["save", "work", place.folder / f"look {operator} {turn}"] for turn in range(2)],
            "take and restore": [["save", "work", file, "--take"], ["restore", file]] * 2,
            "move": [["move", "work", "--to", "other"]] * 2,
            "send back": [["move", "dead", "--to-origin", *["--accept", "lost-messages=dead"] * self.accepts_loss]] * 2}[self.action]
        return [place.messages(*words, "--yes") for words in commands]


def check_busy(case, place, _):
    case.build(place)
    publisher = Publisher(place.uri, "shop", "order.live")
    with contextlib.ExitStack() as clients, concurrent.futures.ThreadPoolExecutor() as pool:
        operators = [pool.submit(case.act, place, operator) for operator in range(1 + case.has_rival)]
        if case.is_live and case.action == "convert":
            # A conversion does not begin while the queue gets messages.
            eventually(lambda: operators[0].done() or place.broker.api("GET", f"queues/{place.vhost}/warren.convert.work")[0] == 200, "the conversion")
        if case.is_live:
            clients.enter_context(publisher)
        done = [result for operator in operators for result in operator.result()]
    said = "".join(result.stderr + result.stdout for result in done)
    assert all(result.returncode >= 0 for result in done), said
    is_unhindered = case.write in (None, ".*") and not case.has_rival and (case.readdresses or not case.is_audited)
    reports_duplicates = case.action == "convert" and case.is_live and "may be duplicated" in said
    stops_at_limit = case.action == "send back" and case.is_fragile and not case.accepts_loss
    if is_unhindered and stops_at_limit:
        assert all(result.returncode == 1 and "--accept lost-messages=dead reads on" in result.stdout for result in done), said
    elif is_unhindered:
        assert all(result.returncode == 0 for result in done) != reports_duplicates, said

    # Every message exists once.
    sent = {f"{key} {number}" for key, count in case.counts.items() for number in range(count)} | {body.decode() for body in publisher.confirmed}
    in_work = place.take("work")
    found = collections.Counter(body.decode() for _, _, body in in_work + place.take("other") + place.take("dead"))
    in_files = saved(*place.folder.glob("taken by *")) if "no write permission" in said else set()
    assert set(found) <= sent <= {*found, *in_files} and not publisher.returned, f"{sent ^ set(found)}; {said}"
    doubled = [name for name, count in found.items() if count > 1]
    assert all(name.startswith("live") and "may be duplicated" in said for name in doubled), f"{doubled}; {said}"
    assert len(place.take("audit")) == case.counts["order.paid"] * case.is_audited, said

    # A consumer retries each message through its exchange and key.
    place.channel.confirm_delivery()
    for method, _, body in in_work:
        place.channel.basic_publish(method.exchange, method.routing_key, body)
    loses_retries = place.ready("work") < len(in_work)
    if loses_retries:
        assert case.is_audited or case.write == "^(?!shop)", said
        assert re.search("retr(y|ie)", said) and (case.action != "convert" or case.readdresses), said
    return {case.action, *["announced loss of retries"] * loses_retries, *["refused"] * any(result.returncode for result in done)}


def run_cases(broker, release, binary, folder, numbers, kind=Case, check=check):
    def run(number):
        case = kind(number, release)
        (folder / str(number)).mkdir()
        with contextlib.ExitStack() as stack:
            subject, twin = (stack.enter_context(contextlib.closing(Place(broker, binary, folder / str(number)))) for _ in range(2))
            try:
                return check(case, subject, twin)
            except Exception as error:
                return f"{case}\n{type(error).__name__}: {error}\n"

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        results = list(pool.map(run, numbers))
    failures = [each for each in results if isinstance(each, str)]
    print(dict(collections.Counter(word for each in results if isinstance(each, set) for word in each)))
    assert not failures, f"{len(failures)} of {len(results)} cases failed:\n" + "\n".join(failures[:10])


@pytest.mark.parametrize("cases", [12, pytest.param(300, marks=pytest.mark.long)])
def test_on_warren_every_message_is_where_its_twin_is_or_in_a_copy_or_its_loss_was_named(warren, cases, binary, tmp_path, seed, pytestconfig):
    run_cases(warren, "warren", binary, tmp_path, range(seed, seed + (pytestconfig.option.rounds or cases)))


@pytest.mark.long
@pytest.mark.parametrize("release", ["3.13", "4.2", "4.3"], indirect=True)
def test_on_rabbitmq_every_message_is_where_its_twin_is_or_in_a_copy_or_its_loss_was_named(rabbitmq, release, binary, tmp_path, seed, pytestconfig):
    run_cases(rabbitmq, release, binary, tmp_path, range(seed, seed + (pytestconfig.option.rounds or 300)))


@pytest.mark.parametrize("product, release, cases", [
    ("warren", "3.10", 6), *(pytest.param(*broker, 100, marks=pytest.mark.long) for broker in [("warren", "3.10"), ("rabbitmq", "3.13"), ("rabbitmq", "4.3")])],
    indirect=["release"])
def test_on_a_busy_broker_every_message_exists_once_and_can_be_retried(product, release, cases, request, binary, tmp_path, seed, pytestconfig):
    numbers = range(seed, seed + (pytestconfig.option.rounds or cases))
    run_cases(request.getfixturevalue(product), release, binary, tmp_path, numbers, BusyCase, check_busy)


@pytest.mark.long
@pytest.mark.parametrize("product, release", [("rabbitmq", "4.3")], indirect=["release"])
def test_a_look_at_a_poison_message_in_a_quorum_dead_letter_queue_leaves_it_there(place, release):
    place.declare("dead", "quorum")
    place.declare("work", "quorum", dead_letter_exchange="", dead_letter_routing_key="dead")
    place.channel.basic_publish("", "work", b"poison")
    for _ in range(21):
        place.channel.basic_reject(eventually(lambda: place.channel.basic_get("work")[0], "the message").delivery_tag)
    place.wait("dead", 1)
    result = place.messages("save", "dead", place.folder / "file", "--yes")
    assert result.returncode == 0 and saved(place.folder / "file") == {"poison"}, result
    assert [body for _, _, body in place.take("dead")] == [b"poison"], result
    assert not place.api("GET", "policies") and not list(place.folder.glob("warren/copies/*/*")), result
