"""Every message that a change of policies or an edit of a queue costs was predicted: a certain loss with its count, a possible one with its condition.

As in test_message_safety.py, each case builds a random queue and an untouched twin. Warren predicts a random change of the
queue's policies, or a random edit, and the change is made. Clients then use both queues in the same way, step by step. The broker's counts show
after each step how many messages are gone. If the queue has lost more than its twin, the prediction must have said why.

A failure names its case; `--seed CASE --rounds 1` replays it.
"""
import collections
import concurrent.futures
import contextlib
import itertools
import json
import random
import re
import time

import pika
import pytest

from brokers import eventually
from place import Place
from terminal import Console

HOUR_MS, BODY_BYTES = 3_600_000, 1_000
# The cases of a batch take each step together, because a quorum queue reports its counts only every five seconds.
BATCH, REPORT_SECONDS = 50, 5.5
# A full quorum queue tells its channels asynchronously, so it takes an uncertain number of messages beyond its limit.
MAX_OVERSHOOT = 3
MESSAGES_PER_SEGMENT = 3
SIDES = ["work", "twin"]
OPERATOR_KEYS = {"max-length", "max-length-bytes", "message-ttl", "delivery-limit", "overflow"}

COUNTED_LOSS = r"(?:A length limit drops|Deletes|rejects dead letters:) (about )?(\d+) message"
LENGTH = "dropped from the head|new messages are refused"
RETENTION = "oldest segments"
OVERDUE_SEGMENTS = "already beyond a stream's retention"
# The sentences that name a condition which each step can bring about.
CONDITIONS = {
    "change": RETENTION,
    "publish": f"{LENGTH}|{RETENTION}|expire after 0",
    "requeue": "dropped from the head|delivery fails more than 0|expire after 0",
    "fail": "delivery fails more than [012] |dropped from the head|expire after 0",
    # A message expires only at the head of its queue, so an older one without a TTL protects it until that is taken.
    "hold": "expire after 0",
    "reject": "Rejected messages are dropped"}


def draw_settings(rng, kind):
    """Arguments without "x-", which are also the keys of a policy."""
    if kind == "stream":
        return rng.choice([{}, {"max-age": "1h"}, *({"max-length-bytes": size * BODY_BYTES} for size in (5, 12, 500))])
    dead_letters = {"dead-letter-exchange": rng.choice(["kept", "kept", "nowhere"])}
    choices = [{"max-length": rng.randint(1, 14)}, {"max-length": rng.randint(1, 14)}, {"max-length-bytes": rng.randint(2, 14) * BODY_BYTES + 900},
               {"overflow": "reject-publish"}, {"overflow": "drop-head"}, {"message-ttl": rng.choice([0, HOUR_MS])}, dead_letters]
    if kind == "quorum":
        at_least_once = {"dead-letter-exchange": rng.choice(["kept", "nowhere", "nowhere"]), "dead-letter-strategy": "at-least-once", "overflow": "reject-publish"}
        choices += [{"delivery-limit": rng.choice([0, 1, 5])}, {"dead-letter-strategy": "at-most-once"}, *[at_least_once] * 3]
    else:
        choices += [{"overflow": "reject-publish-dlx"}]
    return {key: value for each in rng.sample(choices, rng.randint(0, 3)) for key, value in each.items()}


class Case:
    """Dead letters reach a queue through the exchange `kept`, and none through `nowhere`."""

    def __init__(self, number, release):
        self.number = number
        rng = random.Random(number)
        self.kind = rng.choice(["classic"] * 2 + ["quorum"] * 4 + ["stream"] * (release != "warren"))

        def draw(name):
            settings = draw_settings(rng, self.kind)
            # Only RabbitMQ 4 lets an operator set the overflow.
            allowed = OPERATOR_KEYS if release == "4.3" else OPERATOR_KEYS - {"overflow"}
            return {key: value for key, value in settings.items() if name != "operator" or key in allowed} or draw(name)

        self.arguments = draw_settings(rng, self.kind)
        self.policies = {name: draw(name) for name, share in [("low", 0.2), ("main", 0.7), ("operator", 0.25)] if rng.random() < share}
        # The policy that is changed, and its new definition; None clears it.
        self.changed = rng.choice(["main", "high", "operator", *self.policies])
        self.definition = None if self.changed in self.policies and rng.random() < 0.5 else draw(self.changed)
        if self.definition and self.kind != "stream" and rng.random() < 0.3:
            self.definition["max-length"] = rng.randint(1, 5)
        self.ready, self.rejected = rng.randint(0, 12), rng.choice([0, 2, 4])
        self.unacked, self.delayed = rng.choice([(0, 0), (3, 0)] + [(0, 1)] * (self.kind == "quorum" and release == "4.3"))
        if self.delayed:
            self.arguments |= {"delayed-retry-type": "failed", "delayed-retry-min": HOUR_MS, "delayed-retry-max": HOUR_MS}
        if self.kind == "stream":
            self.arguments["stream-max-segment-size-bytes"] = 2 * BODY_BYTES

    def __str__(self):
        return ", ".join(f"{name}={value}" for name, value in vars(self).items())


