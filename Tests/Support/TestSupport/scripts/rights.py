"""Tries with pika what a user may do with durable queues and exchanges that exist, and prints what the broker allows.

Usage: rights.py URI SOURCE TARGET queue:NAME exchange:NAME:TYPE ...

SOURCE is an exchange that the user may bind from, TARGET a queue that it may bind to. A line is printed for each
operation that the broker allows, such as "queue jobs consume". Queues are purged.
"""

import sys

import pika


def allowed(connection, operation):
    channel = connection.channel()
    channel.confirm_delivery()
    try:
        operation(channel)
    except pika.exceptions.ChannelClosedByBroker as refusal:
        if refusal.reply_code != 403:
            raise
        return False
    channel.close()
    return True


def operations(source, target, kind, name, exchange_type=None):
    if kind == "queue":
        return {
            "declare": lambda channel: channel.queue_declare(name, durable=True),
            "consume": lambda channel: channel.basic_consume(name, lambda *_: None),
            "purge": lambda channel: channel.queue_purge(name),
            "bindTo": lambda channel: channel.queue_bind(name, source, "tried"),
        }
    return {
        "declare": lambda channel: channel.exchange_declare(name, exchange_type, durable=True),
        "publish": lambda channel: channel.basic_publish(name, "unbound", b""),
        "bindFrom": lambda channel: channel.queue_bind(target, name, "tried"),
        "bindTo": lambda channel: channel.exchange_bind(name, source, "tried"),
    }


def main(uri, source, target, *objects):
    with pika.BlockingConnection(pika.URLParameters(uri)) as connection:
        for parts in (text.split(":") for text in objects):
            for word, operation in operations(source, target, *parts).items():
                if allowed(connection, operation):
                    print(parts[0], parts[1], word)


if __name__ == "__main__":
    main(*sys.argv[1:])
