"""What Warren says about a failover of RabbitMQ 4.3, and about stopping a node, judged by the logs of the clients.

With WARREN_KEEP=Tests/Insight/MonitorTests/Answers/flow, the tests record the fixtures of FlowTests.
"""
import contextlib
import gzip
import json
import os
import pathlib
import random
import re
import subprocess
import time

import pytest

from applications import QUORUM, SINGLE_ACTIVE, Application, failure, running_cluster
from brokers import eventually, tethered
from link import Link
from other_protocols import AMQP10Application, MQTTApplication, StreamApplication
from watcher import Watcher

pytestmark = pytest.mark.long

LONG_PAUSE = 20
TOLERANCE = 10
WARREN = os.environ.get("WARREN_BINARY")


def warren(*words):
    return subprocess.run([WARREN, *words], stdout=subprocess.PIPE, text=True).stdout


def gate(cluster, node, *options):
    """The answer to --safe-to-stop, followed by its reasons."""
    return warren("check", *cluster.urls, "--safe-to-stop", cluster.node_name(node), *options).partition("safe to stop: ")[2]


def statuses(cluster, queue, node=0):
    return cluster.api("GET", f"queues/quorum/%2F/{queue}/status", node=node)[1]


def keep(name, lines):
    if folder := os.environ.get("WARREN_KEEP"):
        text = "".join(json.dumps(line, separators=",:") + "\n" for line in lines).encode()
        pathlib.Path(folder, name).write_bytes(gzip.compress(text, mtime=0) if name.endswith(".gz") else text)


def wait_until_delivered(applications):
    now = time.time()
    for each in applications:
        eventually(lambda: each.has_delivered_all(now), f"the confirmed messages of {each.name}", 180)


class Incident:
    """Records a cluster from before a failure until its applications have recovered."""

    def __init__(self, cluster, name, applications, folder):
        self.cluster, self.name, self.applications, self.file = cluster, name, applications, folder / f"{name}.jsonl.gz"

    def __enter__(self):
        self.recorder = subprocess.Popen(tethered([WARREN, "watch", "--no-history", "--record", self.file, *self.cluster.urls]), stdout=subprocess.DEVNULL)
        time.sleep(25)
        return self

    def __exit__(self, error, *_):
        if not error:
            wait_until_delivered(self.applications)
            time.sleep(25)  # The statistics are late.
        self.recorder.terminate()
        assert self.recorder.wait(60) == 0
        head, *lines = map(json.loads, gzip.open(self.file))
        self.origin = next(line["source"]["wallClock"] for line in lines if "source" in line)
        self.events = [event for line in lines for event in line.get("timeline", {}).get("events", [])]
        self.report = warren("replay", "--timeline", self.file)
        self.gaps = {each.name: list(each.gaps()) for each in self.applications}
        parts = {"source", "cluster", "flows", "precision"}
        news = [line for line in lines if parts & set(line) or line.get("timeline", {}).get("events")]
        keep(f"{self.name}.jsonl.gz", [head] + [{key: line[key] for key in line if key in parts | {"time", "timeline", "network"}} for line in news])
        keep(f"{self.name}.json", [{name: [{key: round((at - self.origin) * 1000) for key, at in gap.items()} for gap in gaps]
                                    for name, gaps in self.gaps.items()}])

    def lengths(self, queue, column):
        """The lower and upper bounds of the times in a column of the report's table of queues."""
        if "## Queues" not in self.report:
            return []
        table = self.report.split("## Queues")[1].split("##")[0].strip()
        heads, *rows = ([cell.strip() for cell in line.split("|")] for line in table.splitlines())
        cells = [row[heads.index(column)] for row in rows if row[1] == queue and column in heads]
        matches = filter(None, (re.match(r"(over )?([\d.]+)(?:–([\d.]+))? s", cell) for cell in cells))
        return [(float(match[2]), float("inf" if match[1] else match[3] or match[2])) for match in matches]

    def down_times(self, queue):
        """The times for which the queue is said to have certainly had no leader."""
        events = [event for event in self.events if event.get("queue") == queue]
        for event, following in zip(events, events[1:] + [{"at": float("inf")}]):
            if event["kind"] in ("leader_lost", "unavailable") or event.get("state") == "down":
                yield self.origin + event["at"] / 1000, self.origin + following.get("not_before", following["at"]) / 1000

    def mistakes(self):
        for each in self.applications:
            name, gaps = f"{self.name}, {each.name}", self.gaps[each.name]
            pauses, outages = (self.lengths(each.name, column) for column in ("Without a delivery", "Without a leader or node"))
            waits = [round(gap["until"] - gap["waiting"], 1) for gap in gaps if gap["until"] - gap["waiting"] > LONG_PAUSE]
            if waits or pauses:
                print(f"{name}: messages waited {waits}; reported {pauses}, down {outages}")
            for wait in waits:
                if not any(least - TOLERANCE <= wait <= most + TOLERANCE for least, most in pauses + outages):
                    yield f"{name}: a pause of {wait} s is not reported"
            for least, _ in pauses:
                if not any(gap["until"] - gap["from"] >= least - TOLERANCE for gap in gaps):
                    yield f"{name}: there was no pause of {least} s"
            for start, end in self.down_times(each.name):
                # A confirm may be on its way.
                if confirms := each.confirmed(start + 1, end - 1):
                    yield f"{name}: called down during {len(confirms)} confirms"