class Run:
    """A case on a broker. Each step is a method that takes the name of the queue or its twin."""

    def __init__(self, case, place):
        self.case, self.place, self.channel = case, place, place.channel
        self.sent, self.held, self.prediction = collections.Counter(), {}, ""
        # For each step, how many messages of each side were gone after it. A refused message counts as gone.
        self.gone = {}
        # The nacks of each side in the latest publishing step.
        self.refused = {}
        self.channel.confirm_delivery()

    def policy(self, side, name, settings):
        priority = {"low": 0, "main": 1, "high": 2, "operator": 0}[name]
        return {"pattern": f"^{side}$", "apply-to": "queues", "priority": priority, "definition": settings}

    def put_policy(self, side, name, settings):
        kind = "operator-policies" if name == "operator" else "policies"
        if settings is None:
            self.place.api("DELETE", kind, f"/{side}-{name}")
        else:
            self.place.api("PUT", kind, f"/{side}-{name}", self.policy(side, name, settings))

    def take(self, side, count):
        """The tags of up to `count` deliveries."""
        deliveries = [self.channel.basic_get(side)[0] for _ in range(count) if self.case.kind != "stream"]
        return [each.delivery_tag for each in deliveries if each]

    def build(self, side):
        case, place = self.case, self.place
        for name, settings in case.policies.items():
            self.put_policy(side, name, settings)
        self.channel.exchange_declare("nowhere", "fanout", durable=True)
        place.declare(f"{side}.dead", "classic")
        place.bind(f"{side}.dead", "kept", side)
        place.declare(side, case.kind, **case.arguments)
        self.publish(side, case.rejected)
        self.hold(side, case.rejected)
        self.reject(side)
        self.publish(side, case.delayed)
        for tag in self.take(side, case.delayed):
            self.channel.basic_reject(tag)
        self.publish(side, case.unacked)
        self.hold(side, case.unacked)
        self.publish(side, case.ready)

    def change(self, side):
        if side == "work":
            text = self.predict_clearing() if self.case.definition is None else self.predict_setting()
            self.prediction = " ".join(re.sub("[│─╭╮╰╯]", " ", text).split())
            # Warren sets such a policy in two steps, because in one RabbitMQ would drop a part of the backlog.
            if (self.case.definition or {}).get("overflow", "").startswith("reject-publish"):
                self.import_policy("--yes")
            self.put_policy(side, self.case.changed, self.case.definition)

    def import_policy(self, *options):
        file = self.place.folder / "policy.json"
        return self.place.warren("definitions", "import", file, "--accept", "lost-messages", "--accept", "lost-routes", *options)

    def predict_setting(self):
        """An import without --yes prints what the console's dialog would say."""
        case, place = self.case, self.place
        identity, policy = {"vhost": place.vhost, "name": f"work-{case.changed}"}, self.policy("work", case.changed, case.definition)
        definitions = {"policies": [identity | policy]}
        if case.changed == "operator":
            definitions = {"parameters": [identity | {"component": "operator_policy", "value": policy}]}
        (place.folder / "policy.json").write_text(json.dumps(definitions))
        result = self.import_policy()
        assert "add --yes" in result.stderr or case.definition == case.policies.get(case.changed), (str(case), result)
        return result.stderr

    def predict_clearing(self):
        name = f"work-{self.case.changed}"
        with Console(self.place.folder, self.place.binary, "--context", self.place.vhost) as console:
            console.expect("live")
            console.press("8")
            console.expect(name)
            console.press(f"/{name}\r", "\x04")
            if "details" in console.expect("Cancel", " old"):
                console.press("d")
            return console.expect("Cancel", " old").rpartition("policy?")[2]

    def publish(self, side, count=16):
        self.sent[side] += count
        self.refused[side] = 0
        for _ in range(count):
            try:
                self.channel.basic_publish("", side, bytes(BODY_BYTES), pika.BasicProperties(delivery_mode=2))
            except pika.exceptions.NackError:
                self.refused[side] += 1

    def requeue(self, side):
        for tag in self.held[side]:
            self.channel.basic_reject(tag)

    def fail(self, side):
        # A delayed message does not come back in time to fail again.
        for _ in range(0 if self.case.delayed else 3):
            for tag in self.take(side, 1):
                self.channel.basic_reject(tag)

    def hold(self, side, count=2):
        self.held[side] = self.take(side, count)

    def reject(self, side):
        for tag in self.held[side]:
            self.channel.basic_reject(tag, requeue=False)

    def count(self, step, counts):
        vhost = self.place.vhost
        self.gone[step] = [self.sent[side] - counts[vhost, side] - counts[vhost, f"{side}.dead"] for side in SIDES]

    def differs_by_overshoot(self, difference):
        """Whether both queues have only refused messages, and about equally many, or two full streams differ by one segment."""
        if self.case.kind == "stream":
            return self.gone["publish"][1] > 0 and 0 < difference <= MESSAGES_PER_SEGMENT
        lost = self.gone["publish"][0] - self.gone["change"][0]
        return self.case.kind == "quorum" and self.refused["twin"] and lost == self.refused["work"] and 0 < difference <= MAX_OVERSHOOT

    def judge(self):
        """Returns what was seen, for the statistics of the run."""
        counted = re.findall(COUNTED_LOSS, self.prediction)
        predicted, tolerance = sum(int(count) for _, count in counted), sum(bool(about) for about, _ in counted)
        # How many more the queue has lost than its twin, since the change.
        excess = {step: (work - twin) - (self.gone["build"][0] - self.gone["build"][1]) for step, (work, twin) in self.gone.items()}
        if self.case.kind != "stream":
            assert abs(excess["change"] - predicted) <= tolerance, f"the change deleted {excess['change']}"
        seen = {"counted loss"} if predicted else set()
        explained = excess["change"] if counted else 0
        # A stream's size is checked whenever a segment begins, so no more than one segment is overdue.
        if OVERDUE_SEGMENTS in self.prediction and 0 < excess["change"] <= MESSAGES_PER_SEGMENT:
            seen.add("overdue segment")
            explained = excess["change"]
        for step, condition in CONDITIONS.items():
            if step == "publish" and self.differs_by_overshoot(excess[step] - explained):
                explained = excess[step]
            if excess[step] > explained:
                assert re.search(condition, self.prediction), f"the step '{step}' lost {excess[step] - explained}"
                seen.add(f"named loss at '{step}'")
                explained = excess[step]
        return seen or {"no loss"}


