#!/usr/bin/env bash
# RabbitMQ 4.3.6 refuses a topic binding whose key has three # wildcards. 4.2 accepts it, and AMQP 0-9-1 sets no limit.
#
# Guess: any mix of words, * and # is a valid binding key on every release.
# Seen with RabbitMQ 4.2.5 and 4.3.6, and pika 1.3.2: a client that makes this binding at its start breaks with the upgrade.
#
#     4.2: #.eu.# bound; #.eu.#.paid.# bound
#     4.3: #.eu.# bound; #.eu.#.paid.# 406
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
release=4.2,4.3 broker --nodes 2
packages pika==1.3.2

"$python" - "$amqp" "$last_amqp" <<'PYTHON'
import sys

import pika


def bind(port, key):
    with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(port))) as connection:
        channel = connection.channel()
        queue = channel.queue_declare("", exclusive=True).method.queue
        try:
            channel.queue_bind(queue, "amq.topic", key)
        except pika.exceptions.ChannelClosedByBroker as error:
            return f"{key} {error.reply_code}"
        return f"{key} bound"


seen = [f"{release}: {bind(port, '#.eu.#')}; {bind(port, '#.eu.#.paid.#')}" for release, port in zip(("4.2", "4.3"), sys.argv[1:])]
print(*seen, sep="\n")
if seen != ["4.2: #.eu.# bound; #.eu.#.paid.# bound", "4.3: #.eu.# bound; #.eu.#.paid.# 406"]:
    sys.exit("CHANGED: only 4.3 should refuse the third wildcard")
PYTHON