@pytest.mark.parametrize("kind", ["kill", "freeze", "stop", "split"])
def test_random_incidents_are_reported_as_the_clients_felt_them_and_a_yes_is_safe(kind, seed, tmp_path):
    dice, mistakes = random.Random(f"{seed} {kind}"), []
    with running_cluster() as cluster:
        for round_ in (1, 2, 3):
            def application(name, arguments, consumers):
                nodes = dice.sample(range(3), consumers)
                return Application(cluster, f"{name}.{round_}", dice.randrange(3), dice.randrange(3), nodes, arguments, dice.choice([1, 30, 45]))

            replicated = [application(name, SINGLE_ACTIVE, 2) for name in ("ledger", "stock")]
            replicated += [application(name, QUORUM, 1) for name in ("orders", "payments", "shipping")]
            applications = replicated + [application(name, {}, 1) for name in ("mail.eu", "mail.us")]
            with Incident(cluster, f"{kind}-{round_}", applications, tmp_path) as incident:
                with failure(cluster, kind, [dice.randrange(3)]):
                    time.sleep(dice.uniform(25, 85))
            mistakes += incident.mistakes()

            node = dice.randrange(3)
            answer = gate(cluster, node, "--accept", "unavailable-queues=mail.*", "--wait", "60")
            assert answer.startswith("yes"), answer
            start = time.time()
            with failure(cluster, "stop", [node]):
                time.sleep(16)
                end = time.time()
            times = [[start, *each.confirmed(start, end), end] for each in replicated]
            longest = max(later - earlier for each in times for earlier, later in zip(each, each[1:]))
            assert longest < 15
            wait_until_delivered(applications)
            print(f"{incident.name}: yes; confirms paused for {longest:.1f} s, and none of {sum(len(each.confirms) for each in applications)} was lost")
            for each in applications:
                each.is_running = False
                cluster.api("DELETE", f"queues/%2F/{each.name}")
    assert not mistakes


def test_an_application_of_another_protocol_that_does_not_recover_is_named(binary, other_clients, seed, tmp_path):
    dice = random.Random(seed)
    plugins = "rabbitmq_stream,rabbitmq_stream_management,rabbitmq_mqtt"
    with running_cluster(3, "--plugins", plugins, "--config=stream.advertised_host = 127.0.0.1") as cluster:
        applications = [kind(cluster, dice) for kind in (StreamApplication, AMQP10Application, MQTTApplication)]
        with Watcher(binary, tmp_path, *cluster.urls) as watcher:
            time.sleep(120)
            assert all(each.works() for each in applications) and watcher.verdict() == "healthy"
            node = dice.randrange(3)
            with failure(cluster, "kill", [node]):
                time.sleep(20)
            time.sleep(120)
            series = watcher.metrics().splitlines()
            for each in applications:
                problems = [line for line in series if line.startswith("warren_problem{") and f'name="{each.queue}"' in line]
                gaps = [line for line in series if line.startswith("warren_not_checked") and each.queue in line]
                print(f"node {node} was killed; {each.queue} {each.clients} works: {each.works()}; {problems + gaps}")
                alarms = [line for line in problems if 'severity="info"' not in line]
                assert not alarms if each.works() else problems or gaps
        risks = "unverified-streams=clicks", "unavailable-queues=mqtt-*", "lost-messages=mqtt-*"
        for node in range(3):
            answer = gate(cluster, node, *(f"--accept={risk}" for risk in risks), "--wait", "120")
            assert answer.startswith("yes"), answer
        for each in applications:
            each.is_running = False


