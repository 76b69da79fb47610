"""Sends random sequences of AMQP methods to RabbitMQ 3.10 and to Warren, and compares all answers.

The seeds are fixed, so that a run fails only because of a change; `--sequences N` takes new ones.
A difference is shrunk to a few steps and printed with both answers. Mend it, and paste the steps into
found_by_fuzzing.py. What is not compared, and why, is in fuzzer/leeway.py; a run ends with how many steps each of its
rules took out.
"""

import collections
import contextlib
import os
import random

import pytest

from bench import Bench
from fuzzer import leeway, player, sequences
from fuzzer.steps import Step

# One after the other, beside the behaviours.
pytestmark = pytest.mark.xdist_group("fuzz")

# How often a difference must repeat before it counts.
REPEATS = 4
# Above this share of undecided sequences, a run without differences proves too little.
MOST_UNDECIDED = 0.2


class Pair:
    """A virtual host on each of the two brokers."""

    def __init__(self, rabbitmq, warren):
        self.hosts = [rabbitmq, warren]

    def play(self, steps):
        return [player.transcript(host, steps) for host in self.hosts]

    def judge(self, steps, taken_out=None):
        """("equal", played steps), ("different", steps up to the difference), or ("undecided", …) where the
        difference does not repeat or RabbitMQ does not agree with itself. The first play is hasty, and only its
        "equal" is believed. `taken_out` gets the rules against each step that RabbitMQ's first play has skipped."""
        rabbitmq, warren = self.hosts
        expected, found = player.transcript(rabbitmq, steps, 1, taken_out), player.transcript(warren, steps, 1)
        if expected == found:
            return "equal", played(steps, expected)
        first = None
        for _ in range(REPEATS):
            expected, found = self.play(steps)
            if expected == found:
                return "undecided" if first else "equal", played(steps, expected)
            steps = steps[:first_difference(expected, found) + 1]
            first = first or expected
            if expected[:len(steps)] != first[:len(steps)]:
                return "undecided", steps
        return "different", played(steps, expected, found)

    def differing_part(self, steps):
        """The steps up to the first difference; None if there is none."""
        verdict, steps = self.judge(steps)
        return steps if verdict == "different" else None

    def shrink(self, steps):
        """Takes out steps and fields while a difference remains."""
        shortest, before = steps, None
        while shortest != before:
            before = shortest
            for length in (8, 3, 1):
                for end in range(len(shortest) - 1, 0, -length):
                    if end < len(shortest):
                        shortest = self.differing_part(shortest[:max(0, end - length)] + shortest[end:]) or shortest
            for place in reversed(range(len(shortest))):
                tried = 0
                while place < len(shortest) and tried < len(candidates := list(simpler(shortest[place]))):
                    found = self.differing_part(shortest[:place] + [candidates[tried]] + shortest[place + 1:])
                    shortest, tried = (found, tried) if found else (shortest, tried + 1)
        return shortest

    def show(self, steps):
        """Prints the steps, each with its answers, up to the first difference. Unchanged counts are left out."""
        before = []
        for step, expected, found in zip(steps, *self.play(steps)):
            print(f"    {step},")
            if expected == found:
                print_lines("", expected and [line for line in expected if line not in before])
                before = [line for line in expected if line.startswith("then ")] if expected else before
            else:
                print_lines("RabbitMQ: ", expected or ["(nothing)"])
                print_lines("Warren:   ", found or ["(nothing)"])
                return


def print_lines(label, lines):
    for line in ["(skipped)"] if lines is None else lines:
        print(f"    #     {label}{line}")


def first_difference(expected, found):
    return next(place for place, pair in enumerate(zip(expected, found)) if pair[0] != pair[1])


def played(steps, *transcripts):
    return [step for step, *answers in zip(steps, *transcripts) if any(each is not None for each in answers)]


