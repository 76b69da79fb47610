"""`warren messages convert`: a mirrored queue becomes a quorum queue, however the command ends."""
import contextlib
import http.client
import http.server
import itertools
import json
import random
import signal
import subprocess
import threading
import time

import pika
import pytest

from brokers import eventually, run, tethered

LONG = pytest.mark.long
MIRRORS = {"ha-mode": "all", "ha-sync-mode": "automatic"}
LIMITS = {"max-length": 100_000, "overflow": "reject-publish"}


class Relay(http.server.ThreadingHTTPServer):
    """Passes management requests on. It calls `after(verb, path)` when the broker has made a change and Warren does not know it yet.

    It calls `before(verb, path)` when the broker is about to get a request.
    """

    def __init__(self, broker):
        class Handler(http.server.BaseHTTPRequestHandler):
            def forward(handler):
                with contextlib.closing(http.client.HTTPConnection(broker.url().removeprefix("http://"), timeout=120)) as upstream:
                    body = handler.rfile.read(int(handler.headers.get("Content-Length", 0)))
                    self.before(handler.command, handler.path)
                    upstream.request(handler.command, handler.path, body, dict(handler.headers))
                    answer = upstream.getresponse()
                    body = answer.read()
                if handler.command != "GET":
                    self.after(handler.command, handler.path)
                with contextlib.suppress(ConnectionError):  # Warren may have been killed.
                    handler.send_response(answer.status)
                    for name in filter(answer.getheader, ["Content-Type", "Content-Encoding"]):
                        handler.send_header(name, answer.getheader(name))
                    handler.send_header("Content-Length", len(body))
                    handler.send_header("Connection", "close")
                    handler.end_headers()
                    handler.wfile.write(body)

            do_GET = do_PUT = do_POST = do_DELETE = forward

            def log_message(*_):
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        self.before = self.after = lambda verb, path: None
        threading.Thread(target=self.serve_forever, daemon=True).start()


def limits_of(shop):
    """The policy in force for `jobs`, without a delivery limit that no message can reach."""
    definition = shop.api("GET", "queues", "/jobs").get("effective_policy_definition") or {}
    return {key: value for key, value in definition.items() if key != "delivery-limit" or 0 <= value < 1_000_000}


