"""A quorum queue that is slow to answer or to commit, on three nodes of RabbitMQ 4.3."""
import threading
import urllib.parse

import pika
import pytest

from brokers import RabbitMQ
from link import Tap
from terminal import Console

QUEUE_DECLARE, BASIC_ACK = (50, 10), (60, 80)
LEADER, FOLLOWERS = [1], [0, 2]
pytestmark = [pytest.mark.long, pytest.mark.xdist_group("slow queues")]


@pytest.fixture(scope="module")
def three_nodes():
    with RabbitMQ("4.3", "--nodes", "3") as broker:
        yield broker.start()


@pytest.fixture
def place(new_place, three_nodes):
    """It has the quorum queue `slow`, whose leader is not on the node that Warren uses."""
    place = new_place(three_nodes)
    with pika.BlockingConnection(pika.URLParameters(three_nodes.uri(place.vhost, LEADER[0]))) as connection:
        connection.channel().queue_declare("slow", durable=True, arguments={"x-queue-type": "quorum"})
    return place


class Pause(Tap):
    """Pauses some nodes once, just before a method, from the moment when it is armed."""

    def __init__(self, broker, nodes, seconds, method):
        super().__init__(broker.ports["amqp"][0], self.pause)
        self.broker, self.nodes, self.method, self.is_armed = broker, nodes, method, False
        self.resumption = threading.Timer(seconds, broker.resume, [nodes])

    def pause(self, method):
        if self.is_armed and method == self.method:
            self.is_armed = False
            self.broker.pause(self.nodes)
            self.resumption.start()

    def __exit__(self, *_):
        # This fails if the pause has never begun.
        self.resumption.join()
        super().__exit__()


def test_a_purge_of_no_messages_asks_again_although_the_late_leader_seems_to_have_none(place):
    place.wait_for_statistics("slow", 0)
    with Pause(place.broker, LEADER, 0.4, QUEUE_DECLARE) as pause:
        place.configure(amqp=pause.uri)
        with Console(place.folder, place.binary, "queues", "purge", "slow", "--context", place.vhost) as purge:
            purge.read_until("[y/N]")
            place.publish("slow", 2_000)
            pause.is_armed = True
            purge.press("y\n")
            purge.read_until("Asking again")
    assert place.ready("slow") == 2_000


def test_a_queue_that_was_seen_as_empty_is_not_deleted_although_the_late_leader_seems_to_have_no_messages(place):
    place.wait_for_statistics("slow", 0)
    with Pause(place.broker, LEADER, 0.4, QUEUE_DECLARE) as pause:
        place.configure(amqp=pause.uri)
        with place.console("slow") as console:
            console.press("\x04")
            console.expect("Delete queue", "Cancel")
            place.publish("slow", 200)
            pause.is_armed = True
            console.press("y")
            console.expect("200")
    assert place.ready("slow") == 200


@pytest.mark.parametrize("only, sent_back", [([], 600), (["--only", "odd"], 300)])
def test_dead_letters_at_their_limit_are_each_in_one_queue_after_the_queue_could_not_commit_for_12_seconds(place, only, sent_back):
    place.policy("fragile", "^slow$", {"delivery-limit": 0})
    place.declare("work", "classic")
    death = {"count": 1, "reason": "rejected", "queue": "work", "exchange": "", "routing-keys": ["work"]}
    for number in range(600):
        place.channel.basic_publish("", "slow", f"{number} {'odd' * (number % 2)}", pika.BasicProperties(headers={"x-death": [death]}))
    place.wait("slow", 600)
    with Pause(place.broker, FOLLOWERS, 12, BASIC_ACK) as pause:
        pause.is_armed = True
        done = place.messages("move", "slow", "--to-origin", *only, "--yes", "--amqp", pause.uri)
    assert done.returncode == 0 and (len(place.take("work")), len(place.take("slow"))) == (sent_back, 600 - sent_back), done


@pytest.mark.parametrize("name", ["orders", "Bestellungen (groß) 注文", "long." * 51], ids=["plain", "unusual", "long"])
def test_a_queue_that_another_node_leads_is_not_taken_for_empty(place, name):
    with pika.BlockingConnection(pika.URLParameters(place.broker.uri(place.vhost, LEADER[0]))) as connection:
        connection.channel().queue_declare(name, durable=True, arguments={"x-queue-type": "quorum"})
    place.publish(name, 40)
    place.wait_for_statistics(urllib.parse.quote(name), 40)
    plan = place.warren("queues", "purge", name, "--dry-run")
    assert "40 ready will be deleted" in plan.stdout, plan
