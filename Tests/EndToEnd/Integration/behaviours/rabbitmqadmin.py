"""Every command of the `rabbitmqadmin` that comes with RabbitMQ 3.10. A behaviour returns its steps: the command, its
exit status and its output.
"""

import contextlib
import functools
import io
import json
import pathlib
import shlex
import signal
import sys
import tempfile
import urllib.parse

import pika

import rabbitmq_release
from bench import behaviour_in_own_vhost, wait_until


@functools.cache
def program():
    path = rabbitmq_release.Release("3.10").one(
        "usr/lib/rabbitmq/lib/rabbitmq_server-3.10.*/plugins/rabbitmq_management-*/priv/www/cli/rabbitmqadmin")
    return compile(pathlib.Path(path).read_text(), path, "exec")


class Admin:
    """Runs the program in this process, which is ten times as quick as starting it, and remembers the steps."""

    def __init__(self, bench):
        self.bench = bench
        self.vhost = bench.prefix
        self.steps = []

    def output(self, command, given="", in_vhost=True):
        address = urllib.parse.urlsplit(self.bench.management)
        options = ["-H", address.hostname, "-P", str(address.port), *(["-V", self.vhost] if in_vhost else [])]
        before, text, status = (sys.argv, sys.stdin), io.StringIO(), 0
        sys.argv, sys.stdin = ["rabbitmqadmin", *options, *shlex.split(command)], io.StringIO(given)
        try:
            with contextlib.redirect_stdout(text), contextlib.redirect_stderr(text):
                exec(program(), {"__name__": "__main__"})
        except SystemExit as end:
            status = end.code
        finally:
            sys.argv, sys.stdin = before
            # The program resets SIGPIPE, so a later test would end this process by writing to a closed socket.
            signal.signal(signal.SIGPIPE, signal.SIG_IGN)
        return status, text.getvalue()

    def run(self, *commands, hide=None, **options):
        """`hide` is a text that differs between brokers."""
        for command in commands:
            status, text = self.output(command, **options)
            step = [command, status, text]
            self.steps.append([part.replace(hide, "…") if hide and isinstance(part, str) else part for part in step])

    def own_rows(self, command):
        """Lists objects of the whole broker, and keeps the heading and the rows of this behaviour."""
        status, text = self.output("-f tsv " + command, in_vhost=False)
        lines = text.splitlines()
        rows = [line for line in lines[1:] if self.vhost in line.split("\t")]
        self.steps.append([command, status, lines[:1] + rows if rows or status else []])

    def wait(self, connection, command, text):
        """RabbitMQ's statistics are seconds late."""
        wait_until(connection, lambda: text in self.output("-f tsv " + command)[1], f"'{text}' in {command}")


@behaviour_in_own_vhost
def topology(bench):
    """rabbitmqadmin declares, lists and deletes exchanges, queues, bindings and virtual hosts"""
    admin = Admin(bench)
    other = f"{admin.vhost}.other"
    admin.run(
        "declare exchange name=orders type=topic", "declare exchange name=orders type=topic",
        "declare exchange name=orders type=fanout", "declare exchange name=bad type=nonsense",
        "declare exchange name=inner type=fanout durable=false auto_delete=true internal=true "
        """arguments='{"alternate-exchange":"orders"}'""",
        "declare queue name=jobs", "declare queue name=jobs durable=false",
        """declare queue name='a b/c%' durable=false auto_delete=true arguments='{"x-max-length":5}'""",
        "declare queue name=safe queue_type=quorum", "declare queue name=amq.mine",
        "declare queue name=far node=none@localhost",
        "declare binding source=orders destination=jobs routing_key=eu.#",
        "declare binding source=orders destination='a b/c%'",
        "declare binding source=orders destination=inner destination_type=exchange routing_key=*",
        "declare binding source=none destination=jobs",
        "list queues name durable auto_delete type", "-f tsv list queues name arguments.x-max-length",
        "-f long list queues name", "-f kvp list queues name durable", "-f bash list queues name",
        "-f pretty_json list queues name arguments", "-S durable list queues name durable",
        "-S name -R list queues name", "list bindings", "-f pretty_json list bindings",
        "delete binding source=orders destination=jobs destination_type=queue properties_key=eu.#",
        "delete binding source=orders destination='a b/c%' destination_type=queue",
        "delete binding source=orders destination=inner destination_type=exchange properties_key=%2A",
        "delete binding source=orders destination=jobs destination_type=queue properties_key=none", "list bindings")
    admin.own_rows("list exchanges vhost name type durable auto_delete internal")
    admin.run(
        "delete queue name='a b/c%'", "delete queue name=safe", "delete queue name=none", "delete exchange name=orders",
        "delete exchange name=none", "delete exchange name=amq.direct", "list queues name",
        f"declare vhost name={other}", f"delete vhost name={other}", f"delete vhost name={other}")
    admin.own_rows("list vhosts name")
    return admin.steps