class EditCase(Case):
    """The change is a `warren queues edit`, which uses a policy or rebuilds the queue."""

    def __init__(self, number, release):
        super().__init__(number, release)
        del self.changed, self.definition
        rng = random.Random(f"edit {number}")
        self.has_shared_policies = rng.random() < 0.6
        choices = {"max-length-bytes": ["--max-bytes", rng.choice(["none", rng.randint(2, 30) * BODY_BYTES + 900])]}
        if self.kind == "stream":
            choices["max-age"] = ["--max-age", rng.choice(["none", "2h"])]
        else:
            routes = [["--no-dead-letters"], ["--dead-letter-queue", "work.dead"], *(["--dead-letter-exchange", name] for name in ("kept", "nowhere"))]
            choices |= {"max-length": ["--max-length", rng.choice(["none", rng.randint(1, 5), rng.randint(6, 30)])],
                        "overflow": ["--overflow", rng.choice(["drop-head", "reject-publish"])],
                        "message-ttl": ["--message-ttl", rng.choice(["none", "0", "30m", "2h"])], "dead-letter-exchange": rng.choice(routes)}
        if self.kind == "quorum":
            choices["delivery-limit"] = ["--delivery-limit", rng.choice(["none", 0, 1, 7])]
        # Most edits include a setting that an argument fixes, so that many of them are rebuilds.
        fixed = [key for key in choices if key in self.arguments and rng.random() < 0.8]
        keys = dict.fromkeys(fixed[:2] + rng.sample(sorted(choices), rng.randint(0 if fixed else 1, 2)))
        self.options = [str(word) for key in keys for word in choices[key]] + ["--shared-policy"] * (rng.random() < 0.3)
        # A rebuild waits 15 seconds for a client that holds messages, before it is refused.
        if fixed and (release == "warren" or rng.random() < 0.9):
            self.unacked = 0


