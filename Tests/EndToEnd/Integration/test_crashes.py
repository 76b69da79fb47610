"""Kills a broker with SIGKILL at random moments while clients publish with confirms and consume with acks.

After each restart everything that is left is read. Of what was confirmed nothing may be missing: it was acknowledged by
its consumer or is there. What was acknowledged before a commit began may not return. What is there is in the order of its
publishing. The seed draws the same moments again; what the clients and the disk make of them differs from run to run.
"""
import random
import threading
import time

import pika
import pytest

from amqp import PATIENCE
from brokers import preload

PERSISTENT = pika.BasicProperties(delivery_mode=2)


class Round:
    def __init__(self, broker, first):
        self.broker = broker
        self.next = first
        self.confirmed, self.acknowledged = set(), []
        # How many of the acks the broker has read, and how many of these a later commit has taken to the disk.
        self.acks_read = self.acks_synced = 0
        self.transactions = {}
        self.begun = threading.Event()

    def publish(self):
        channel = self.broker.channel()
        channel.confirm_delivery()
        while True:
            number = self.next
            self.next += 1
            channel.basic_publish("", "crash", str(number).encode(), PERSISTENT)
            self.confirmed.add(number)
            self.begun.set()

    def consume(self):
        channel = self.broker.channel()
        channel.basic_qos(prefetch_count=20)
        for method, _, body in channel.consume("crash"):
            # Some are held, so that there is something left.
            if random.random() < 0.7:
                self.acknowledged.append(int(body))
                channel.basic_ack(method.delivery_tag)
                channel.basic_qos(prefetch_count=20)  # Its answer comes after the ack is read.
                self.acks_read = len(self.acknowledged)
            elif random.random() < 0.2:
                time.sleep(0.01)

    def commit(self):
        """Two queues in one transaction: the same number is in both or in none."""
        channel = self.broker.channel()
        channel.tx_select()
        number = 0
        while True:
            acks_read = self.acks_read
            for queue in ("left", "right"):
                channel.basic_publish("", queue, str(number).encode(), PERSISTENT)
            channel.tx_commit()
            self.transactions[number] = True
            self.acks_synced = acks_read
            number += 1

    def run(self, seconds):
        def forever(work):
            try:
                work()
            except Exception:
                pass  # It ends with its broker.

        threads = [threading.Thread(target=forever, args=(work,), daemon=True)
                   for work in (self.publish, self.consume, self.commit)]
        for thread in threads:
            thread.start()
        # On a busy machine clients need a while to connect, and a round without confirms would show nothing.
        assert self.begun.wait(PATIENCE), "no publish was confirmed"
        time.sleep(seconds)
        self.broker.kill()
        for thread in threads:
            thread.join()


def drain(broker, queue, problems):
    channel = broker.channel()
    found = []
    try:
        while True:
            method, _, body = channel.basic_get(queue, auto_ack=True)
            if method is None:
                return found
            found.append(int(body))
    except pika.exceptions.ChannelClosedByBroker as closed:
        # The broker had answered the declaration of each queue.
        problems.append(("confirmed and gone: " if closed.reply_code == 404 else "") + closed.reply_text)
        return found


def first_problems(broker, rounds, seed, environment=dict):
    """What is wrong after the first round in which something is. `environment` gives that of each start."""
    random.seed(seed)
    channel = broker.start(environment()).channel()
    for queue in ("crash", "left", "right"):
        channel.queue_declare(queue, durable=True)
    first = 0
    for number in range(rounds):
        round = Round(broker, first)
        round.run(random.uniform(0.05, 0.8))
        broker.start(environment())
        problems = []
        left = drain(broker, "crash", problems)
        missing = round.confirmed - set(round.acknowledged) - set(left)
        if missing:
            problems.append(f"confirmed and gone: {sorted(missing)[:10]}")
        back = sorted(set(left) & set(round.acknowledged[:round.acks_synced]))
        if back:
            problems.append(f"acknowledged before a commit and back: {back[:10]}")
        if left != sorted(set(left)):
            problems.append("out of order or twice")
        if any(n < first or n >= round.next for n in left):
            problems.append("never published")
        sides = drain(broker, "left", problems), drain(broker, "right", problems)
        if sides[0] != sides[1]:
            problems.append(f"half a transaction: {len(sides[0])} and {len(sides[1])}")
        if not set(round.transactions) <= set(sides[0]):
            problems.append("a committed transaction is gone")
        print(f"round {number + 1}: {len(round.confirmed)} confirmed, {len(round.acknowledged)} acknowledged, "
              f"{len(left)} left, {len(round.transactions)} committed")
        if problems:
            return problems
        # Its answer comes once it is on the disk, and what was read before it then is too.
        channel = broker.channel()
        channel.queue_declare("mark", durable=True)
        channel.queue_delete("mark")
        first = round.next
    return []


def power_loss(folder, torn):
    """Gives environments in which a broker's unsynced writes end with it. Of `torn` in a hundred such writes a part, or
    the whole without those before it, is on the disk all the same."""
    library = preload("powerloss", folder)
    return lambda: {**library, "WARREN_POWERLOSS_TORN": torn, "WARREN_POWERLOSS_SEED": random.randrange(1 << 63)}


@pytest.fixture
def rounds(pytestconfig):
    return pytestconfig.option.rounds or 8


@pytest.mark.main
def test_nothing_confirmed_or_committed_is_lost_nothing_comes_twice_and_nothing_settled_returns(new_warren, rounds, seed):
    assert first_problems(new_warren("--sync", "always"), rounds, seed) == []


def test_the_same_holds_when_the_power_fails_and_takes_all_that_was_not_synced(new_warren, rounds, seed, tmp_path):
    assert first_problems(new_warren("--sync", "always"), rounds, seed, power_loss(tmp_path, torn=20)) == []


def test_a_broker_that_does_not_sync_loses_confirmed_messages_with_the_power_and_that_is_noticed(new_warren, seed, tmp_path):
    problems = first_problems(new_warren("--sync", "os"), 20, seed, power_loss(tmp_path, torn=0))
    assert "confirmed and gone" in "; ".join(problems)
