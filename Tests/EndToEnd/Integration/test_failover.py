"""Crashes the leader of a quorum queue again and again while clients publish with confirms and consume with acks.

One pika publisher is connected to a node that survives, a consumer to the other one, and a second publisher to the
leader's node. That one turns to another node when its connection ends, or when nothing is confirmed for a second, since a
node that is cut off closes nothing. A round hurts the leader, waits until all clients go on, brings the node back and waits
until it has caught up. All connections share one thread, which waits for nothing but its sockets.

An outage is the longest time between two confirms, or two deliveries, from the last one before the fault to the moment
when all goes on. `-s` prints the outages.
"""
import json
import statistics
import subprocess
import threading
import time

import pika
import pytest
from pika.adapters.select_connection import IOLoop
from pika.adapters.utils.selector_ioloop_adapter import SelectorIOServicesAdapter

from brokers import Warren, eventually, output, tethered

PERSISTENT = pika.BasicProperties(delivery_mode=2)
QUEUE = "failover"
NODES = 3
# How long anything may take in a round.
ROUND_SECONDS = 120
# Of each publisher: messages a second, and unconfirmed messages at most.
RATE, WINDOW = 500, 100
# Confirms, or deliveries, of messages published after the fault that show that it is over.
SETTLED = 50


def wait(what, condition):
    return eventually(condition, what, ROUND_SECONDS)


class Client:
    """A connection that is opened again at the next of its ports when it ends. Lives on the loop's thread."""

    def __init__(self, world, name):
        self.world, self.name = world, name
        self.connection = self.channel = None
        self.ports = []
        self.events = []  # Times of confirms or deliveries.
        self.fresh = 0  # Those of messages that were published after the fault.
        self.is_moving = False

    def move(self, ports):
        """Goes to the first of these ports that answers; the others are for when it ends."""
        self.ports = list(ports)
        if self.connection and self.connection.is_open:
            self.is_moving = True
            self.connection.close()
        else:
            self.open()

    def open(self):
        self.channel = None
        parameters = pika.ConnectionParameters(
            "127.0.0.1", self.ports[0], heartbeat=0, socket_timeout=5, stack_timeout=10)
        connection = pika.SelectConnection(
            parameters, on_open_callback=self.opened, on_open_error_callback=self.ended,
            on_close_callback=self.ended, custom_ioloop=self.world.io)
        self.connection = connection

    def opened(self, connection):
        if connection is self.connection:
            connection.channel(on_open_callback=self.begin)

    def ended(self, connection, reason):
        if connection is not self.connection:
            return  # It was given up.
        self.channel = None
        if self.world.is_over:
            return
        if not self.is_moving:
            self.ports.append(self.ports.pop(0))
        self.is_moving = False
        # Not at once for ever: a port that refuses costs no time to ask.
        self.world.loop.call_later(0.002, self.open)

    def give_up(self):
        """Leaves a connection on which nothing comes any more as it is, and opens another."""
        old, self.connection, self.channel = self.connection, None, None
        self.ports.append(self.ports.pop(0))
        self.open()
        if old and old.is_open:
            self.world.loop.call_later(0, lambda: old.is_open and old.close())

    def note(self, number):
        now = time.perf_counter()
        self.events.append(now)
        if number >= self.world.fresh_from:
            self.fresh += 1
        return now

    @property
    def has_settled(self):
        return self.fresh >= SETTLED


class Publisher(Client):
    """Publishes at even intervals, with so many unconfirmed at most."""

    def __init__(self, world, name, patience=None):
        super().__init__(world, name)
        self.patience = patience
        self.unconfirmed = {}  # Delivery tag to number.
        self.silent_since = None

    def begin(self, channel):
        if channel.connection is not self.connection:
            return
        self.unconfirmed, self.next_tag, self.silent_since = {}, 1, None
        channel.confirm_delivery(lambda frame: self.confirmed(channel, frame))
        channel.add_on_close_callback(self.channel_closed)
        self.channel = channel
        self.due = time.perf_counter()

    def channel_closed(self, channel, reason):
        # Where the connection ended, that says more.
        if channel is self.channel and isinstance(reason, pika.exceptions.ChannelClosedByBroker):
            self.channel = None
            self.world.problems.append(f"the {self.name}'s channel was closed: {reason}")

    def turn(self, now):
        if self.channel is None or self.is_moving:
            return
        if self.patience and self.silent_since and now - self.silent_since > self.patience:
            return self.give_up()
        self.due = max(self.due, now - 0.05)
        while self.due <= now and len(self.unconfirmed) < WINDOW and not self.world.is_draining:
            self.due += 1 / RATE
            number = self.world.next
            self.world.next += 1
            # A refusal does not end the silence.
            self.silent_since = self.silent_since or now
            self.unconfirmed[self.next_tag] = number
            self.next_tag += 1
            self.channel.basic_publish("", QUEUE, str(number).encode(), PERSISTENT)

    def confirmed(self, channel, frame):
        if channel is not self.channel:
            return
        tag, multiple = frame.method.delivery_tag, frame.method.multiple
        tags = [each for each in self.unconfirmed if each <= tag] if multiple else [tag]
        numbers = [self.unconfirmed.pop(each) for each in tags]
        if isinstance(frame.method, pika.spec.Basic.Nack):
            self.world.refused.update(numbers)
            return
        self.world.confirmed.update(numbers)
        for number in numbers:
            now = self.note(number)
            self.silent_since = now if self.unconfirmed else None


