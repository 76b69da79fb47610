"""`warren audit --upgrade-to` on real clusters: what it names does break, and what it does not name survives the upgrade."""
import contextlib
import itertools
import json
import threading
import time

import pika
import pytest

from brokers import eventually, run, tethered
from place import Place
from terminal import Console

pytestmark = pytest.mark.long

STABLE_FLAGS = """detailed_queues_endpoint, message_containers, message_containers_deaths_v2, quorum_queue_non_voters, restart_streams,
    stream_sac_coordinator_unblock_group, stream_update_config_command"""
# RabbitMQ 3.13.7 has one more stable flag, stream_filtering.
WITHOUT_A_FLAG = ["--config", f"{{forced_feature_flags_on_init, [{STABLE_FLAGS}]}}"]
WITH_KHEPRI = ["--config", f"{{forced_feature_flags_on_init, [{STABLE_FLAGS}, stream_filtering, khepri_db]}}"]
PERSISTENT = pika.BasicProperties(delivery_mode=2)
# What each application does besides consuming "invoices": options of its connection, and whether its QoS is global.
APPLICATIONS = {"plain": ({}, False), "small-frames": ({"frame_max": 4096}, False), "shared-prefetch": ({}, True)}


def on(release):
    return pytest.mark.parametrize("release", [release], indirect=True)


def audit(place, goal, *options):
    return run(*tethered([place.binary, "audit", "--context", place.vhost, "--upgrade-to", goal, *options], place.environment))


def checklist(place, goal):
    report = json.loads(audit(place, goal, "--format", "json").stdout)
    return [(item["rule"], item["clients"][0]["name"] if item["kind"] == "connection" else item["name"]) for item in report["items"]]


def policy(place, name, pattern, definition, kind="policies"):
    status, answer = place.broker.api("PUT", f"{kind}/{place.vhost}/{name}", {"pattern": pattern, "apply-to": "queues", "definition": definition})
    assert status < 300, answer


def connect(place, name, node=0, **options):
    return pika.BlockingConnection(pika.ConnectionParameters(
        "127.0.0.1", place.broker.ports["amqp"][node], place.vhost, heartbeat=0, client_properties={"connection_name": name}, **options))


def application(place, name):
    options, is_global = APPLICATIONS[name]
    connection = connect(place, name, **options)
    channel = connection.channel()
    channel.basic_qos(prefetch_count=1, global_qos=is_global)
    channel.basic_consume("invoices", lambda *_: None)
    return connection


def works(place, name):
    try:
        application(place, name).close()
    except pika.exceptions.AMQPError:
        return False
    return True


def publish_through_restarts(place, confirmed, has_ended):
    numbers = itertools.count()
    for node in itertools.takewhile(lambda _: not has_ended.is_set(), itertools.cycle(range(3))):
        with contextlib.suppress(pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException):
            with connect(place, "checkout", node) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                while not has_ended.wait(0.05):
                    body = b"%d" % next(numbers)
                    channel.basic_publish("", "orders", body, PERSISTENT, mandatory=True)
                    confirmed.append(body)
        time.sleep(0.2)


def fix_by_key(place, rule, name):
    with Console(place.folder, place.binary, "--context", place.vhost) as console:
        console.press(":upgrade\r")
        console.expect(name)
        console.press(f"/rule={rule} {name}\r", "r")
        console.expect({"required-flag": "cannot be undone", "mirrored-queue": "Clients must declare"}.get(rule, "Cancel"))
        console.press("", "", "y")
        eventually(lambda: console.press("") is not None and (rule, name) not in checklist(place, "4.2"), f"the fix of {name}", 120)
        if rule == "mirrored-queue":
            console.expect("converted to a quorum queue")