class Shop:
    """A vhost whose queues are mirrored by a policy that also limits them."""

    def __init__(self, place):
        self.place, self.channel, self.relay = place, place.channel, Relay(place.broker)
        place.configure(url=f"http://127.0.0.1:{self.relay.server_port}")
        self.api, self.policy = place.api, place.policy
        self.policy("ha", "^jobs", {**MIRRORS, **LIMITS})
        self.channel.exchange_declare("shop", "topic", durable=True)

    def fill(self, queue, count, **arguments):
        """Returns the routing key and body of each message. Some have the queue's own name as their key."""
        self.channel.queue_declare(queue, durable=True, arguments=arguments)
        self.channel.queue_bind(queue, "shop", f"{queue}.*")
        sent = [(f"{queue}.{number % 7}" if number % 5 else queue, b"%d" % number) for number in range(count)]
        for key, body in sent:
            self.channel.basic_publish("" if key == queue else "shop", key, body, pika.BasicProperties(delivery_mode=2))
        self.place.wait(queue, count)
        return sent

    def take(self, queue):
        count, channel = self.place.ready(queue), self.place.connection.channel()
        channel.basic_qos(prefetch_count=1000)
        taken = []
        for delivery, _, body in itertools.islice(channel.consume(queue), count):
            taken.append((delivery.routing_key, body))
            channel.basic_ack(delivery.delivery_tag)
        channel.close()
        return taken

    def types(self):
        return {queue["name"]: queue["type"] for queue in self.api("GET", "queues", "?disable_stats=true") if not queue["exclusive"]}

    def bindings(self):
        return sorted((one["source"], one["routing_key"], one["destination"]) for one in self.api("GET", "bindings") if one["source"])

    def convert(self, *words):
        return self.place.messages("convert", *words, "--yes")

    def killed(self, queues, changes, delay=0, counting=""):
        """Kills the command `delay` seconds after so many changes whose request contains `counting`. Returns it, with its output."""
        command = subprocess.Popen(self.place.command("convert", *queues, "--yes"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        left = itertools.count(changes - 1, -1)

        def count(verb, path):
            if counting in f"{verb} {path}" and next(left) == 0:
                threading.Timer(delay, command.kill).start() if delay else command.kill()

        self.relay.after = count
        command.said = command.communicate(timeout=1200)[0]
        self.relay.after = lambda verb, path: None
        return command

    def problems(self):
        check = run(*tethered([self.place.binary, "check", "--context", self.place.vhost, "--for", "2", "--format", "json"], self.place.environment))
        return [problem["kind"] for problem in json.loads(check.stdout)["problems"]]


@pytest.fixture(params=["warren", pytest.param("3.13", marks=LONG)])
def shop(request, new_warren, new_rabbitmq, new_place):
    broker = new_warren("--nodes", "3") if request.param == "warren" else new_rabbitmq(request.param, "--nodes", "3")
    shop = Shop(new_place(broker.start()))
    yield shop
    shop.relay.shutdown()
    shop.relay.server_close()


def firsts(messages):
    return list(dict.fromkeys(messages))


def test_a_queue_keeps_its_name_bindings_settings_and_messages_even_if_the_command_is_killed(shop):
    sent = shop.fill("jobs", 3000, **{"x-max-priority": 5, "x-dead-letter-exchange": "amq.fanout"})
    bindings = shop.bindings()
    plan = shop.place.messages("convert", "jobs", "--dry-run")
    assert "x-queue-type=quorum and without x-max-priority" in plan.stdout and "max-length=100000" in plan.stdout, plan
    assert shop.types() == {"jobs": "classic"}
    assert shop.killed(["jobs"], changes=9).returncode == -signal.SIGKILL
    assert "unfinished-conversion" in shop.problems()
    result = shop.convert("jobs")
    assert result.returncode == 0 and "may be duplicated" in result.stdout, result
    assert shop.types() == {"jobs": "quorum"} and shop.bindings() == bindings
    assert [exchange for exchange in shop.api("GET", "exchanges") if exchange["name"].startswith("warren.")] == []
    shop.channel.queue_declare("jobs", durable=True, arguments={"x-queue-type": "quorum", "x-dead-letter-exchange": "amq.fanout"})
    eventually(lambda: limits_of(shop) == LIMITS, "the policy's limits")
    assert shop.take("jobs") == sent
    assert "already a quorum queue" in shop.convert("jobs").stdout


def test_a_client_that_declares_the_queue_in_between_gets_all_messages_back(shop):
    sent, bindings = shop.fill("jobs", 200), shop.bindings()

    def redeclare(verb, path):
        if verb == "DELETE" and f"/queues/{shop.place.vhost}/jobs?" in path:
            shop.api("PUT", "queues", "/jobs", {"durable": True})

    shop.relay.after = redeclare
    result = shop.convert("jobs")
    assert result.returncode == 1 and "rolled back: a client has declared it again as a classic queue" in result.stdout, result
    assert shop.types() == {"jobs": "classic"} and shop.bindings() == bindings and shop.take("jobs") == sent
    assert [policy["name"] for policy in shop.api("GET", "policies")] == ["ha"]


@LONG
@pytest.mark.parametrize("is_redeclared", [False, True])
def test_the_new_queue_gets_its_policy_even_if_someone_else_has_deleted_the_classic_one(shop, is_redeclared):
    shop.fill("jobs", 10)
    assert shop.killed(["jobs"], changes=1, counting="PUT /api/queues/").returncode == -signal.SIGKILL
    shop.channel.queue_delete("jobs")
    if is_redeclared:
        shop.channel.queue_declare("jobs", durable=True, arguments={"x-queue-type": "quorum"})
    result = shop.convert("jobs")
    assert result.returncode == 0 and shop.types() == {"jobs": "quorum"}, result
    eventually(lambda: limits_of(shop) == LIMITS, "the policy's limits")


@LONG
def test_a_resumed_conversion_puts_no_limit_on_a_quorum_queue_that_a_client_has_filled_beyond_it(shop):
    shop.policy("ha", "^jobs", {**MIRRORS, "max-length": 20})
    shop.fill("jobs", 0)
    assert shop.killed(["jobs"], changes=1, counting="PUT /api/queues/").returncode == -signal.SIGKILL
    shop.channel.queue_delete("jobs")
    sent = shop.fill("jobs", 50, **{"x-queue-type": "quorum"})
    result = shop.convert("jobs")
    assert result.returncode == 1 and "max-length=20" in result.stderr and "50 messages would not fit" in result.stdout, result
    assert shop.take("jobs") == sent and shop.convert("jobs").returncode == 0


@LONG
def test_a_policy_that_was_cleared_while_the_messages_came_back_stays_cleared(shop):
    sent = shop.fill("jobs", 10)
    assert shop.killed(["jobs"], changes=2, counting="/e/warren.convert.jobs/q/jobs").returncode == -signal.SIGKILL
    shop.api("DELETE", "policies", "/quorum.jobs")
    assert shop.convert("jobs").returncode == 0 and shop.take("jobs") == sent
    assert [policy["name"] for policy in shop.api("GET", "policies")] == ["ha"]


@LONG
def test_a_message_that_cannot_be_moved_rolls_the_conversion_back(shop):
    sent, bindings = shop.fill("jobs", 200), shop.bindings()
    shop.place.broker.api("PUT", "users/other", {"password": "secret", "tags": ""})
    shop.api("PUT", "permissions", "/other", dict.fromkeys(["configure", "write", "read"], ".*"))
    with pika.BlockingConnection(pika.URLParameters(shop.place.uri.replace("guest:guest", "other:secret"))) as other:
        other.channel().basic_publish("", "jobs", b"signed", pika.BasicProperties(user_id="other"))
    result = shop.convert("jobs")
    assert result.returncode == 1 and "rolled back" in result.stdout and "user-id belongs to another user" in result.stdout, result
    assert shop.types() == {"jobs": "classic"} and shop.bindings() == bindings
    assert shop.take("jobs") == [("jobs", b"signed")] + sent


@LONG
def test_a_user_who_could_not_bind_the_new_queue_changes_nothing(shop):
    shop.channel.queue_declare("jobs", durable=True)
    shop.place.broker.api("PUT", "users/narrow", {"password": "secret", "tags": "policymaker"})
    shop.api("PUT", "permissions", "/narrow", {"configure": ".*", "write": "^(warren|amq)", "read": ".*"})
    shop.place.environment.update(WARREN_USER="narrow", WARREN_PASSWORD="secret")
    # RabbitMQ shows its listeners only to a user with the monitoring tag.
    result = shop.convert("jobs", "--amqp", f"amqp://127.0.0.1:{shop.place.broker.ports['amqp'][0]}")
    assert result.returncode != 0 and "Converts jobs" in result.stderr and shop.types() == {"jobs": "classic"}, result


@LONG
def test_an_active_consumer_is_named_and_not_closed(shop):
    shop.fill("jobs", 10)
    parameters = pika.URLParameters(f"{shop.place.uri}?heartbeat=0")
    parameters.client_properties = {"connection_name": "packer"}
    with pika.BlockingConnection(parameters) as client:
        client.channel().basic_consume("jobs", lambda *_: None)
        result = shop.convert("jobs")
        assert result.returncode == 1 and "it is consumed by packer (user guest on 127.0.0.1" in result.stderr, result
        client.process_data_events()
        assert shop.types() == {"jobs": "classic"} and shop.channel.queue_declare("jobs", passive=True).method.consumer_count == 1


@LONG
def test_the_same_command_finishes_after_a_kill_at_every_step(shop):
    for step in itertools.count(1):
        queue = f"jobs-{step}"
        sent, bindings = shop.fill(queue, 50), shop.bindings()
        was_killed = shop.killed([queue], changes=step).returncode != 0
        result = shop.convert(queue)
        assert result.returncode == 0, (step, result)
        assert set(shop.types().values()) == {"quorum"} and len(shop.types()) == step and shop.bindings() == bindings
        assert shop.take(queue) == sent
        if not was_killed:
            return print(f"killed after each of {step - 1} changes")


@LONG
def test_duplicates_are_announced_even_if_the_run_that_resumes_is_killed_after_its_last_change(shop):
    shop.fill("jobs", 50)
    shop.killed(["jobs"], changes=9)
    resumed = shop.killed(["jobs"], changes=1, counting=f"DELETE /api/queues/{shop.place.vhost}/warren.convert.jobs")
    assert resumed.returncode == -signal.SIGKILL and "already a quorum queue" in shop.convert("jobs").stdout
    assert "jobs: resuming; up to 1,000 messages may be duplicated" in resumed.said


@LONG
def test_twenty_queues_killed_at_twenty_random_moments_lose_nothing_and_keep_their_order(shop, seed):
    chance = random.Random(seed)
    sent = {f"jobs-{number}": shop.fill(f"jobs-{number}", chance.randint(3000, 9000)) for number in range(20)}
    bindings, said = shop.bindings(), ""
    for _ in range(20):
        # Every second kill comes within a few hundred milliseconds of a change, when messages may be on their way.
        command = shop.killed(list(sent), changes=chance.randint(1, 16), delay=chance.choice([0, chance.uniform(0.02, 0.4)]))
        assert command.returncode == -signal.SIGKILL, command.said
        said += command.said
    last = shop.convert(*sent)
    assert last.returncode == 0, last
    assert shop.types() == dict.fromkeys(sent, "quorum") and shop.bindings() == bindings
    duplicates = {}
    for queue, messages in sent.items():
        taken = shop.take(queue)
        assert firsts(taken) == messages, queue
        if len(taken) > len(messages):
            duplicates[queue] = len(taken) - len(messages)
            assert any(line.startswith(f"{queue}: ") and "may be duplicated" in line for line in (said + last.stdout).splitlines())
    print(f"{sum(map(len, sent.values()))} messages, 20 kills, none lost, all in order; announced duplicates: {duplicates}")


@LONG
def test_a_publisher_that_starts_midway_loses_nothing_that_was_confirmed(shop):
    sent, confirmed, has_begun, has_ended = shop.fill("jobs", 5000), [], threading.Event(), threading.Event()

    def publish():
        with pika.BlockingConnection(pika.URLParameters(f"{shop.place.uri}?heartbeat=0")) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            has_begun.wait(120)
            for number in itertools.takewhile(lambda _: not has_ended.is_set(), itertools.count()):
                with contextlib.suppress(pika.exceptions.NackError):
                    channel.basic_publish("shop", "jobs.late", b"late %d" % number, pika.BasicProperties(delivery_mode=2))
                    confirmed.append(("jobs.late", b"late %d" % number))
                time.sleep(0.002)

    publisher = threading.Thread(target=publish)
    publisher.start()
    shop.relay.after = lambda verb, path: has_begun.set()
    result = shop.convert("jobs")
    has_ended.set()
    publisher.join()
    assert result.returncode == 1 and "arrived meanwhile and may be duplicated or out of order" in result.stdout, result
    taken = shop.take("jobs")
    assert len(confirmed) > 100 and set(confirmed) <= set(taken) and [one for one in taken if one[0] != "jobs.late"] == sent
    print(f"{len(confirmed)} confirmed during the conversion, none lost, {len(taken) - len(set(taken))} duplicated")


def test_an_import_can_strip_the_mirroring_keys(warren, new_place):
    place = new_place(warren)
    policies = [{"name": name, "pattern": name, "definition": {**MIRRORS, **rest}} for name, rest in [("a", {"max-length": 5}), ("b", {})]]
    (place.folder / "old.json").write_text(json.dumps({"policies": policies}))
    words = ["definitions", "import", place.folder / "old.json", "--context", place.vhost, "--vhost", place.vhost, "--strip-mirroring", "--yes"]
    assert run(*tethered([place.binary, *words], place.environment)).returncode == 0
    assert [(policy["name"], policy["definition"]) for policy in warren.api("GET", f"policies/{place.vhost}")[1]] == [("a", {"max-length": 5})]
