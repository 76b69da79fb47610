"""A RabbitMQ 3.10 and a Warren, for scripts that compare them. Each is started here, or runs already."""

import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent


class Broker(NamedTuple):
    """A broker on 127.0.0.1 that lets guest in."""

    name: str
    amqp_port: int
    http_port: int

    @property
    def uri(self):
        return f"amqp://guest:guest@127.0.0.1:{self.amqp_port}/"

    @property
    def management(self):
        return f"http://127.0.0.1:{self.http_port}"


def add_arguments(parser):
    parser.add_argument("warren", help="a built `warren`, or AMQP_PORT,HTTP_PORT of one that runs on this machine")
    parser.add_argument(
        "--rabbitmq", metavar="AMQP_PORT,HTTP_PORT", type=ports, help="one that runs on this machine, instead of a new one")


def ports(text):
    """Raises ValueError unless the text is two numbers with a comma between them."""
    amqp_port, http_port = map(int, text.split(","))
    return amqp_port, http_port


@contextlib.contextmanager
def started(arguments):
    """Gives RabbitMQ and Warren. Brokers that were started here end with the block, or with this process."""
    with contextlib.ExitStack() as stack:
        if re.fullmatch(r"\d+,\d+", arguments.warren):
            warren = ports(arguments.warren)
        else:
            data = stack.enter_context(tempfile.TemporaryDirectory(prefix="warren-"))
            warren = start(
                stack, "guard.py", arguments.warren, "serve", "--amqp-port", "0", "--http-port", "0", "--data", data,
                "--log-level", "error")
        rabbitmq = arguments.rabbitmq or start(stack, "rabbitmq.py")
        yield Broker("RabbitMQ", *rabbitmq), Broker("Warren", *warren)


def start(stack, script, *options):
    """Both scripts end their broker when standard input closes, which leaving the stack does."""
    command = [sys.executable, str(HERE / script), *options]
    process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
    ready = re.match(r"ready amqp=\S+:(\d+) http=\S+:(\d+)", process.stdout.readline())
    if not ready:
        sys.exit(f"no broker has started: {' '.join(command)}")
    return int(ready[1]), int(ready[2])
