"""The verdict on real RabbitMQs that are set up unusually, or seen with few rights. VerdictTests has the same on recorded answers."""
import concurrent.futures
import contextlib
import json
import threading
import time

import pika
import pytest

from brokers import eventually, run

pytestmark = pytest.mark.long
on_4_3 = pytest.mark.parametrize("release", ["4.3"], indirect=True)


def check(place, *options):
    done = place.warren("check", "--format", "json", *options)
    report = json.loads(done.stdout)
    return done.returncode, report["verdict"], [each["kind"] for each in report["problems"] if each["severity"] != "info"]


def hold_messages(place):
    place.declare("jobs", "classic")
    place.publish("jobs", 9)
    place.channel.basic_qos(prefetch_count=3)
    place.channel.basic_consume("jobs", lambda *_: None)


@on_4_3
def test_a_tenant_is_told_of_health_and_of_the_stuck_consumer_of_another_user(rabbitmq, new_place, release):
    place = new_place(rabbitmq)
    place.log_in_as_operator(tags="management")
    place.configure(patience=15)
    assert check(place, "--for", 1) == (0, "healthy", [])
    hold_messages(place)
    assert check(place, "--for", 60) == (1, "problems", ["stuck-consumer"])


@on_4_3
def test_a_monitoring_user_with_one_vhost_gets_unknown_for_the_whole_broker(binary, new_rabbitmq, new_place, release):
    # On the shared broker, this user would see the unroutable messages of other tests, and get a warning.
    rabbitmq = new_rabbitmq(release).start()
    place = new_place(rabbitmq)
    place.log_in_as_operator()
    done = run(binary, "check", rabbitmq.url(), "--for", 1, "--format", "nagios", env=place.environment)
    assert done.returncode == 3 and done.stdout.startswith("WARREN UNKNOWN - could not check "), done
    place.api("DELETE", "permissions", f"/{place.vhost}")
    assert run(binary, "queues", "list", rabbitmq.url(), env=place.environment).returncode == 77


@on_4_3
def test_without_statistics_the_health_and_a_filter_by_consumers_are_unknown(new_rabbitmq, new_place, release):
    place = new_place(new_rabbitmq(release, "--config=management_agent.disable_metrics_collector = true").start())
    place.declare("jobs", "classic")
    assert check(place, "--for", 1) == (69, "unknown", [])
    listed = place.warren("queues", "list", "--filter", "consumers=0")
    assert listed.returncode == 69 and "cannot judge 1 queue" in listed.stderr, listed


@on_4_3
def test_a_stopped_vhost_is_critical_also_under_another_product_name(new_rabbitmq, new_place, release, tmp_path):
    broker = new_rabbitmq(release, "--config=product.name = Tanzu RabbitMQ", "--config=product.version = 1.5.0").start()
    place = new_place(broker)
    place.warren("queues", "list", "--log-file", tmp_path / "log", "--log-level", "debug")
    assert "the broker is RabbitMQ 4.3" in (tmp_path / "log").read_text()
    place.connection.close()
    broker.order("stop-vhosts 1")
    with pytest.raises(pika.exceptions.AMQPError):
        pika.BlockingConnection(pika.URLParameters(place.uri))
    assert check(place, "--for", 0) == (1, "problems", ["vhost-down"])


