"""Makes a random sequence of steps from a seed.

Each sequence uses a random part of the features, so that these meet often. It holds what clients really send, and the
mistakes that they really make. It holds nothing that makes a process of RabbitMQ fail.
"""

import random

from fuzzer.steps import REPLY_ADDRESS, REPLY_QUEUE, step

# The share of sequences that use each feature.
FEATURES = {
    "alternate-exchange": 0.2, "at-least-once": 0.3, "auto-delete": 0.25, "cc": 0.25, "close": 0.5, "confirms": 0.4,
    "consumer-priority": 0.3, "dead-letters": 0.5, "delete": 0.4, "delivery-limit": 0.5, "exchanges": 0.6,
    "exclusive": 0.25, "global-prefetch": 0.25, "hints": 0.2, "length-limit": 0.4, "line-feeds": 0.1, "long-ttl": 0.2,
    "mistakes": 0.4, "no-wait": 0.2, "prefetch": 0.7, "priority": 0.3, "quorum": 0.35, "recover": 0.3, "reply-to": 0.15,
    "server-named": 0.15, "single-active": 0.2, "transactions": 0.3, "ttl-0": 0.2,
}
STEPS = 30
CHANNELS = ["A1", "A1", "A1", "A2", "B1", "B1"]
KEYS = ["a", "b", "a.b", "a.b.c", ""]
PATTERNS = KEYS + ["#", "*", "a.*", "a.#", "#.b", "*.*.c"]
HOUR_MS = 3_600_000


def sequence(seed, without=()):
    return Generator(seed, without).sequence()