class Consumer(Client):
    def begin(self, channel):
        if channel.connection is not self.connection:
            return
        self.channel = channel
        channel.basic_qos(prefetch_count=200)
        channel.basic_consume(QUEUE, self.take)
        channel.add_on_cancel_callback(lambda frame: self.world.problems.append("the consumer was cancelled"))

    def turn(self, now):
        pass

    def take(self, channel, method, properties, body):
        number = int(body)
        if number in self.world.received and not method.redelivered:
            self.world.unmarked.append(number)
        self.world.redelivered += method.redelivered
        self.world.received[number] = self.world.received.get(number, 0) + 1
        self.note(number)
        channel.basic_ack(method.delivery_tag)


class World:
    """The clients on their loop, and what they know of the messages."""

    def __init__(self):
        self.io = SelectorIOServicesAdapter(IOLoop())
        self.loop = self.io.get_native_ioloop()
        self.next, self.fresh_from = 0, 0
        self.confirmed, self.refused, self.received = set(), set(), {}
        self.unmarked, self.redelivered = [], 0
        self.problems = []
        self.is_over = self.is_draining = False
        self.publisher = Publisher(self, "publisher")
        self.consumer = Consumer(self, "consumer")
        self.reconnecting = Publisher(self, "reconnecting publisher", patience=1)
        self.clients = [self.publisher, self.consumer, self.reconnecting]
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        self.turn()
        try:
            self.loop.start()
        except Exception as error:
            self.problems.append(f"the clients ended: {error!r}")
            raise

    def turn(self):
        now = time.perf_counter()
        for client in self.clients:
            client.turn(now)
        self.loop.call_later(1 / RATE, self.turn)

    def do(self, work):
        """Does something on the loop's thread and waits for it."""
        done = threading.Event()

        def run():
            work()
            done.set()

        self.loop.add_callback_threadsafe(run)
        assert done.wait(ROUND_SECONDS), "the clients' thread stands still"

    def begin_measuring(self):
        """From here on only messages that are published now count as fresh."""
        self.fresh_from = self.next
        for client in self.clients:
            client.fresh = 0

    def settle(self, what):
        def settled():
            assert self.problems == []
            return all(client.has_settled for client in self.clients)

        try:
            wait(what, settled)
        except TimeoutError as failure:
            raise TimeoutError(f"{failure}; " + ", ".join(
                f"{client.name}: {client.fresh} since the fault" for client in self.clients)) from None


def outage(client, begin):
    """The longest time between two events of a client, from the last before `begin` on, in milliseconds."""
    events = client.events
    first = next((place for place, time in enumerate(events) if time >= begin), len(events))
    times = events[max(0, first - 1):]
    return max(after - before for before, after in zip(times, times[1:])) * 1000


def look(cluster, node, path):
    """What a node says; nothing where it does not answer now."""
    try:
        status, answer = cluster.api("GET", path, node=node, timeout=10)
    except (OSError, ValueError):
        return {}
    return answer if status == 200 else {}


def members_online(cluster, node):
    return len(look(cluster, node, f"queues/%2F/{QUEUE}").get("online", []))


def leaders(cluster, *asked):
    """The queue's leader as each of these nodes sees it, where the node knows one."""
    names = [look(cluster, node, f"queues/%2F/{QUEUE}").get("leader") for node in asked]
    return [node for name in names for node in range(NODES) if cluster.node_name(node) == name]


def wait_until_caught_up(cluster, node, asked):
    """Waits until a member has applied all that is committed now. RabbitMQ 3.10 tells only which members are online."""
    if not isinstance(cluster, Warren):
        return wait("three members", lambda: members_online(cluster, asked) == NODES)

    def members(*states):
        return [each for each in look(cluster, asked, f"queues/quorum/%2F/{QUEUE}/status") if each.get("Raft State") in states]

    goal = wait("one leader", lambda: len(found := members("leader")) == 1 and found[0])["Commit Index"]
    wait("the node to catch up", lambda: any(
        each["Node Name"] == cluster.node_name(node) and (each.get("Last Applied") or 0) >= goal
        for each in members("follower", "leader")))


