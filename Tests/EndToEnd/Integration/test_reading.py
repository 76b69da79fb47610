"""Which requests the commands send, and what they make of lists that are long, slow or from two brokers."""

import re

import pytest

from brokers import eventually, run
from link import Link
from watcher import Watcher

pytestmark = pytest.mark.parametrize("release", ["4.3"], indirect=True)
# A request for all queues or bindings of a vhost, or of the broker.
LONG_LIST = re.compile(r"GET /api/(queues|bindings)(/[^/?]+)?(\?.*)?")


class Disguise(Link):
    """Makes a broker claim a number of queues, and applies `replacements` to each of its answers."""

    def __init__(self, broker, queues=50, replacements=()):
        super().__init__(broker.ports["http"][0], edit=self.disguise)
        self.queues, self.replacements = queues, replacements

    def disguise(self, path, text):
        for pattern, replacement in self.replacements:
            text = re.sub(pattern, replacement, text)
        return re.sub(r'"queues":\d+', f'"queues":{self.queues}', text) if path == "/api/overview" else text


def add_orders(place):
    place.declare("orders.dlq", "classic")
    place.declare("orders", "classic", dead_letter_exchange="", dead_letter_routing_key="orders.dlq")
    return place


@pytest.fixture
def place(new_place, rabbitmq):
    return add_orders(new_place(rabbitmq))


def requests_of(place, queues, *words, replacements=()):
    with Disguise(place.broker, queues, replacements) as link:
        place.configure(url=link.url)
        done = place.warren(*words)
    return done, [request.replace(place.vhost, "V") for request in link.requests]


# By the words of a command and the broker's queues: its requests, and how many of them are long lists.
REQUESTS = {
    ("queues list", 50): (11, 2),
    ("queues declare a", 50): (14, 1),
    ("queues declare b", 3000): (14, 0),
    ("queues declare c --dead-letter-queue", 3000): (17, 0),
    ("queues purge orders --yes", 50): (12, 2),
    ("queues purge orders --yes", 3000): (15, 0),
    ("audit", 3000): (19, 3),
}


def test_each_command_keeps_to_its_requests(new_rabbitmq, new_place, release):
    place = add_orders(new_place(new_rabbitmq(release).start()))
    # Unknown totals cost a list, and a listed channel costs a request for the name of its client.
    eventually(lambda: place.broker.api("GET", "overview")[1]["queue_totals"].get("messages") == 0, "the totals")
    eventually(lambda: place.broker.api("GET", "channels")[1], "the test's own channel")
    counted = {}
    for words, queues in REQUESTS:
        done, requests = requests_of(place, queues, *words.split())
        print(words, done.stderr, *requests, sep="\n")
        counted[words, queues] = (len(requests), len(list(filter(LONG_LIST.fullmatch, requests))))
    assert counted == REQUESTS


def test_raising_the_limit_of_one_queue_reads_no_long_list(place):
    place.policy("limits", "^orders", {"max-length": 10, "overflow": "reject-publish"})
    done, requests = requests_of(place, 3000, "queues", "edit", "orders", "--max-length", "20", "--yes")
    print(*requests, sep="\n")
    assert done.returncode == 0 and "PUT /api/policies/V/orders" in requests, done
    assert not list(filter(LONG_LIST.fullmatch, requests))


def test_a_move_reads_each_list_once(place):
    place.publish("orders.dlq", 5)
    done, requests = requests_of(place, 3000, "messages", "move", "orders.dlq", "--to", "orders", "--yes")
    assert done.returncode == 0, done
    assert sorted(filter(LONG_LIST.fullmatch, requests)) == ["GET /api/bindings/V", "GET /api/queues/V?disable_stats=true"]


@pytest.mark.parametrize("queues", [50, 3000])
@pytest.mark.parametrize("name", ["orders.retry", "behind.the.dead.letters", "behind.an.exchange"])
def test_a_purge_names_a_delay_queue_on_a_broker_of_any_size(place, name, queues):
    place.channel.queue_delete("orders")
    is_in_loop = name == "behind.the.dead.letters"
    place.declare("orders", "classic", **({"dead_letter_exchange": "", "dead_letter_routing_key": name} if is_in_loop else {}))
    exchange = "delay-delivery" if name == "behind.an.exchange" else ""
    if exchange:
        place.bind("orders", exchange)
    place.declare(name, "classic", message_ttl=600_000, dead_letter_exchange=exchange, dead_letter_routing_key="orders")
    place.publish(name, 3)
    done, _ = requests_of(place, queues, "queues", "purge", "orders", "--yes")
    assert f"up to 3 messages that may arrive later from {name}" in done.stdout + done.stderr