@on_4_3
def test_cached_lists_neither_blame_a_working_consumer_nor_hide_a_stuck_one(new_rabbitmq, new_place, release):
    # A fast machine collects the channels in 0.1 ms. That time, multiplied, must be well above the check's 60 s.
    place = new_place(new_rabbitmq(release, "--config=management.db_cache_multiplier = 10000000").start())
    place.configure(patience=20)
    hold_messages(place)
    place.declare("mail", "classic")
    place.publish("mail", 5000)
    is_over = threading.Event()

    def work():
        with pika.BlockingConnection(pika.URLParameters(place.uri)) as connection:
            channel = connection.channel()
            channel.basic_qos(prefetch_count=5)
            for delivery, _, _ in channel.consume("mail"):
                if is_over.wait(0.2):
                    return
                channel.basic_ack(delivery.delivery_tag)

    threading.Thread(target=work, daemon=True).start()
    try:
        eventually(lambda: place.api("GET", "queues", "/mail").get("message_stats", {}).get("ack", 0) > 50, "statistics")
        report = json.loads(place.warren("check", "--format", "json", "--for", 60, "--timeout", 1).stdout)
    finally:
        is_over.set()
    assert [each["objects"][0]["name"] for each in report["problems"]] == ["jobs"], report
    assert {"what": "channels", "why": "the broker repeats an old list"} in report["not_checked"], report


@pytest.mark.parametrize("release", ["3.13"], indirect=True)
@pytest.mark.parametrize("policy", [{"max-length": 99}, {"delivery-limit": 5}])
def test_the_audit_reports_the_loss_by_a_negative_delivery_limit(rabbitmq, new_place, release, policy):
    place = new_place(rabbitmq)
    place.policy("limit", "jobs", policy)
    place.declare("jobs", "quorum", delivery_limit=-1)
    place.publish("jobs", 1)
    place.read("jobs", 1, "requeue")
    assert place.take("jobs") == []
    assert "negative delivery limit" in " ".join(place.warren("audit").stdout.split())


@on_4_3
def test_a_tenants_first_check_finds_unroutable_messages_from_the_brokers_samples(rabbitmq, new_place, release):
    """Only an administrator may read a single vhost, so the samples must come from the list."""
    place = new_place(rabbitmq)
    place.log_in_as_operator(tags="management")
    place.channel.exchange_declare("shop", "direct")

    def publish_until(is_done):
        while not is_done():
            place.channel.basic_publish("shop", "typo", b"order")
            place.connection.sleep(0.1)

    # The loss must have lasted for a minute before the check begins.
    end = time.monotonic() + 70
    publish_until(lambda: time.monotonic() > end)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        result = pool.submit(check, place)
        publish_until(result.done)
    assert result.result() == (1, "problems", ["unroutable"])


def keep_publishing(place, stop, exchange, key):
    """Publishes twice a second, each time over a new connection."""
    while not stop.wait(0.5):
        with pika.BlockingConnection(pika.URLParameters(place.uri)) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            with contextlib.suppress(pika.exceptions.ChannelClosedByBroker):
                channel.basic_publish(exchange, key, b"order")


def problems_while_publishing(place, exchange, key):
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        publisher = pool.submit(keep_publishing, place, stop, exchange, key)
        try:
            report = json.loads(place.warren("check", "--format", "json").stdout)
        finally:
            stop.set()
        publisher.result()
    return {each["kind"]: each["severity"] for each in report["problems"]}


@pytest.mark.parametrize("release", ["3.10", "4.3"], indirect=True)
def test_a_publisher_whose_exchange_is_gone_is_a_problem_of_the_broker(new_rabbitmq, new_place, release):
    place = new_place(new_rabbitmq(release, "--plugins", "rabbitmq_prometheus").start())
    assert "missing-exchange" not in problems_while_publishing(place, "amq.direct", "unbound")
    assert problems_while_publishing(place, "gone", "orders").get("missing-exchange") == "warning"


def test_warrens_own_broker_shows_what_short_connections_lose(new_warren, new_place):
    place = new_place(new_warren("--metrics-port", "0").start())
    problems = problems_while_publishing(place, "", "typo")
    assert problems.get("unroutable") == "critical" and not {"missing-exchange", "client-refused"} & problems.keys()
    # This broker reports whom it refuses, which explains the missing exchange.
    assert problems_while_publishing(place, "gone", "orders").get("client-refused") == "warning"