def simpler(step):
    """The step with one optional field, argument, header or message less."""
    needed = {
        "queue", "exchange", "source", "destination", "type", "consumer_tag", "held", "delivery_tag", "requeue", "bodies"}
    for name, value in step.fields.items():
        if name not in needed:
            yield Step(step.channel, step.method, without(step.fields, name))
        if isinstance(value, dict) and len(value) > 1:
            for key in value:
                yield Step(step.channel, step.method, {**step.fields, name: without(value, key)})
        if name == "bodies" and len(value) > 1:
            yield Step(step.channel, step.method, {**step.fields, name: value[:-1]})


def without(table, key):
    return {name: value for name, value in table.items() if name != key}


@contextlib.contextmanager
def virtual_host(broker, policy=None):
    """The parameters of connections to a new virtual host. It has the same name on both brokers, so error texts compare."""
    parameters = Bench(broker, "fuzz").parameters
    name = parameters.virtual_host = f"fuzz-{os.getpid()}"
    assert broker.api("PUT", f"vhosts/{name}")[0] == 201
    try:
        if policy:
            broker.api("PUT", f"policies/{name}/all", {"pattern": "", "definition": policy})
        yield parameters
    finally:
        broker.api("DELETE", f"vhosts/{name}")


def hunt(pair, seeds, left_out, most_differences):
    """Prints the differences and a summary. Returns the shrunk differences by their seeds, the undecided seeds, and how
    many steps each rule took out."""
    differences, undecided, step_count, taken_out = {}, [], 0, []
    for seed in seeds:
        verdict, steps = pair.judge(sequences.sequence(seed, left_out), taken_out)
        step_count += len(steps)
        if verdict == "different":
            print(f"seed {seed} differs (replay: --seed {seed} --sequences 1), in short:")
            differences[seed] = pair.shrink(steps)
            pair.show(differences[seed])
        elif verdict == "undecided":
            print(f"seed {seed} is undecided: the answers change from one play to the next")
            undecided.append(seed)
        if len(differences) == most_differences:
            break
    print(f"the rules of leeway.py took out {len(taken_out)} steps; several rules may count the same step:")
    counts = collections.Counter({name: sum(name in rules for rules in taken_out) for name in leeway.RULES})
    for name, count in counts.most_common():
        print(f"{count:8} {name}")
    print(f"seeds {seeds[0]} to {seed}: {len(differences)} different, {len(undecided)} undecided; {step_count} steps")
    return differences, undecided, counts


def test_warren_answers_random_sequences_of_methods_as_rabbitmq_does(rabbitmq, warren, pytestconfig, monkeypatch):
    options = pytestconfig.option
    assert set(options.without) <= set(sequences.FEATURES)
    for name in options.without_rule:
        monkeypatch.delitem(leeway.RULES, name)
    first = options.seed if options.seed is not None else random.randrange(10**9) if options.sequences else 1
    seeds = range(first, first + (options.sequences or 50))
    print(f"seeds {seeds[0]} to {seeds[-1]}")
    with virtual_host(rabbitmq) as one, virtual_host(warren) as other:
        pair = Pair(one, other)
        if len(seeds) == 1:
            pair.show(sequences.sequence(first, options.without))
        differences, undecided, taken_out = hunt(pair, seeds, options.without, most_differences=3)
    assert list(differences) == []
    assert len(undecided) <= MOST_UNDECIDED * len(seeds)
    if seeds == range(1, 51) and not options.without + options.without_rule:
        assert taken_out["consumers_give_back_one_by_one"] > 0


def test_a_queue_that_drops_messages_on_warren_alone_is_found_and_the_sequence_is_shrunk(rabbitmq, warren):
    with virtual_host(rabbitmq) as one, virtual_host(warren, {"max-length": 2}) as other:
        differences, _, _ = hunt(Pair(one, other), range(1, 51), ["quorum"], most_differences=1)
    (steps,) = differences.values()
    assert 2 <= len(steps) <= 8
