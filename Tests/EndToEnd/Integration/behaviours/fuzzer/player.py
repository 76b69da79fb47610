"""Plays steps on one broker, and writes down all that the broker answers to each."""

import collections
import struct

from pika import frame, spec

from fuzzer import leeway
from fuzzer.steps import REPLY_ADDRESS, REPLY_QUEUE, literal
from wire import Wire

# How long a broker may take for an answer that must come.
ANSWER_SECONDS = 90
# Rounds of the barrier that must bring nothing new, where a wrong result would fail a test.
PATIENT_ROUNDS = 8
# A broker that still sends after so many rounds passes messages around in a circle.
MOST_ROUNDS = 200

# The connection that looks at queues and cleans up. Steps do not use it.
OBSERVER = "O"
# The channels from this number on look at queues, one channel for each queue.
FIRST_PROBE = 10
# An empty quorum queue. All quorum queues of a node share one log file, so the answer to a `basic.get` here comes after
# everything that the others have written before.
LOG_BARRIER = "barrier"

SETTLEMENTS = {"basic.ack", "basic.nack", "basic.reject"}
PROPERTIES = set(vars(spec.BasicProperties()))


def amqp_name(method):
    """`queue.declare-ok` for pika's `Queue.DeclareOk`."""
    kind, name = method.NAME.split(".")
    words = "".join("-" + letter if letter.isupper() else letter for letter in name).lower()
    return f"{kind.lower()}.{words[1:]}"


NAMES = {method: amqp_name(method) for method in spec.methods.values()}
METHODS = {name: method for method, name in NAMES.items()}

# `peak` is the tag that a settlement with `multiple` names: see `Player.hold`.
Held = collections.namedtuple("Held", "tag peak queue consumer")
Queue = collections.namedtuple("Queue", "arguments is_auto_delete owner")


class Channel:
    """What the client knows of an open channel."""

    def __init__(self, name, wire):
        self.name = name
        self.number = int(name[1:])
        self.wire = wire
        self.is_open = True
        self.is_waiting = False
        self.answer = None
        self.last_queue = ""
        self.last_tag = 0
        self.last_was_reply = False
        self.consumers = {}  # the fields of basic.consume, by consumer tag
        self.held = []
        self.prefetch = 0
        self.has_global_prefetch = False
        self.is_transactional = False
        self.uncommitted = []  # settled in the transaction
        self.uncommitted_methods = set()
        self.published = None  # a count, in confirm mode
        self.unconfirmed = set()

    def queue_name(self, fields):
        """The queue that a method names: brokers take out line feeds, and no name means the last one declared."""
        return fields.get("queue", "").strip() or self.last_queue


