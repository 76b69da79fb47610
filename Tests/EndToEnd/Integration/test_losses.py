"""The balance on real RabbitMQs, judged by what the applications have counted. LossTests has the same on scenes."""
import concurrent.futures
import itertools
import json
import re
import sys
import time

import pika
import pytest

from applications import Application, failure, running_cluster
from brokers import HERE, eventually, output, run

pytestmark = pytest.mark.long


@pytest.mark.parametrize("has_metrics", [True, False])
def test_random_applications_that_lose_messages_are_named_and_no_whole_one_is(binary, new_rabbitmq, has_metrics, seed, tmp_path):
    broker = new_rabbitmq("4.3", "--plugins", "rabbitmq_prometheus").start()
    metrics = ["--metrics", broker.ports["prometheus"][0]] * has_metrics
    ports = broker.ports["amqp"][0], broker.ports["http"][0]
    asked, done = tmp_path / "asked", tmp_path / "done"
    restart = f"touch {asked}; until [ -e {done} ]; do sleep 1; done"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        run_of_script = pool.submit(
            output, sys.executable, HERE / "situations/lossy.py", binary, *ports, "--seed", seed, "--verbose", "--restart", restart, *metrics,
            seconds=1200)
        eventually(lambda: asked.exists() or run_of_script.done(), "the time for the restart", 900)
        broker.hurt(0, "crash")
        broker.start_nodes([0])
        done.touch()
        score = run_of_script.result()
    print(score)
    named, losing, accused = map(int, re.search(r"check: (\d+) of (\d+) losing applications named; (\d+) of", score).groups())
    assert losing > 10 and named >= losing - 1 and accused == 0
    assert "audit: 0 of" in score


def test_own_expirations_and_dead_letters_of_some_keys_are_found_beside_namesakes(new_rabbitmq, new_place):
    broker = new_rabbitmq("4.3").start()
    place = new_place(broker)
    for vhost in "a1", "a2", "a3":
        broker.api("PUT", f"vhosts/{vhost}", {})
        for queue in "orders", "codes":
            assert broker.api("PUT", f"queues/{vhost}/{queue}", {"durable": True})[0] < 300
    place.declare("codes", "classic")
    place.declare("orders", "classic", dead_letter_exchange="dlx")
    place.declare("orders.dlq", "classic")
    place.bind("orders", "shop", "order.*")
    place.bind("orders.dlq", "dlx", "order.paid")

    channel, turns = place.channel, itertools.count()
    channel.basic_consume("orders", lambda _, delivery, *__: (channel.basic_ack if next(turns) % 3 else reject)(delivery.delivery_tag))

    def reject(tag):
        channel.basic_reject(tag, requeue=False)

    for _ in range(300):
        for key in "order.paid", *["order.refunded"] * 3:
            channel.basic_publish("shop", key, b"order")
            channel.basic_publish("", "codes", b"code", pika.BasicProperties(expiration="10000"))
        channel.basic_get("codes", auto_ack=True)
        place.connection.sleep(1)

    findings = json.loads(place.warren("audit", "--format", "json").stdout)["findings"]
    assert sum(each["rule"] == "messages-discarded" for each in findings) == 2, findings
    report = json.loads(place.warren("check", "--for", 0, "--format", "json").stdout)
    assert report["verdict"] == "problems"
    lost = {each["name"]: each["lost"] for each in report["balance"]["losses"]}
    assert 150 <= lost["orders"] <= 300 and 450 <= lost["codes"] <= 900, report


def test_counters_that_went_with_a_consumer_s_node_are_no_loss(binary):
    with running_cluster() as cluster:
        application = Application(cluster, "orders", 0, 0, [1], {"x-queue-type": "quorum"})
        time.sleep(60)
        with failure(cluster, "kill", [1]):
            time.sleep(10)
        time.sleep(100)
        audit = run(binary, "audit", cluster.url()).stdout
        report = json.loads(run(binary, "check", cluster.url(), "--format", "json").stdout)
        application.is_running = False
    assert "Grade" in audit and "messages-discarded" not in audit, audit
    assert not report["balance"]["losses"], report