@behaviour_in_own_vhost
def messages(bench):
    """rabbitmqadmin publishes, gets and purges messages"""
    admin = Admin(bench)
    admin.run(
        "declare queue name=q", "get queue=q", "publish routing_key=q payload=one", "publish routing_key=none payload=x",
        """publish routing_key=q payload=two properties='{"delivery_mode":2,"headers":{"a":1}}'""",
        "publish routing_key=q payload=/w== payload_encoding=base64", "publish exchange=none routing_key=q payload=x")
    admin.run("publish routing_key=q", given="from standard input")
    admin.run(
        "get queue=q", "-f pretty_json get queue=q count=9", "get queue=q encoding=base64 ackmode=reject_requeue_true")
    with tempfile.NamedTemporaryFile() as file:
        admin.run(f"get queue=q ackmode=ack_requeue_false payload_file={file.name}", hide=file.name)
        admin.steps[-1].append(file.read())
    admin.run("-f pretty_json get queue=q ackmode=reject_requeue_false")
    # RabbitMQ collects the count of consumers apart from those of messages, so either may be missing for a while.
    counts = "list queues name messages messages_ready messages_unacknowledged consumers"
    admin.wait(bench.connection(), counts, "q\t2\t2\t0\t0")
    admin.run(
        "list queues", counts, "purge queue name=q",
        "purge queue name=none", "get queue=q",
        """declare queue name=full arguments='{"x-max-length":1,"x-overflow":"reject-publish"}'""",
        "publish routing_key=full payload=1", "publish routing_key=full payload=2")
    return admin.steps


@behaviour_in_own_vhost
def clients(bench):
    """rabbitmqadmin shows the broker, lists connections, channels and consumers, and closes a connection"""
    admin = Admin(bench)
    connection = bench.connection()
    channel = connection.channel()
    channel.queue_declare("q")
    channel.basic_qos(prefetch_count=7)
    channel.basic_consume("q", lambda *_: None, consumer_tag="worker")
    admin.wait(connection, "list channels vhost prefetch_count consumer_count", f"{admin.vhost}\t7\t1")
    admin.wait(connection, "list connections vhost channels", f"{admin.vhost}\t1")
    # The columns of 3.10. Warren also has the consumer_timeout of RabbitMQ 4.
    admin.run("list consumers ack_required active activity_status consumer_tag exclusive prefetch_count")
    admin.own_rows("list channels vhost user number prefetch_count consumer_count confirm transactional")
    host, port = connection._impl._transport._sock.getsockname()
    name = f"{host}:{port} -> {host}:{bench.parameters.port}"
    listed = admin.output("-f tsv list connections")[1].splitlines()
    admin.steps.append(["list connections", 0, [listed[0], f"{name}\tguest\t1" in listed]])
    # The figures differ: these steps keep the heading and whether every column has a value.
    for command in ["show overview", "list nodes", "list nodes name running fd_used fd_total mem_limit uptime"]:
        status, text = admin.output("-f tsv " + command)
        heading, row = text.splitlines()
        admin.steps.append([command, status, [heading, all(row.split("\t"))]])
    admin.run(f"close connection name='{name}'", hide=name)
    try:
        wait_until(connection, lambda: False, "the connection to be closed")
    except pika.exceptions.ConnectionClosedByBroker as closed:
        admin.steps[-1].append([closed.reply_code, closed.reply_text])
    admin.run("close connection name=none")
    return admin.steps