@on("4.2")
def test_three_nodes_go_from_3_13_to_4_2_by_the_checklist_alone(new_rabbitmq, new_place, release):
    cluster = new_rabbitmq("3.13,3.13,3.13,4.2", "--nodes", "3", *WITHOUT_A_FLAG).start()
    place = new_place(cluster)
    policy(place, "ha", "^invoices$", {"ha-mode": "all", "max-length": 5000})
    policy(place, "forgotten", "^nothing$", {"ha-mode": "all"})
    place.declare("orders", "quorum")
    place.channel.queue_declare("invoices", durable=True)
    place.channel.confirm_delivery()
    invoices = [b"%d" % number for number in range(500)]
    for body in invoices:
        place.channel.basic_publish("", "invoices", body, PERSISTENT)
    confirmed, has_ended = [], threading.Event()
    publisher = threading.Thread(target=publish_through_restarts, args=(place, confirmed, has_ended), daemon=True)
    publisher.start()

    with contextlib.ExitStack() as clients:
        for name in APPLICATIONS:
            clients.enter_context(application(place, name))
        expected = [
            ("required-flag", "stream_filtering"), ("small-frame-max", "small-frames"), ("global-qos", "shared-prefetch"),
            ("mirrored-queue", "invoices"), ("mirroring-policy", "forgotten"), ("mirroring-policy", "ha"), ("delivery-limit", "orders")]
        eventually(lambda: checklist(place, "4.2") == expected, "the checklist")
        report = audit(place, "4.3")
        print(report.stdout)
        assert report.returncode == 1 and "2 steps: 3.13 → 4.2 → 4.3" in report.stdout and "khepri" not in report.stdout
        assert "small-frames (user guest on 127.0.0.1" in report.stdout
    named = {name for rule, name in expected if name in APPLICATIONS}

    # The applications are stopped now. The first item that is left is always fixed next.
    eventually(lambda: not named & {name for _, name in checklist(place, "4.2")}, "the end of the clients")
    while audit(place, "4.2").returncode:
        fix_by_key(place, *checklist(place, "4.2")[0])
    print(audit(place, "4.2").stdout)

    place.connection.close()
    for node in range(3):
        cluster.order(f"stop-app {node + 1}")
        cluster.start_nodes([node], "upgrade")
        before = len(confirmed)
        eventually(lambda: len(confirmed) > before + 20, "confirms after the restart")
        if node == 0:
            assert "RabbitMQ 3.13.7 and 4.2.5" in audit(place, "4.2").stdout
            assert "flag" not in str(checklist(place, "4.2"))
    has_ended.set()
    publisher.join()
    place.connection = connect(place, "test")
    place.channel = place.connection.channel()

    # First, because an application that connects and leaves returns messages, which may change their order.
    assert list(place.read("invoices", 500, "ack")) == invoices
    assert {name for name in APPLICATIONS if not works(place, name)} == named
    assert set(confirmed) <= set(place.read("orders", place.ready("orders"), "ack"))
    assert ("required-flag", "khepri_db") in checklist(place, "4.3")
    print(f"3 nodes started at the first attempt; broken clients: {sorted(named)}; {len(confirmed)} + 500 confirmed, none lost")


def leave_policy(place):
    policy(place, "old", "^nothing$", {"ha-mode": "all"})


def leave_operator_policy(place):
    policy(place, "old", "^nothing$", {"ha-mode": "all"}, "operator-policies")


@on("4.2")
@pytest.mark.parametrize("options, plant, item", [
    ([], leave_policy, ("mirroring-policy", "old")),
    ([], leave_operator_policy, ("mirroring-policy", "old")),
    (WITHOUT_A_FLAG, None, ("required-flag", "stream_filtering")),
    (WITH_KHEPRI, None, ("experimental-khepri", "khepri_db")),
], ids=["policy", "operator-policy", "flag", "khepri"])
def test_each_blocker_is_named_and_does_stop_the_first_new_node(new_rabbitmq, binary, tmp_path, release, options, plant, item):
    cluster = new_rabbitmq("3.13,3.13,4.2", "--nodes", "2", *options).start()
    place = Place(cluster, binary, tmp_path)
    plant and plant(place)
    assert checklist(place, "4.2") == [item] and audit(place, "4.2", "--fail-on", "critical").returncode == 1
    cluster.order("stop-app 2")
    cluster.process.stdin.write(b"upgrade 2\n")
    assert not cluster.line(cluster.START_SECONDS) and "RabbitMQ did not start" in cluster.log()


@on("4.2")
def test_what_4_3_denies_is_named_on_4_2(rabbitmq, new_place):
    place = new_place(rabbitmq)
    place.channel.queue_declare("scratch")
    place.channel.queue_declare("private", exclusive=True)
    place.declare("placed", "classic", queue_master_locator="min-masters")
    place.declare("old-storage", "classic", queue_version=1)
    own = [item for item in checklist(place, "4.3") if item[1] in ("scratch", "private", "placed", "old-storage")]
    assert own == [("queue-master-locator", "placed"), ("queue-version", "old-storage"), ("transient-queue", "scratch")]
    eventually(lambda: "does not report which clients use global QoS" in audit(place, "4.3").stdout, "the advice")