class Player:
    """The client's side of one sequence. Connections and channels open when a step needs them, also after an error.

    `quiet_rounds` is the patience of the barrier after each step: see `settle`. `taken_out` is a list that gets, for each
    skipped step, the names of the rules against it.
    """

    def __init__(self, parameters, quiet_rounds, taken_out=None):
        self.taken_out = [] if taken_out is None else taken_out
        self.parameters = parameters
        self.quiet_rounds = quiet_rounds
        self.wires = {}
        self.channels = {}
        self.queues = {}
        self.exchanges = set()
        self.probes = {}
        self.reply_address = None
        self.events = []
        self.arrivals = []

    def play(self, step):
        """What the broker sends because of this step, and the queues' counts afterwards, as lines. None if the step
        cannot be played now."""
        channel = self.channel(step.channel)
        fields = self.resolved(step, channel)
        if fields is None:
            return None
        if rules := leeway.rules_against(step.method, fields, channel, self):
            self.taken_out.append(rules)
            return None
        self.events, self.arrivals = [], []
        if step.method == "basic.publish":
            self.publish(channel, fields)
        else:
            self.send(channel, step.method, **fields)
        self.wait([channel])
        answer = channel.answer
        self.flush([channel])
        if channel.is_open:
            self.remember(channel, step.method, fields, answer)
        counts = self.settle()
        self.hold(channel.queue_name(fields))
        lines = [line for _, line in sorted(self.events, key=lambda event: event[0])]
        return leeway.normalised(lines + counts, self)

    def clean_up(self):
        """Leaves the virtual host as it was, except for the queue `LOG_BARRIER`."""
        try:
            for letter in sorted(set(self.wires) - {OBSERVER}):
                self.call(self.channel(f"{letter}1"), "connection.close")
            for name in self.queues:
                self.call(self.channel(f"{OBSERVER}1"), "queue.delete", queue=name)
            for name in sorted(self.exchanges):
                self.call(self.channel(f"{OBSERVER}1"), "exchange.delete", exchange=name)
            self.call(self.channel(f"{OBSERVER}1"), "connection.close")
        finally:
            for wire in self.wires.values():
                wire.drop()

    # Steps

    def resolved(self, step, channel):
        """The step's fields as they go to this broker; None if they name a delivery or an address that is not there."""
        fields = dict(step.fields)
        if "held" in fields:
            if not channel.held:
                return None
            held = channel.held[fields.pop("held") % len(channel.held)]
            fields["delivery_tag"] = held.peak if fields.get("multiple") else held.tag
        if REPLY_ADDRESS not in str(step):
            return fields
        return self.reply_address and self.addressed(fields)

    def addressed(self, value):
        """A value with this broker's address for `REPLY_ADDRESS`, also among the keys of CC and BCC."""
        if isinstance(value, dict):
            return {name: self.addressed(each) for name, each in value.items()}
        if isinstance(value, list):
            return [self.addressed(each) for each in value]
        return self.reply_address if value == REPLY_ADDRESS else value

    def publish(self, channel, fields):
        properties = spec.BasicProperties(**{name: fields[name] for name in PROPERTIES & set(fields)})
        method = spec.Basic.Publish(
            0, fields.get("exchange", ""), fields.get("routing_key", ""), fields.get("mandatory", False))
        frames = []
        for body in fields["bodies"]:
            frames += [frame.Method(channel.number, method), frame.Header(channel.number, len(body), properties)]
            frames.append(frame.Body(channel.number, body.encode()))
            if channel.published is not None:
                channel.published += 1
                channel.unconfirmed.add(channel.published)
        channel.answer = None
        channel.wire.send_bytes(b"".join(each.marshal() for each in frames))

    def remember(self, channel, method, fields, answer):
        """Keeps what a step that the broker has accepted changes for later steps."""
        if channel.is_transactional:
            channel.uncommitted_methods.add(method)
        if method == "queue.declare":
            name = channel.last_queue = answer.queue if answer else fields["queue"]
            if not name.startswith(REPLY_QUEUE):
                owner = channel.name[0] if fields.get("exclusive") else OBSERVER
                self.queues.setdefault(name, Queue(fields.get("arguments", {}), fields.get("auto_delete"), owner))
        elif method == "exchange.declare" and not fields.get("passive"):
            self.exchanges.add(fields["exchange"])
        elif method == "basic.consume":
            channel.consumers[fields["consumer_tag"]] = {**fields, "queue": channel.queue_name(fields)}
        elif method == "basic.cancel":
            channel.consumers.pop(fields["consumer_tag"], None)
        elif method == "basic.get" and fields.get("no_ack"):
            self.arrivals = [arrival for arrival in self.arrivals if arrival[1]]
        elif method == "basic.qos":
            channel.has_global_prefetch = bool(fields.get("global_qos") and fields.get("prefetch_count"))
            if not fields.get("global_qos"):
                channel.prefetch = fields.get("prefetch_count", 0)
        elif method in SETTLEMENTS:
            tag, multiple = fields["delivery_tag"], fields.get("multiple")
            settled = [held for held in channel.held if held.tag == tag or multiple and (held.tag < tag or tag == 0)]
            channel.held = [held for held in channel.held if held not in settled]
            if channel.is_transactional:
                channel.uncommitted += settled
        elif method == "basic.recover":
            channel.held = []
        elif method == "confirm.select":
            channel.published = channel.published or 0
        elif method == "tx.select":
            channel.is_transactional = True
        elif method in ("tx.commit", "tx.rollback"):
            if method == "tx.rollback":
                channel.held += channel.uncommitted
            channel.uncommitted, channel.uncommitted_methods = [], set()

    def hold(self, fetched_from):
        """Adds the step's deliveries to their channels' lists, consumer by consumer.

        Queues race for the delivery tags of a channel. So where several consumers got messages in one step, a settlement
        with `multiple` covers all of these messages, and the same ones on every broker.
        """
        for channel in self.channels.values():
            arrivals = sorted(
                (consumer, tag) for each, consumer, tag in self.arrivals
                if each is channel and not channel.consumers.get(consumer, {}).get("no_ack"))
            is_mixed = len({consumer for consumer, _ in arrivals}) > 1
            for consumer, tag in arrivals:
                peak = max(each for _, each in arrivals) if is_mixed else tag
                queue = channel.consumers[consumer]["queue"] if consumer in channel.consumers else fetched_from
                channel.held.append(Held(tag, peak, queue, consumer))

    # The barrier

    def settle(self):
        """Waits until the broker has done all that the step causes, and gives the queues' counts as lines.

        A round asks every queue, then every channel, for an answer. The broker is done when some rounds in a row have
        brought no frame and no other count. One round is no proof: RabbitMQ's queues answer ahead of other work.
        """
        last, quiet = None, 0
        for _ in range(MOST_ROUNDS):
            counts = self.count()
            self.flush([each for each in self.channels.values() if is_stepped(each)])
            seen = (counts, len(self.events))
            quiet = quiet + 1 if seen == last else 0
            if quiet == self.quiet_rounds:
                return counts
            last = seen
        raise TimeoutError(f"the broker is not quiet after {MOST_ROUNDS} rounds")

    def flush(self, channels):
        """Reads what these channels have sent so far. `channel.flow` changes nothing, and its answer comes last."""
        channels = [channel for channel in channels if channel.is_open]
        for channel in channels:
            self.send(channel, "channel.flow", active=True)
        self.wait(channels)

    def count(self):
        if any(leeway.is_quorum(queue.arguments) for queue in self.queues.values()):
            if f"{OBSERVER}2" not in self.channels:
                self.call(
                    self.channel(f"{OBSERVER}2"), "queue.declare", queue=LOG_BARRIER, durable=True,
                    arguments={"x-queue-type": "quorum"})
            self.call(self.channel(f"{OBSERVER}2"), "basic.get", queue=LOG_BARRIER)
        probes = {}
        for name, queue in self.queues.items():
            number = self.probes.setdefault(name, FIRST_PROBE + len(self.probes))
            probes[name] = self.channel(f"{queue.owner if queue.owner in self.wires else OBSERVER}{number}")
            self.send(probes[name], "queue.declare", queue=name, passive=True)
        self.wait(probes.values())
        lines = []
        for name, probe in probes.items():
            if probe.is_open:
                lines.append(described("then", vars(probe.answer)))
            elif probe.answer.reply_code == 404:
                del self.queues[name]
            else:
                lines.append(f"then {probe.answer.reply_text}")
        return lines

    # Frames

    def channel(self, name):
        if name[0] not in self.wires:
            self.wires[name[0]] = Wire(self.parameters.host, self.parameters.port, ANSWER_SECONDS)
            self.wires[name[0]].open(self.parameters.virtual_host)
        if name not in self.channels:
            self.channels[name] = Channel(name, self.wires[name[0]])
            self.call(self.channels[name], "channel.open")
        return self.channels[name]

    def send(self, channel, name, **fields):
        if name.endswith(".close"):
            fields = {"reply_code": 200, "reply_text": "", "class_id": 0, "method_id": 0}
        method = METHODS[name](**fields)
        channel.answer = None
        channel.is_waiting = method.synchronous and not fields.get("nowait")
        channel.wire.send(0 if name.startswith("connection.") else channel.number, method)

    def call(self, channel, name, **fields):
        self.send(channel, name, **fields)
        self.wait([channel])

    def wait(self, channels):
        for channel in channels:
            while channel.is_open and (channel.is_waiting or channel.unconfirmed):
                self.receive(channel.name[0])

    def receive(self, letter):
        wire = self.wires[letter]
        _, number, payload = read_frame(wire)
        method = spec.methods[struct.unpack_from(">L", payload)[0]]()
        method.decode(payload, 4)
        name, fields = NAMES[type(method)], dict(vars(method))
        if name in ("basic.deliver", "basic.get-ok", "basic.return"):
            fields = {**read_content(wire), **fields}
            if fields.get("reply_to", "").startswith(REPLY_QUEUE + "."):
                self.reply_address = fields["reply_to"]
        if number != 0:
            if channel := self.channels.get(f"{letter}{number}"):
                self.receive_on(channel, name, method, fields)
            else:
                self.write_down((f"{letter}{number}", "closed"), f"after its close: {name}", fields)
            return
        self.write_down((letter,), name, fields)
        if name == "connection.close":
            wire.send(0, spec.Connection.CloseOk())
        if name in ("connection.close", "connection.close-ok"):
            for channel in [each for each in self.channels.values() if each.wire is wire]:
                self.end(channel, method)
            self.wires.pop(letter).socket.close()

    def receive_on(self, channel, name, method, fields):
        if name in ("basic.ack", "basic.nack"):
            # A broker may confirm several publishes at once, and in any order.
            tag = method.delivery_tag
            for each in {tag} | {each for each in channel.unconfirmed if method.multiple and each < tag}:
                self.write_down((channel.name, "publishes", each), name, {"delivery_tag": each})
                channel.unconfirmed.discard(each)
            return
        consumer = fields.get("consumer_tag", "")
        if "delivery_tag" in fields:
            if not leeway.is_next_tag(fields.pop("delivery_tag"), channel):
                fields["delivery_tag_out_of_order"] = method.delivery_tag
            channel.last_tag = method.delivery_tag
            channel.last_was_reply = channel.consumers.get(consumer, {}).get("queue") == REPLY_QUEUE
            self.arrivals.append((channel, consumer, method.delivery_tag))
        if is_stepped(channel) and name not in ("channel.open-ok", "channel.flow-ok"):
            self.write_down((channel.name, consumer), name, fields)
        if name == "channel.close":
            channel.wire.send(channel.number, spec.Channel.CloseOk())
        if name in ("channel.close", "channel.close-ok"):
            self.end(channel, method)
        elif name == "basic.cancel":
            channel.consumers.pop(consumer, None)
        elif name not in ("basic.deliver", "basic.return"):
            channel.is_waiting, channel.answer = False, method

    def end(self, channel, method):
        channel.is_open, channel.answer = False, method
        del self.channels[channel.name]

    def write_down(self, order, name, fields):
        """`order` begins with the channel. Only frames with the same `order` are compared in the order of arrival."""
        self.events.append((order, described(f"{order[0]} {name}", fields)))