@pytest.mark.parametrize(("option", "words"), [("--dry-run", "may arrive later from parked"), ("--yes", "Not checked: whether")])
def test_a_delay_queue_without_a_sign_is_named_or_called_not_checked(place, option, words):
    place.declare("parked", "classic", message_ttl=600_000, dead_letter_exchange="", dead_letter_routing_key="orders")
    place.publish("parked", 3)
    eventually(lambda: place.broker.api("GET", "overview")[1]["queue_totals"].get("messages"), "the statistics")
    done, _ = requests_of(place, 3000, "queues", "purge", "orders", option)
    assert words in done.stdout + done.stderr


def test_a_new_queue_that_would_drop_dead_letters_is_named_on_a_large_broker(place):
    place.channel.queue_delete("orders.dlq")
    done, _ = requests_of(place, 3000, "queues", "declare", "orders.dlq", "--max-length", "5", "--dry-run")
    assert "are lost when that queue is full" in done.stdout + done.stderr


def test_a_declaration_is_audited_on_a_large_broker(place):
    done, _ = requests_of(place, 3000, "queues", "declare", "new", "--argument", "x-dead-letter-exchange=gone", "--dry-run")
    assert "the exchange gone does not exist" in done.stdout + done.stderr


def test_a_limit_on_a_missing_dead_letter_queue_is_named_on_a_large_broker(place):
    place.channel.queue_delete("orders.dlq")
    place.policy("cap", "dlq", {"max-length": 5})
    done, _ = requests_of(place, 3000, "queues", "declare", "orders.dlq", "--dry-run")
    assert "max-length=5" in done.stdout + done.stderr


def test_a_purge_spares_the_retries_that_lavinmq_keeps(place):
    place.declare("mq.retry-orders", "classic")
    place.publish("mq.retry-orders", 4)
    place.wait_for_statistics("mq.retry-orders", 4)
    as_lavinmq = [('"rabbitmq_version":"[^"]*"', '"lavinmq_version":"2.12.0"'), ('"mq.retry-', '"amq.retry-')]
    with Disguise(place.broker, replacements=as_lavinmq) as link:
        link.route = lambda path: path.replace("/amq.retry-", "/mq.retry-")
        place.configure(url=link.url)
        done = place.warren("queues", "purge", "orders", "--dry-run")
    assert "Not purged: 4 delayed messages" in done.stdout + done.stderr


def test_a_move_adds_no_65th_blind_copy_where_the_broker_would_refuse_it(place):
    place.declare("plain", "classic")
    place.declare("target", "classic")
    place.bind("plain", "shop")
    place.publish("key", 1, exchange="shop", headers={"CC": [f"key{number}" for number in range(64)]})
    words = ["messages", "move", "plain", "--to", "target", "--yes"]
    done, _ = requests_of(place, 50, *words, replacements=[(r'"4\.3\.\d+"', '"4.3.8"')])
    assert done.returncode == 0, done
    # The other way, with the original key, would add the queue's name to the 64 keys.
    assert [method.routing_key for method, *_ in place.take("target")] == ["target"]


def test_a_json_snapshot_has_all_queues(release, new_place, warren):
    place = new_place(warren)
    for number in range(520):
        place.channel.queue_declare(f"q{number:03}")
    done = place.warren("snapshot", "--panel", "queues", "--format", "json")
    assert len(set(re.findall(r'"(q\d{3})"', done.stdout))) == 520, done.stderr


@pytest.mark.parametrize("panel", ["exchanges", "connections", "channels", "users"])
def test_a_snapshot_of_another_list_does_not_list_the_queues(place, panel):
    done, requests = requests_of(place, 3000, "snapshot", "--panel", panel, "--format", "json")
    assert done.returncode == 0, done
    assert [request for request in requests if "/api/queues" in request] == []


def test_a_snapshot_of_the_permissions_is_the_matrix(place):
    place.api("PUT", "users", body={"password": "secret", "tags": ""})
    place.api("PUT", "permissions", f"/{place.vhost}", {"configure": "", "write": "^orders", "read": ".*"})
    head, *rows = (line.split() for line in place.warren("snapshot", "--panel", "permissions").stdout.splitlines())
    assert head == ["USER", place.vhost]
    assert ["guest", "CWR"] in rows and [place.vhost, "-wR"] in [row[:2] for row in rows]


@pytest.mark.parametrize(
    "difference", [("warrentest@localhost", "other@localhost"), ("rabbitmq-cluster-id-", "another-id-")], ids=["name", "id"]
)
def test_two_brokers_in_one_context_are_one_critical_problem(binary, rabbitmq, tmp_path, difference):
    with Disguise(rabbitmq, replacements=[difference]) as other:
        with Watcher(binary, tmp_path, rabbitmq.url(), other.url) as watcher:
            watcher.says("2 brokers that are not one cluster answer at these addresses")
            assert not re.search("removed from the cluster|joined", watcher.output.read_text())
        done = run(binary, "check", rabbitmq.url(), other.url, "--format", "json")
    assert done.returncode == 1 and '"two-brokers"' in done.stdout, done