class EditRun(Run):
    def policy(self, side, name, settings):
        return super().policy(side, name, settings) | ({"pattern": f"^{side}(-.*)?$"} if self.case.has_shared_policies else {})

    def change(self, side):
        if side == "work":
            risks = [word for risk in ("lost-messages", "lost-routes", "refused-declarations") for word in ("--accept", risk)]
            self.plan = self.place.warren("queues", "edit", side, *self.case.options, *risks, "--dry-run")
            self.result = self.place.warren("queues", "edit", side, *self.case.options, *risks, "--yes")
            # An edit that was refused or rolled back may cost nothing.
            self.prediction = " ".join(self.plan.stdout.split()) if self.result.returncode == 0 else ""

    def judge(self):
        said = self.result.stdout + self.result.stderr
        assert self.result.returncode in (0, 1) and "not finished" not in said, f"the edit ended with {said!r}"
        assert self.plan.returncode == 0 or self.result.returncode == 1, "the dry run was refused, but the edit was not"
        outcomes = {"rolled back": "rolled back", "rebuilt with": "rebuilt", "already has": "unchanged", ": accepted": "by policy"}
        outcome = next((name for text, name in outcomes.items() if text in said), "refused")
        if outcome in ("refused", "rolled back"):
            print(f"{self.case.number} {outcome}: {self.result.stdout.strip() or self.result.stderr.strip().splitlines()[-2:]}")
        return super().judge() | {f"edit: {outcome}"}


CHANGES = {"policy": (Case, Run), "edit": (EditCase, EditRun)}


def settled_counts(broker, runs, report_seconds):
    """The messages of each queue, once two successive reports agree."""
    def is_settled():
        time.sleep(report_seconds)
        # The second list is more recent, but has no counts of streams.
        queues = [each for query in ("columns=vhost,name,messages", "disable_stats=true&enable_queue_totals=true") for each in broker.api("GET", f"queues?{query}")[1]]
        readings.append({(each["vhost"], each["name"]): each["messages"] for each in queues if each["vhost"] in vhosts and "messages" in each})
        return not unsettled()

    def unsettled():
        """The last two counts of each queue that still changes, is missing or should not be there."""
        counts = {key: [reading.get(key) for reading in readings[-2:]] for key in {*expected, *readings[-1]}}
        return {key: pair for key, pair in counts.items() if key not in expected or None in pair or pair[0] != pair[1]}

    vhosts, readings = {run.place.vhost: run.case for run in runs}, [{}]
    expected = set(itertools.product(vhosts, [*SIDES, *(f"{side}.dead" for side in SIDES)]))
    try:
        eventually(is_settled, "settled counts")
    except TimeoutError as error:
        raise TimeoutError("\n".join([str(error), *(f"{name}: {pair} in {vhosts[vhost]}" for (vhost, name), pair in unsettled().items())])) from None
    return readings[-1]


def run_batch(broker, release, binary, folder, numbers, change):
    case_type, run_type = CHANGES[change]
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(6) as pool:
        runs = []
        for number in numbers:
            (folder / str(number)).mkdir()
            runs.append(run_type(case_type(number, release), stack.enter_context(contextlib.closing(Place(broker, binary, folder / str(number))))))
        for step in ["build", *CONDITIONS]:
            list(pool.map(lambda run: [getattr(run, step)(side) for side in SIDES], runs))
            counts = settled_counts(broker, runs, 0.3 if release == "warren" else REPORT_SECONDS)
            for run in runs:
                run.count(step, counts)
    return runs


@pytest.mark.parametrize("product, release, cases", [
    ("warren", "3.10", 10), *(pytest.param(*broker, 300, marks=pytest.mark.long) for broker in [("warren", "3.10"), ("rabbitmq", "3.13"), ("rabbitmq", "4.3")])],
    indirect=["release"])
@pytest.mark.parametrize("change", CHANGES)
def test_every_message_that_a_change_costs_was_predicted(change, product, release, cases, request, binary, tmp_path, seed, pytestconfig):
    numbers = range(seed, seed + (pytestconfig.option.rounds or cases))
    broker, seen, failures = request.getfixturevalue(product), collections.Counter(), []
    for start in range(0, len(numbers), BATCH):
        for run in run_batch(broker, "warren" if product == "warren" else release, binary, tmp_path, numbers[start:start + BATCH], change):
            try:
                seen.update(run.judge())
            except AssertionError as error:
                failures.append(run.case.number)
                print(f"{str(error).splitlines()[0]}: {run.case}; gone: {run.gone}; it said: {run.prediction}", flush=True)
    print(dict(seen))
    assert not failures, f"{len(failures)} of {len(numbers)} cases failed"