def described(start, fields):
    shown = [f"{key}={literal(value)}" for key, value in fields.items() if value is not None and value is not False]
    return " ".join([start, *shown])


def is_stepped(channel):
    return channel.name[0] != OBSERVER and channel.number < FIRST_PROBE


def read_frame(wire):
    found = wire.read_frame()
    if found is None:
        raise ConnectionError("the broker has hung up without connection.close")
    return found


def read_content(wire):
    """A message's body and the properties that it has."""
    _, _, header = read_frame(wire)
    properties, body = spec.BasicProperties().decode(header[12:]), b""
    while len(body) < struct.unpack_from(">Q", header, 4)[0]:
        body += read_frame(wire)[2]
    return {"body": body.decode(), **{name: value for name, value in vars(properties).items() if value is not None}}


def transcript(parameters, steps, quiet_rounds=PATIENT_ROUNDS, taken_out=None):
    """The answers to each step. A broker that stops answering ends the list with a line that says so."""
    player, answers = Player(parameters, quiet_rounds, taken_out), []
    try:
        for step in steps:
            answers.append(player.play(step))
    except (TimeoutError, ConnectionError) as error:
        answers.append([f"no answer: {error}"])
        for wire in player.wires.values():
            wire.drop()
        player.wires, player.channels = {}, {}
    player.clean_up()
    return answers