def one_round(cluster, world, fault):
    """Returns the outage of each client."""
    leader = wait("a leader", lambda: leaders(cluster, *range(NODES)))[0]
    first, second = ((leader + offset) % NODES for offset in (1, 2))
    ports = cluster.ports["amqp"]
    world.do(lambda: (
        world.publisher.move([ports[first], ports[second]]), world.consumer.move([ports[second], ports[first]]),
        world.reconnecting.move([ports[leader], ports[first], ports[second]])))
    world.do(world.begin_measuring)
    world.settle("all clients at work")
    # Only the last event is needed from now on.
    world.do(lambda: [client.events.__delitem__(slice(0, -1)) for client in world.clients])

    begin = time.perf_counter()
    cluster.hurt(leader, fault)
    world.do(world.begin_measuring)
    world.settle("all clients at work again")
    outages = {client.name: outage(client, begin) for client in world.clients}
    wait("the next leader", lambda: set(leaders(cluster, first)) - {leader})

    back = time.perf_counter()
    cluster.bring_back(leader, fault)
    wait_until_caught_up(cluster, leader, first)
    print(f"{fault} of {cluster.node_name(leader)}, back in {time.perf_counter() - back:.1f} s; outages:",
          ", ".join(f"{name} {milliseconds:.0f} ms" for name, milliseconds in outages.items()))
    return outages


def fail_over(cluster, fault, rounds):
    channel = cluster.channel()
    channel.queue_declare(QUEUE, durable=True, arguments={"x-queue-type": "quorum"})
    channel.connection.close()
    wait("three members", lambda: all(members_online(cluster, node) == NODES for node in range(NODES)))
    world = World()
    world.thread.start()
    try:
        outages = [one_round(cluster, world, fault) for _ in range(rounds or 3)]
        world.is_draining = True
        wait("the last confirms", lambda: not world.publisher.unconfirmed and not world.reconnecting.unconfirmed)
        wait("all confirmed messages to be received", lambda: not world.confirmed - world.received.keys())
    finally:
        world.is_over = True
        world.loop.add_callback_threadsafe(world.loop.stop)
        world.thread.join(ROUND_SECONDS)
        print(f"{len(world.confirmed)} confirmed, {len(world.refused)} refused, {len(world.received)} received, "
              f"{world.redelivered} redelivered; lost: {sorted(world.confirmed - world.received.keys())[:10]}")
    for client in world.clients:
        times = sorted(each[client.name] for each in outages)
        print(f"{client.name}: p50 {statistics.median(times):.0f} ms, p99 {times[int(len(times) * 0.99)]:.0f} ms, "
              f"max {times[-1]:.0f} ms")
    assert [number for number in world.received if not 0 <= number < world.next] == [], "never published"
    assert world.unmarked == [], "delivered again without being marked"


@pytest.mark.parametrize("fault", [
    pytest.param("crash", marks=pytest.mark.main), "power-loss", "isolate", pytest.param("pause", marks=pytest.mark.release)])
def test_nothing_confirmed_is_lost_with_the_leader_of_a_quorum_queue_and_all_clients_go_on(cluster, fault, pytestconfig):
    fail_over(cluster, fault, pytestconfig.option.rounds)


@pytest.mark.release
def test_the_same_holds_on_rabbitmq_which_gives_figures_to_compare(new_rabbitmq, pytestconfig):
    fail_over(new_rabbitmq("3.10", "--nodes", "3").start(), "crash", pytestconfig.option.rounds)


def test_five_nodes_that_split_into_three_and_two_are_not_called_safe_and_their_healed_links_are_not_cut(binary, new_warren, tmp_path):
    cluster = new_warren("--ephemeral", "--nodes", "5", "--faults").start()
    names = [cluster.node_name(node) for node in range(5)]
    cluster.api("PUT", "queues/%2F/orders", {"durable": True, "arguments": {"x-queue-type": "quorum"}})
    small = eventually(lambda: cluster.api("GET", "queues/%2F/orders")[1].get("members"), "the members")[:2]
    large = [name for name in names if name not in small]
    node = names.index(large[0])

    def safety():
        return json.loads(output(binary, "snapshot", cluster.url(node), "--panel", "failover", "--format", "json"))["failover"]["still_safe"]

    file = tmp_path / "split.jsonl.gz"
    with subprocess.Popen(tethered([binary, "watch", "--no-history", "--record", file, cluster.url(node)]), stdout=subprocess.PIPE, text=True) as recorder:
        def wait_for_events(words, count):
            for _ in range(count):
                next(line for line in recorder.stdout if words in line)

        try:
            wait_for_events("started watching", 1)
            for link in [[one, other] for one in large for other in small]:
                cluster.api("POST", "warren/faults", {"link": link, "fault": "cut"}, node)
            wait_for_events("cannot reach a majority", 2)
            assert "3 of 5 nodes serve, but they hold too few members of orders" in safety()
            for name in small:
                cluster.api("POST", "warren/faults", {"node": name, "fault": "heal"}, node)
            wait_for_events("is back in service", 2)
        finally:
            recorder.terminate()
    links = [line for line in output(binary, "replay", file).splitlines() if line.startswith("| The link")]
    assert len(links) == 6 and not any("to the end" in line for line in links), links
