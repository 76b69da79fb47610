"""The age of the oldest message on a real RabbitMQ, compared with the times of the publishes. AgeTests has the rules."""
import json
import re
import time

import pytest

from brokers import run

on_4_3 = pytest.mark.parametrize("release", ["4.3"], indirect=True)
# The broker's samples are 10 s apart, and its figures are up to 10 s old.
TOLERANCE = 25


def ages(place, *options):
    done = place.warren("queues", "list", "--format", "json", *options)
    assert done.returncode == 0, done
    return {queue["name"]: queue.get("oldest_message_age_at_least") for queue in json.loads(done.stdout)["queues"]}


@pytest.mark.long
@on_4_3
def test_dead_letters_priorities_delays_a_purge_and_a_restart_never_make_the_age_too_high(new_rabbitmq, new_place, release):
    broker = new_rabbitmq(release).start()
    place = new_place(broker)
    for queue in "slow", "purged", "dead":
        place.declare(queue, "quorum")
    place.declare("log", "stream")
    place.declare("priorities", "classic", max_priority=5)
    place.declare("delay", "classic", message_ttl=30_000, dead_letter_exchange="", dead_letter_routing_key="retry")
    place.declare("retry", "classic", message_ttl=10_000, dead_letter_exchange="", dead_letter_routing_key="dead")
    start = time.monotonic()
    for second in range(150):
        place.connection.sleep(max(0, start + second - time.monotonic()))
        for queue in "slow", "purged", "log", "priorities", "delay":
            place.publish(queue, 1, priority=second % 2)
        if second % 2:
            for queue in "slow", "priorities":
                place.channel.basic_get(queue, auto_ack=True)
        if second == 90:
            place.channel.queue_purge("purged")

    found = ages(place)
    print(found)
    for queue, truth in {"slow": 75, "purged": 60, "delay": 30, "dead": 110}.items():
        assert abs(found[queue] - truth) <= TOLERANCE, found
    assert 0 < found["priorities"] <= 150 and found["retry"] is None and found["log"] is None, found
    assert re.search(r"priorities .* ≥", place.warren("queues", "list").stdout)
    old = ages(place, "--filter", "age>80s")
    assert "dead" in old and "delay" not in old, old

    metrics = place.warren("check", "--for", 0, "--max-wait", "sl*=30s", "--format", "prometheus").stdout
    assert re.search(r'kind="wait-limit-exceeded".*name="slow"', metrics), metrics
    assert re.search(r'warren_queue_oldest_message_age_seconds{.*name="slow"} \d+', metrics), metrics

    place.wait("dead", 150)
    broker.order("kill 1")
    broker.order("start 1")
    place.configure(max_wait={"*": "2m"})
    done = place.warren("check", "--for", 30, "--no-history")
    print(done.stdout)
    assert done.returncode == 69 and "could not check the wait limit" in done.stderr, done


@pytest.mark.parametrize("limit", ["jobs", "=5m", "jobs=5", "jobs=0s", "jobs=-1m", "jobs=99999999999d"])
def test_an_invalid_limit_gets_an_example(binary, limit):
    done = run(binary, "check", "--max-wait", limit)
    assert done.returncode == 2 and "30s" in done.stderr, done


def test_an_invalid_limit_in_a_context_names_its_field(warren, new_place):
    place = new_place(warren)
    place.configure(max_wait={"jobs": 30})
    done = place.warren("check")
    assert done.returncode != 0 and "max_wait.jobs" in done.stderr and "30s" in done.stderr, done