def test_accepting_that_a_queue_waits_does_not_accept_the_loss_of_its_dead_letters():
    with running_cluster() as cluster, contextlib.closing(cluster.client(0)) as client:
        client.declare("failed")
        client.declare("orders", QUORUM | {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "failed", "x-message-ttl": 0})
        waiting = "--accept", "unavailable-queues"
        assert re.match(r"yes\n.*note: no dead letters are arriving in failed", gate(cluster, 0, *waiting), re.S)
        client.confirms()
        for _ in range(40):
            client.publish_and_wait("orders", b"order")
            time.sleep(1)
        assert "no: dead letters keep arriving in failed" in gate(cluster, 0, *waiting)
        assert gate(cluster, 0, *waiting, "--accept", "lost-messages=failed").startswith("yes")


def test_a_standby_consumer_that_waits_for_a_killed_node_is_reported_with_the_setting(tmp_path):
    with running_cluster() as cluster:
        applications = [
            Application(cluster, "ledger", 0, 0, [1, 2], SINGLE_ACTIVE), Application(cluster, "orders", 1, 0, [2], QUORUM),
            Application(cluster, "mail", 1, 0, [2], {}), Application(cluster, "payments", 2, 0, [2], QUORUM),
            Application(cluster, "stock", 0, 0, [1, 2], SINGLE_ACTIVE | {"x-consumer-disconnected-timeout": 30_000})]
        with Incident(cluster, "standby", applications, tmp_path) as incident, failure(cluster, "kill", [1]):
            time.sleep(85)
    assert not list(incident.mistakes())
    for queue, seconds in ("ledger", 60), ("stock", 30):
        assert re.search(rf"\| {queue} .* was on server-2. RabbitMQ waits {seconds} s .*consumer-disconnected-timeout", incident.report)


def test_a_queue_with_its_majority_on_the_small_side_is_available_there(tmp_path):
    with running_cluster(5) as cluster:
        ledger = Application(cluster, "ledger", 4, 4, [4], QUORUM)
        members = [each["Node Name"] for each in statuses(cluster, "ledger")]
        small = [node for node in range(5) if cluster.node_name(node) in members][-2:]
        applications = [ledger, Application(cluster, "orders", 0, 0, [0], QUORUM | {"x-quorum-initial-group-size": 5}),
                        Application(cluster, "mail", 4, 4, [4], {})]
        with Incident(cluster, "small-side", applications, tmp_path) as incident, failure(cluster, "split", small):
            time.sleep(90)
    assert not list(incident.mistakes()) and not incident.gaps["ledger"]
    assert [event["kind"] for event in incident.events if event.get("queue") == "ledger"] == ["confined"]
    assert not [event for event in incident.events if "link" in event.get("fault", {})]
    assert f"available only through server-{small[0] + 1} and server-5" in incident.report


def test_the_gate_refuses_a_stalled_disk_and_the_deletion_of_a_queue_on_another_node():
    with running_cluster() as cluster:
        orders = Application(cluster, "orders", 0, 1, [0], QUORUM)
        assert re.fullmatch(r"yes\n  note: .* from orders are requeued\n", gate(cluster, 0))
        with Link(cluster.ports["http"][0], delay=0.7) as link:
            assert "caught up: yes" in warren("check", link.url, "--caught-up", cluster.node_name(2))

        cluster.order("stall-disk 3")
        first = statuses(cluster, "orders")
        assert re.match(r"wait\n.*orders would have no majority, until \S*server-3", gate(cluster, 0))
        keep("stalled-disk-statuses.json", [[first, statuses(cluster, "orders")]])
        assert "caught up: wait" in warren("check", *cluster.urls, "--caught-up", cluster.node_name(2))
        cluster.order("unstall-disk 3")

        with contextlib.closing(cluster.client(1)) as publisher, contextlib.closing(cluster.client(0)) as consumer:
            publisher.declare("feed", auto_delete=True)
            publisher.confirms()
            for _ in range(500):
                publisher.publish_and_wait("feed", b"x")
            consumer.prefetch(1)
            consumer.consume("feed")
            consumer.declare("scratch", QUORUM | {"x-quorum-initial-group-size": 1})
            known = ["--accept", "unavailable-queues=scratch"]
            assert gate(cluster, 0, *known).startswith("no\n  no: feed would be deleted")
            keep("auto-delete-lists.json", [{name: cluster.api("GET", name)[1] for name in ("queues", "connections", "consumers")}])
            assert gate(cluster, 2).startswith("yes")
            cluster.order("alarm 2")
            assert re.match(r"yes\n.*server-2\S* has a memory alarm", gate(cluster, 0, *known, "--accept", "deleted-queues=feed"), re.S)
            cluster.order("stop-app 1")
            eventually(lambda: cluster.api("GET", "queues/%2F/feed", node=1)[0] == 404, "the deletion")
        orders.is_running = False