@contextlib.contextmanager
def client(place, work):
    """Calls `work` with a channel of its own again and again, until the block ends."""
    is_over = threading.Event()

    def repeat():
        with pika.BlockingConnection(pika.URLParameters(place.uri)) as connection:
            channel = connection.channel()
            while not is_over.is_set():
                work(channel)
                connection.sleep(0.5)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        result = pool.submit(repeat)
        try:
            yield
        finally:
            is_over.set()
        result.result()


@on_4_3
def test_the_health_checks_show_a_connection_limit_and_a_new_alarm_at_once(new_rabbitmq, new_place, release):
    broker = new_rabbitmq(release, "--config=connection_max = 2").start()
    place = new_place(broker)
    with pika.BlockingConnection(pika.URLParameters(place.uri)):
        with pytest.raises(pika.exceptions.AMQPError):
            pika.BlockingConnection(pika.URLParameters(place.uri))
        done = place.warren("check", "--for", 0)
        assert done.returncode == 1 and "refuses new clients: node connection limit is reached" in done.stdout, done
    eventually(lambda: check(place, "--for", 0) == (0, "healthy", []), "health below the limit")
    broker.order("alarm 1")
    assert check(place, "--for", 0) == (1, "problems", ["alarm"])


@on_4_3
def test_nodes_with_suspended_listeners_are_critical_and_do_not_count_as_serving(new_rabbitmq, new_place, release):
    broker = new_rabbitmq(release, "--nodes", "3").start()
    place = new_place(broker)
    for node in 2, 3:
        broker.order(f"suspend {node}")
    done = place.warren("check", "--for", 0)
    assert done.returncode == 1 and done.stdout.count("refuses new clients: its port") == 2, done
    gate = place.warren("check", "--safe-to-stop", broker.node_name(0), "--for", 0)
    assert gate.returncode != 0 and "no: too few nodes could take over its clients" in gate.stdout, gate
    for order in "resume 2", "resume 3", "drain 3":
        broker.order(order)
    done = place.warren("check", "--for", 8)
    assert "in maintenance" in done.stdout and "critical" not in done.stdout, done


@on_4_3
def test_a_hung_job_makes_the_wait_limit_unknown_and_a_polled_queue_is_not_unused(rabbitmq, new_place, release):
    place = new_place(rabbitmq)
    for queue in "payments", "polled", "retired":
        place.declare(queue, "classic")

    def work(channel):
        if not channel.consumer_tags:
            channel.basic_qos(prefetch_count=10)
            channel.basic_consume("payments", lambda _, delivery, __, body: body == b"hangs" or channel.basic_ack(delivery.delivery_tag))
        channel.basic_publish("", "payments", b"order")

    with client(place, work):
        place.connection.sleep(20)
        place.channel.basic_publish("", "payments", b"hangs")
        for _ in range(3):
            place.channel.basic_get("polled")
            place.connection.sleep(30)
        done = place.warren("check", "--for", 0, "--max-wait", "*=60s")
        unused = place.warren("queues", "list", "--filter", "unused=true").stdout
    assert done.returncode == 69 and "could not check the wait limit of payments" in done.stderr, done
    assert "retired" in unused and "polled" not in unused, unused


@on_4_3
def test_without_history_a_check_is_not_healthy_while_messages_wait_without_progress(new_rabbitmq, new_place, release):
    broker = new_rabbitmq(release, "--plugins=rabbitmq_prometheus", "--config=management_agent.disable_metrics_collector = true").start()
    place = new_place(broker)
    options = ["--for", 6, "--timeout", 10, f"--metrics=http://127.0.0.1:{broker.ports['prometheus'][0]}"]
    place.declare("jobs.dlq", "classic")
    place.publish("jobs.dlq", 5)
    eventually(lambda: check(place, *options) == (0, "healthy", []), "health with only dead letters")
    place.declare("orphan", "classic")
    place.publish("orphan", 5)
    hold_messages(place)
    # The metrics of a queue are up to 5 s old.
    place.connection.sleep(10)
    done = place.warren("check", *options)
    assert done.returncode == 69 and "could not check the progress of jobs and orphan" in done.stderr, done