@behaviour_in_own_vhost
def policies(bench):
    """rabbitmqadmin declares, lists and deletes policies"""
    admin = Admin(bench)
    admin.run(
        """declare policy name=p pattern=^jobs definition='{"max-length":5}' priority=3 apply-to=queues""",
        """declare policy name=q pattern=. definition='{"message-ttl":5}'""",
        """declare policy name=bad pattern=. definition='{"none":1}'""")
    admin.own_rows("list policies")
    admin.run("delete policy name=p", "delete policy name=p")
    return admin.steps


@behaviour_in_own_vhost
def users(bench):
    """rabbitmqadmin declares, lists and deletes users and their permissions"""
    admin = Admin(bench)
    name = admin.vhost
    login = f"-u {name} -p secret"
    try:
        admin.run(f"declare user name={name} password=secret tags=monitoring,management")
        admin.own_rows("list users name tags hashing_algorithm")
        admin.run(
            f"{login} declare queue name=mine", f"declare permission vhost={name} user={name} configure=^mine write= read=.*",
            f"{login} declare queue name=mine", f"{login} declare queue name=other", f"{login} list users",
            f"-u {name} -p wrong list queues name", f"declare permission vhost={name} user=none configure= write= read=")
        admin.own_rows("list permissions")
        admin.run(
            f"delete permission vhost={name} user={name}", f"delete permission vhost={name} user={name}",
            f"declare user name={name} password_hash=kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR tags=management "
            "hashing_algorithm=rabbit_password_hashing_sha256",
            f"-u {name} -p test12 list queues name")
    finally:
        admin.run(f"delete user name={name}", f"delete user name={name}")
    return admin.steps


@behaviour_in_own_vhost
def settings(bench):
    """rabbitmqadmin declares, lists and deletes operator policies, limits and parameters"""
    admin = Admin(bench)
    admin.run(
        """declare operator_policy name=o pattern=. definition='{"max-length":5}' priority=1 apply-to=queues""",
        f"declare vhost_limit vhost={admin.vhost} name=max-queues value=1", "declare queue name=first")
    admin.own_rows("list operator_policies")
    admin.own_rows("list vhost_limits")
    admin.run(
        "delete operator_policy name=o", "delete operator_policy name=o",
        f"delete vhost_limit vhost={admin.vhost} name=max-queues",
        """declare parameter component=vhost-limits name=limits value='{"max-connections":9}'""")
    admin.own_rows("list parameters")
    admin.run("delete parameter component=vhost-limits name=limits")
    admin.own_rows("list parameters")
    return admin.steps


@behaviour_in_own_vhost
def definitions(bench):
    """rabbitmqadmin exports and imports the definitions of one virtual host, and of the whole broker"""
    admin = Admin(bench)
    kinds = ["queues", "exchanges", "bindings", "policies"]
    admin.run(
        """declare queue name=q arguments='{"x-max-length":5}'""", "declare exchange name=x type=topic",
        "declare binding source=x destination=q routing_key=#",
        """declare policy name=p pattern=. definition='{"message-ttl":5}'""")
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "definitions.json")
        for in_vhost in [True, False]:
            admin.run(f"export {file}", hide=folder, in_vhost=in_vhost)
            # Only its own objects: an import of the others would disturb their behaviours.
            exported = json.loads(file.read_text())
            own = {kind: [each for each in exported[kind] if each.get("vhost", admin.vhost) == admin.vhost] for kind in kinds}
            admin.steps[-1].append(own)
            file.write_text(json.dumps(own))
            admin.run("delete queue name=q", "delete exchange name=x", "delete policy name=p")
            admin.run(f"import {file}", hide=folder, in_vhost=in_vhost)
            admin.run("-f pretty_json list queues name durable arguments", "list bindings")
            admin.own_rows("list policies")
    return admin.steps
