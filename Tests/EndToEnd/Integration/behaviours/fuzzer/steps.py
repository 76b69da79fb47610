"""A step: one AMQP method that a client sends. Steps print as Python, so a sequence can be pasted into a behaviour."""

import json
from typing import NamedTuple

REPLY_QUEUE = "amq.rabbitmq.reply-to"
# In a step, this stands for the address that the broker has last put into a delivered `reply_to`.
REPLY_ADDRESS = REPLY_QUEUE + ".*"


class Step(NamedTuple):
    """`channel` is a connection's letter and a number, such as A2. `fields` are pika's, with these additions:

    - `basic.publish` has `bodies`, which are sent in one write, and the message's properties by their names.
    - `basic.ack`, `basic.nack` and `basic.reject` may have `held` instead of `delivery_tag`: a place in the list of the
      channel's unacknowledged deliveries, which wraps around. So the step stays valid when other steps are taken out.
    """

    channel: str
    method: str
    fields: dict

    def __str__(self):
        fields = [f"{name}={literal(value)}" for name, value in self.fields.items()]
        return f"step({', '.join([literal(self.channel), literal(self.method), *fields])})"


def step(channel, method, **fields):
    return Step(channel, method, fields)


def literal(value):
    """A value as Python, with the keys of tables sorted."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{literal(key)}: {literal(each)}" for key, each in sorted(value.items())) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(literal, value)) + "]"
    return json.dumps(value) if isinstance(value, str) else repr(value)