class Generator:
    """Knows what it has asked for, not what the broker has done: some steps fail, which is wanted."""

    def __init__(self, seed, without):
        self.random = random.Random(seed)
        self.features = {name for name, share in FEATURES.items() if self.chance(share)} - set(without)
        self.names = [f"q{number}" for number in range(1, self.pick(1, 2, 2, 3) + 1)]
        self.exchanges = {}
        if self.uses("exchanges"):
            self.exchanges = {name: self.exchange_fields(name) for name in ["x1", "x2"][:self.pick(1, 2)]}
        self.queues = {name: self.queue_fields(name) for name in self.names}
        self.bindings = []
        self.consumers = []
        self.takers = []
        self.transactional = []
        self.messages = 0

    def sequence(self):
        steps = [self.step("exchange.declare", **fields) for fields in self.exchanges.values()]
        steps += [self.step("queue.declare", **fields) for fields in self.queues.values()]
        steps += [self.bind() for _ in range(2 * len(self.exchanges))]
        weights = {self.publish: 10, self.consume: 4, self.get: 3, self.settle: 9, self.cancel: 1, self.declare: 1}
        for feature, kind, weight in [
            ("close", self.close, 1.5), ("confirms", self.confirm, 1.5), ("delete", self.delete, 1.5),
            ("exchanges", self.bind, 2), ("exchanges", self.unbind, 0.7), ("global-prefetch", self.global_prefetch, 2),
            ("line-feeds", self.line_feed, 1), ("mistakes", self.mistake, 2), ("prefetch", self.prefetch, 2),
            ("recover", self.recover, 1.5), ("reply-to", self.reply_to, 8), ("server-named", self.server_named, 3),
            ("transactions", self.transact, 5),
        ]:
            if self.uses(feature):
                weights[kind] = weight
        steps += [kind() for kind in self.random.choices(list(weights), list(weights.values()), k=STEPS)]
        # Shows what the queues still hold, and in which order.
        return steps + [step("C1", "basic.consume", queue=name, consumer_tag=name) for name in self.names]

    # Chance

    def chance(self, share):
        return self.random.random() < share

    def pick(self, *choices):
        return self.random.choice(choices)

    def uses(self, feature, share=1):
        return feature in self.features and self.chance(share)

    def step(self, method, channel=None, **fields):
        """A step without the fields that are off."""
        fields = {name: value for name, value in fields.items() if not (value is False or value in (None, {}))}
        return step(channel or self.pick(*CHANNELS), method, **fields)

    def queue(self):
        return self.pick(*self.names)

    def no_wait(self):
        return self.uses("no-wait", 0.3)

    # Declarations

    def exchange_fields(self, name):
        arguments = {}
        if self.uses("alternate-exchange", 0.7):
            arguments["alternate-exchange"] = self.pick("x1", "x2")
        return dict(
            exchange=name, type=self.pick("direct", "fanout", "topic", "headers"), durable=self.chance(0.3),
            auto_delete=self.uses("auto-delete", 0.5), internal=name == "x2" and self.chance(0.1), arguments=arguments)

    def queue_fields(self, name):
        is_quorum = self.uses("quorum", 0.7)
        arguments = self.quorum_arguments() if is_quorum else self.classic_arguments()
        if self.uses("length-limit", 0.7):
            arguments.update(self.pick({"x-max-length": self.pick(0, 1, 2, 3)}, {"x-max-length-bytes": self.pick(4, 9)}))
            if not is_quorum and self.chance(0.5):
                arguments["x-overflow"] = self.pick("drop-head", "reject-publish", "reject-publish-dlx")
        # Only one queue dead-letters: the dead letters of two would race.
        if name == "q1" and self.uses("dead-letters"):
            exchange = arguments["x-dead-letter-exchange"] = self.pick("", *self.exchanges)
            if self.chance(0.6 if exchange else 0.9):
                arguments["x-dead-letter-routing-key"] = self.pick(*KEYS) if exchange else self.names[-1]
            if is_quorum and not self.uses("length-limit") and self.uses("at-least-once"):
                arguments.update({"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"})
        if self.uses("single-active", 0.7):
            arguments["x-single-active-consumer"] = True
        if self.uses("long-ttl", 0.7):
            arguments[self.pick("x-message-ttl", "x-expires")] = self.pick(HOUR_MS, 40_000 * HOUR_MS)
        if is_quorum:
            return dict(queue=name, durable=True, arguments=arguments)
        return dict(
            queue=name, durable=self.chance(0.3), exclusive=self.uses("exclusive", 0.3),
            auto_delete=self.uses("auto-delete", 0.5), arguments=arguments)

    def classic_arguments(self):
        arguments = {}
        if self.uses("priority", 0.8):
            arguments["x-max-priority"] = self.pick(0, 1, 3, 3, 10)
        if self.uses("ttl-0", 0.4):
            arguments["x-message-ttl"] = 0
        if self.uses("hints", 0.7):
            arguments.update(self.pick({"x-queue-mode": "lazy"}, {"x-queue-mode": "default"}, {"x-queue-version": 2}))
        return arguments

    def quorum_arguments(self):
        arguments = {"x-queue-type": "quorum"}
        if self.uses("delivery-limit", 0.8):
            arguments["x-delivery-limit"] = self.pick(0, 1, 2)
        if self.uses("hints", 0.7):
            arguments[self.pick("x-max-in-memory-length", "x-max-in-memory-bytes")] = self.pick(0, 2)
        return arguments

    def declare(self):
        if self.exchanges and self.chance(0.3):
            return self.step("exchange.declare", **self.pick(*self.exchanges.values()), nowait=self.no_wait())
        if self.chance(0.2):
            return self.step("queue.declare", queue=self.queue(), passive=True)
        return self.step("queue.declare", **self.queues[self.queue()], nowait=self.no_wait())

    def delete(self):
        if self.exchanges and self.chance(0.3):
            return self.step("exchange.delete", exchange=self.pick(*self.exchanges), if_unused=self.chance(0.3))
        if self.chance(0.5):
            return self.step("queue.purge", queue=self.queue(), nowait=self.no_wait())
        return self.step(
            "queue.delete", queue=self.queue(), if_unused=self.chance(0.2), if_empty=self.chance(0.2),
            nowait=self.no_wait())

    def bind(self):
        source = self.pick(*self.exchanges)
        kind = self.exchanges[source]["type"]
        fields = {"routing_key": self.pick(*(PATTERNS if kind == "topic" else KEYS))}
        if kind == "headers":
            fields["arguments"] = self.headers()
            if self.chance(0.7):
                fields["arguments"]["x-match"] = self.pick("all", "any", "all-with-x", "any-with-x")
        if self.chance(0.2):
            self.bindings.append(("exchange", dict(fields, source=source, destination=self.pick(*self.exchanges))))
        else:
            self.bindings.append(("queue", dict(fields, exchange=source, queue=self.queue())))
        kind, fields = self.bindings[-1]
        return self.step(f"{kind}.bind", **fields, nowait=self.no_wait())

    def unbind(self):
        kind, fields = self.pick(*self.bindings)
        return self.step(f"{kind}.unbind", **fields)

    def server_named(self):
        """An empty name asks for a new name, or means the queue that the channel has last declared."""
        return self.pick(
            lambda: self.step("queue.declare", "A1", queue="", exclusive=True, auto_delete=self.chance(0.5)),
            lambda: self.step("queue.bind", "A1", queue="", exchange=self.pick("amq.fanout", *self.exchanges)),
            lambda: self.step("basic.publish", exchange="amq.fanout", bodies=self.bodies()),
            lambda: self.step(self.pick("basic.get", "queue.purge", "queue.delete"), "A1", queue=""),
            lambda: self.consume("A1", ""))()

    def line_feed(self):
        name = self.queue() + self.pick("\n", "\r\n")
        return self.pick(
            lambda: self.step("queue.declare", queue=name, passive=True),
            lambda: self.step(self.pick("basic.get", "queue.purge", "queue.delete"), queue=name),
            lambda: self.step("queue.bind", queue=name, exchange=self.pick("amq.direct", *self.exchanges) + "\n"),
            lambda: self.step("basic.publish", routing_key=name, mandatory=True, bodies=self.bodies()))()

    # Publishing

    def bodies(self):
        first = self.messages + 1
        self.messages += self.pick(1, 1, 1, 2, 3, 5)
        return [f"m{number}" for number in range(first, self.messages + 1)]

    def headers(self):
        return {name: self.pick(1, 1, "1", True) for name in ["h", "i", "x-j"] if self.chance(0.4)}

    def publish(self):
        exchange = self.pick("", *self.exchanges, *self.exchanges)
        keys = KEYS if exchange else self.names * 5 + ["nowhere"]
        headers = self.headers() if exchange and self.exchanges[exchange]["type"] == "headers" else {}
        for name in ["CC", "BCC"]:
            if self.uses("cc", 0.4):
                headers[name] = [self.pick(*keys) for _ in range(self.pick(0, 1, 1, 2))]
        expiration = "0" if self.uses("ttl-0", 0.3) else str(HOUR_MS) if self.chance(0.1) else None
        return self.step(
            "basic.publish", exchange=exchange or None, routing_key=self.pick(*keys), mandatory=self.chance(0.3),
            bodies=self.bodies(), headers=headers, delivery_mode=self.pick(None, None, 1, 2), expiration=expiration,
            priority=self.pick(0, 1, 2, 3, 200) if self.uses("priority", 0.8) else None,
            user_id="guest" if self.chance(0.05) else None)

    def confirm(self):
        return self.step("confirm.select", nowait=self.no_wait())

    def transact(self):
        if not self.transactional or self.chance(0.15):
            self.transactional.append(self.pick(*CHANNELS))
            return self.step("tx.select", self.transactional[-1])
        return self.step(self.pick("tx.commit", "tx.commit", "tx.rollback"), self.pick(*self.transactional))

    def reply_to(self):
        if not any(tag.startswith("r") for _, tag in self.consumers) or self.chance(0.1):
            self.consumers.append(("A1", f"r{len(self.consumers) + 1}"))
            return self.step(
                "basic.consume", "A1", queue=REPLY_QUEUE, consumer_tag=self.consumers[-1][1], no_ack=self.chance(0.95))
        if self.chance(0.45):
            return self.step(
                "basic.publish", self.pick(*["A1"] * 9, "B1"), routing_key=self.queue(), reply_to=REPLY_QUEUE,
                bodies=self.bodies())
        if self.chance(0.1):
            return self.step("queue.declare", queue=REPLY_QUEUE, passive=self.chance(0.5))
        key, headers = REPLY_ADDRESS, {}
        if self.chance(0.4):
            key, copy = self.pick((key, self.queue()), (self.queue(), key), (key, key))
            headers[self.pick("CC", "BCC")] = [copy]
        return self.step(
            "basic.publish", routing_key=key, headers=headers, mandatory=self.chance(0.3), bodies=self.bodies())

    # Consuming

    def taker(self, channel=None):
        self.takers.append(channel or self.pick(*CHANNELS))
        return self.takers[-1]

    def consume(self, channel=None, queue=None):
        channel, tag = self.taker(channel), f"c{len(self.consumers) + 1}"
        self.consumers.append((channel, tag))
        return self.step(
            "basic.consume", channel, queue=self.queue() if queue is None else queue, consumer_tag=tag,
            no_ack=self.chance(0.15), exclusive=self.uses("exclusive", 0.25), nowait=self.no_wait(),
            arguments={"x-priority": self.pick(-1, 0, 1, 5)} if self.uses("consumer-priority", 0.7) else None)

    def cancel(self):
        channel, tag = self.pick(*self.consumers or [("A1", "c0")])
        return self.step("basic.cancel", channel, consumer_tag=tag, nowait=self.no_wait())

    def get(self):
        return self.step("basic.get", self.taker(), queue=self.queue(), no_ack=self.chance(0.2))

    def settle(self):
        method = self.pick("basic.ack", "basic.nack", "basic.reject")
        fields = {"held": self.pick(0, 0, 1, 2, -1), "multiple": method != "basic.reject" and self.chance(0.3)}
        if method != "basic.reject" and self.chance(0.05):
            fields = {"delivery_tag": 0, "multiple": True}
        found = self.step(method, self.pick(*self.takers or CHANNELS), **fields)
        if method != "basic.ack":
            found.fields["requeue"] = self.chance(0.6)
        return found

    def prefetch(self):
        return self.step("basic.qos", prefetch_count=self.pick(0, 1, 1, 2, 3))

    def global_prefetch(self):
        return self.step("basic.qos", prefetch_count=self.pick(0, 1, 1, 2, 3), global_qos=True)

    def recover(self):
        return self.step("basic.recover", self.pick(*self.takers or CHANNELS), requeue=True)

    def close(self):
        return self.step(self.pick("channel.close", "channel.close", "connection.close"))

    # Mistakes

    def mistake(self):
        def publish(**fields):
            return self.step("basic.publish", routing_key=self.queue(), bodies=self.bodies(), **fields)

        def consume(**fields):
            return self.step("basic.consume", **{"queue": self.queue(), "consumer_tag": "c1", **fields})

        return self.pick(
            self.wrong_queue, self.wrong_queue, self.wrong_queue, self.wrong_exchange,
            lambda: publish(exchange="nowhere"),
            lambda: publish(user_id="stranger"),
            lambda: publish(expiration=self.pick("soon", "-1", "1.5")),
            lambda: publish(headers={self.pick("CC", "BCC"): "q1"}) if self.uses("cc") else publish(),
            lambda: consume(queue="nowhere"),
            lambda: consume(arguments={"x-priority": "high"}) if self.uses("consumer-priority") else self.get(),
            lambda: self.step(self.pick("basic.get", "queue.purge", "queue.delete"), queue="nowhere"),
            lambda: self.step(self.pick("basic.ack", "basic.nack"), delivery_tag=999, multiple=self.chance(0.5)),
            lambda: self.step(
                self.pick("queue.bind", "queue.unbind"), queue=self.pick("nowhere", self.queue()),
                exchange=self.pick("", "nowhere", "amq.direct")),
            lambda: self.step(self.pick("tx.commit", "tx.rollback", "tx.select", "confirm.select")))()

    def wrong_queue(self):
        """Declares a queue with one thing changed: one that exists, or a new one that stays empty."""
        fields = dict(self.queues[self.queue()], **self.pick({}, {"queue": "other"}))
        if self.chance(0.3):
            flag = self.pick("durable", "exclusive", "auto_delete")
            return self.step("queue.declare", **{**fields, flag: not fields.get(flag)})
        arguments = [
            ("x-max-length", 7), ("x-max-length", -1), ("x-max-length", "7"), ("x-max-length-bytes", 70),
            ("x-message-ttl", HOUR_MS), ("x-message-ttl", -1), ("x-message-ttl", "60000"), ("x-expires", 0),
            ("x-overflow", "drop-tail"), ("x-overflow", "drop-head"), ("x-dead-letter-routing-key", "a"),
            ("x-dead-letter-exchange", 1), ("x-delivery-limit", 5), ("x-unknown", 1),
            ("x-queue-leader-locator", "balanced"), ("x-queue-leader-locator", "nearest")]
        for feature, more in [
            ("priority", [("x-max-priority", 5), ("x-max-priority", 256), ("x-max-priority", "5")]),
            ("single-active", [("x-single-active-consumer", False), ("x-single-active-consumer", "true")]),
            ("hints", [("x-queue-mode", "lazy"), ("x-queue-mode", "idle"), ("x-max-in-memory-length", 5)]),
            ("hints", [("x-queue-version", 1), ("x-queue-version", 3)]),
        ]:
            if self.uses(feature):
                arguments += more * 2
        name, value = self.pick(*arguments)
        return self.step("queue.declare", **{**fields, "arguments": {**fields["arguments"], name: value}})

    def wrong_exchange(self):
        name = self.pick("", "amq.direct", "amq.mine", *self.exchanges)
        if self.chance(0.3):
            return self.step("exchange.delete", exchange=name)
        return self.step(
            "exchange.declare", exchange=name, type=self.pick("direct", "fanout"), durable=self.chance(0.5),
            passive=self.chance(0.3))
