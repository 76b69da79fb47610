"""Finds the `warren` commands in guides and help texts, and types them into a shell, in the world that they assume.

That world has a broker at localhost, mq.example, mq-a.example and mq-b.example, with the user `ops` and the context
`production`. Its exchange `shop` routes `order.*` to the queue `orders`, whose dead letters are in `orders.dlq`.

`type_in` runs this file as a program in network and mount namespaces of its own. There the usual ports and host names
work as they are written, and no other machine can be reached."""
import contextlib
import fcntl
import json
import os
import pathlib
import re
import shlex
import signal
import socket
import socketserver
import struct
import sys
import threading
import time

import pika
from markdown_it import MarkdownIt

from brokers import PATIENCE, SMALL_SEGMENTS, Warren, eventually, output, run
from terminal import Console

NAMESPACES = ["unshare", "--map-root-user", "--net", "--mount"]
HOSTS = ["localhost", "mq.example", "mq-a.example", "mq-b.example"]
PASSWORD = "secret"
# Besides `warren`, only these programs are run. A guide's other commands would install software or reach other machines.
TOOLS = {"grep", "head", "jq", "mv", "openssl", "seq", "sort", "umask", "uniq", "xargs"}
# What a program sends to a terminal when it takes over the whole screen.
FULL_SCREEN = b"\x1b[?1049h"
# From netdevice(7).
SIOCSIFFLAGS = 0x8914
IFF_UP = 1


def simple_commands(line):
    """The words of each command in a line of shell, without redirections."""
    lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    lexer.commenters = ""
    commands = [[]]
    for word in lexer:
        if word in ("<", ">", ">>"):
            next(lexer, None)
        elif word and set(word) <= set("();|&"):
            commands.append([])
        else:
            commands[-1].append(word)
    return [words for words in commands if words]


def calls(line):
    """The arguments of each `warren` in a line, also behind a program such as `ssh` or `sh -c`."""
    found = []
    for words in simple_commands(line):
        places = [place for place, word in enumerate(words) if word in ("warren", "/usr/bin/warren")]
        if places:
            start = 0 if places[0] == 0 else places[-1]
            found.append(words[start + 1:])
        elif "-c" in words[:-1]:
            found += calls(words[words.index("-c") + 1])
    return found


def is_harmless(line):
    """Whether the line runs only `warren` and the TOOLS, and names no file outside its directory."""
    has_known_programs = all(words[0] in {"warren", *TOOLS} for words in simple_commands(line))
    return has_known_programs and not re.search(r"[\s<>=]/[a-z]|\.\./", line)


def shell_lines(block):
    """The lines of a block of code, without comments, and with continued lines joined."""
    lines = re.sub(r" *\\\n *", " ", block).splitlines()
    lines = [re.sub(r"(^|\s)#( .*|!.*)?$", "", line).strip() for line in lines]
    return [line for line in lines if line]


class Page:
    """A guide or a help text. `steps` are the lines to type, in order; `mentions` are the commands in its running text,
    and `options` the options that stand there without a command."""

    def __init__(self, name):
        self.name = name
        self.steps = []
        self.mentions = []
        self.options = []

    @property
    def examples(self):
        """The steps that call `warren`. The others write or read the files of those."""
        return [line for line in self.steps if calls(line)]

    @staticmethod
    def of_guide(name, text):
        page = Page(name)
        for token in MarkdownIt().parse(text):
            if token.type in ("fence", "code_block"):
                page.add_block(token.info, shell_lines(token.content))
            spans = [child.content for child in token.children or [] if child.type == "code_inline"]
            page.mentions += [span for span in spans if re.search(r"(^|\s)warren\s", span)]
            page.options += [option for span in spans if span.startswith("--") for option in re.findall(r"--[\w-]+", span)]
        return page

    @staticmethod
    def of_help(name, text):
        page = Page(name)
        first_paragraph = text.partition("\n\n")[0]
        if first_paragraph.startswith("EXAMPLE"):
            page.steps = re.findall(r"^  (?!#)(.+)", first_paragraph, re.MULTILINE)
        else:
            # The usage of `warren` itself is a table of examples and their explanations.
            page.steps = re.findall(r"^(?:USAGE:)? +(warren .*?)  +\w", text, re.MULTILINE)
        page.mentions = re.findall(r"'(warren [^'<]+)'", " ".join(text.split()))
        return page

    def add_block(self, language, lines):
        if language in ("sh", "bash", "shell"):
            if any(map(calls, lines)):
                self.steps += [line for line in lines if calls(line) or is_harmless(line)]
            return
        for line in lines:
            if re.match(r"\$ |docker run |kubectl |ssh |ExecStart=", line):
                command = re.sub(r"^(\$ |ExecStart=)", "", line)
                self.steps += [command] if calls(command) else []
            elif line.startswith("warren "):
                self.mentions.append(line)


def type_in(binary, folder, lines):
    """Types the lines in a new world. Returns the exit code and the output of each; the code is None if it got stuck."""
    folder.mkdir()
    # Proxies and logins of the person who runs the tests must not apply.
    environment = {name: value for name, value in os.environ.items() if not re.match(r"(?i)warren_|xdg_|.*_proxy$", name)}
    done = run(*NAMESPACES, sys.executable, __file__, binary, folder, *lines, env=environment, seconds=PATIENCE * (len(lines) + 2))
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


class Balancer(socketserver.ThreadingTCPServer):
    """Forwards the connections to one port to another."""

    daemon_threads = True

    def __init__(self, port, target):
        super().__init__(("127.0.0.1", port), None)
        self.target = target
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, client, _):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as broker:
            threading.Thread(target=self.copy, args=(broker, client), daemon=True).start()
            self.copy(client, broker)

    @staticmethod
    def copy(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


class World:
    """The hosts, brokers and contexts for the lines of one page. It must be made inside the NAMESPACES."""

    def __init__(self, binary, folder, lines, stack):
        self.binary = binary
        self.folder = folder
        self.stack = stack
        self.page = "\n".join(lines)
        # A node is safe to stop only if others have replicas of its queues.
        self.is_cluster = "--safe-to-stop" in self.page
        self.make_network()
        self.make_shell()
        self.make_broker()
        self.make_shop()
        self.make_contexts()

    def make_network(self):
        # As `ip link set lo up`, which is not installed everywhere.
        with socket.socket() as handle:
            fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
        (self.folder / "hosts").write_text(f"127.0.0.1 {' '.join(HOSTS)}\n")
        output("mount", "--bind", self.folder / "hosts", "/etc/hosts")
        names = ",".join(f"DNS:{host}" for host in HOSTS)
        output("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "mq.key",
               "-out", "mq.pem", "-days", "365", "-subj", "/CN=mq.example", "-addext", f"subjectAltName={names}", cwd=self.folder)
        Balancer(443, target=15671)

    def make_shell(self):
        for name in "bin", "home", "tmp", "warren":
            (self.folder / name).mkdir()
        # In a pipeline too, `warren` must end with the shell that has started it.
        program = self.folder / "bin/warren"
        program.write_text(f'#!/bin/sh\nexec setpriv --pdeathsig KILL {shlex.quote(self.binary)} "$@"\n')
        program.chmod(0o755)
        os.chdir(self.folder / "home")
        os.environ.update(
            PATH=f"{program.parent}:{os.environ['PATH']}", HOME=os.getcwd(), TMPDIR=str(self.folder / "tmp"),
            SSL_CERT_FILE=str(self.folder / "mq.pem"))
        # It is about seven in the morning, so that a time of the night lies in the past whenever the test runs.
        hours_behind = (time.gmtime().tm_hour - 7 + 12) % 24 - 12
        os.environ["TZ"] = f"Etc/GMT{hours_behind:+d}"
        # The variable of the loop in the rolling restart.
        os.environ["node"] = "warren1@localhost"

    def make_broker(self):
        (self.folder / "password").write_text(PASSWORD)
        self.broker = self.stack.enter_context(Warren(self.binary))
        self.broker.command = [
            self.binary, "serve", "--data", self.broker.data, *SMALL_SEGMENTS,
            "--tls-certificate", self.folder / "mq.pem", "--tls-key", self.folder / "mq.key",
            "--user", "ops", "--password-file", self.folder / "password", *(f"--http-host={host}" for host in HOSTS)]
        if self.is_cluster:
            # From their usual numbers, the TLS ports of three nodes would overlap the plain ones.
            self.broker.command += ["--nodes", 3, "--amqps-port", 5661, "--https-port", 15661]
            Balancer(15671, target=15661)
        self.broker.start()

    def make_shop(self):
        assert self.broker.api("PUT", "vhosts/billing", {})[0] < 300
        for user in "guest", "ops":
            assert self.broker.api("PUT", f"permissions/billing/{user}", dict.fromkeys(["configure", "write", "read"], ".*"))[0] < 300
        kind = {"x-queue-type": "quorum"} if self.is_cluster else {}
        dead_letters = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "orders.dlq"}
        with self.channel() as channel:
            channel.exchange_declare("shop", "topic", durable=True)
            channel.queue_declare("orders.dlq", durable=True, arguments=kind)
            channel.queue_declare("orders", durable=True, arguments=kind | dead_letters)
            channel.queue_bind("orders", "shop", "order.*")
            for _ in range(10):
                self.order(channel)
            for _ in range(3):
                channel.basic_reject(channel.basic_get("orders")[0].delivery_tag, requeue=False)
            eventually(lambda: channel.queue_declare("orders.dlq", passive=True).method.message_count == 3, "the dead letters")

    def make_contexts(self):
        production = {"url": "https://mq.example", "user": "ops", "password_file": str(self.folder / "password")}
        contexts = {"production": production, "old": {"url": "http://localhost:15672"}}
        if "--context new" in self.page:
            contexts["new"] = {"url": self.stack.enter_context(Warren(self.binary, *SMALL_SEGMENTS)).start().url()}
        (self.folder / "warren/config.yaml").write_text(json.dumps({"contexts": contexts}))

    @contextlib.contextmanager
    def channel(self):
        channel = self.broker.channel()
        with channel.connection:
            channel.confirm_delivery()
            yield channel

    @staticmethod
    def order(channel):
        channel.basic_publish("shop", "order.eu", '{"id":1}', pika.BasicProperties(delivery_mode=2, headers={"tenant": "eu"}))

    @staticmethod
    def answer_request(channel):
        method, properties, _ = channel.basic_get("prices", auto_ack=True)
        if method:
            channel.basic_publish("", properties.reply_to, "9.90", pika.BasicProperties(correlation_id=properties.correlation_id))

    def type(self, line):
        """Runs a line to its end, as a person at a terminal would. Returns its exit code and its output."""
        arguments = next(iter(calls(line)), None)
        if arguments is not None and starts_broker(arguments):
            # It needs the ports.
            self.broker.stop()
        elif arguments is not None and not self.broker.is_running():
            self.broker.start()
        with contextlib.ExitStack() as stack:
            application = stack.enter_context(self.application(arguments or []))
            terminal = stack.enter_context(Console(self.folder, "bash", "-e", "-o", "pipefail", "-c", line, login={}))
            try:
                code = Person(terminal, arguments or [], application).attend()
            except TimeoutError as error:
                return None, f"{error}\n{terminal.written[-2000:]}"
            return code, terminal.written[-2000:].decode(errors="replace")

    @contextlib.contextmanager
    def application(self, arguments):
        """Yields a function that does a little of what the shop's applications do while a command runs."""
        if arguments[:2] == ["messages", "tail"]:
            with self.channel() as channel:
                yield lambda: self.order(channel)
        elif "--wait-for-reply" in arguments:
            with self.channel() as channel:
                channel.queue_declare("prices", durable=True)
                yield lambda: self.answer_request(channel)
        else:
            yield lambda: None


def starts_broker(arguments):
    if arguments[:1] in (["serve"], ["demo"]):
        return True
    has_only_options = not arguments or arguments[0].startswith("-")
    return has_only_options and not {"--context", "--connect"} & set(arguments)


class Person:
    """Answers a command's questions, and ends it once it shows that it works, if it would not end by itself."""

    def __init__(self, terminal, arguments, application):
        self.terminal = terminal
        self.arguments = arguments
        self.application = application
        self.answers = {"Password for ops": PASSWORD, "Continue? [y/N]": "y"}

    def attend(self):
        """Returns the exit code."""
        eventually(self.step, "the command to end, or to show that it works")
        return self.terminal.status()

    def step(self):
        """Returns whether the command has ended or was told to."""
        self.terminal.press("", wait=0.05)
        self.application()
        if self.has_ended():
            return True
        for question in [question for question in self.answers if self.sees(question)]:
            self.terminal.answer(question, self.answers.pop(question))
        if FULL_SCREEN in self.terminal.written:
            self.terminal.expect("replay" if self.arguments[:1] == ["replay"] else "live")
            # Unlike q, this does not ask first if the console has a broker of its own.
            self.terminal.press(":q!\r", wait=0)
            return True
        if (sign := self.sign_of_work()) and self.sees(sign):
            os.killpg(self.terminal.process.pid, signal.SIGINT)
            return True
        return False

    def sign_of_work(self):
        """What a command prints when it works, if it then runs until ctrl-c."""
        if self.arguments[:2] == ["messages", "tail"]:
            ends_soon = re.search(r"--count|--for \ds\b", " ".join(self.arguments))
            return None if ends_soon else '"routing_key"'
        return {"serve": "ready amqp", "watch": "started watching"}.get(next(iter(self.arguments), None))

    def has_ended(self):
        return self.terminal.process.poll() is not None

    def sees(self, text):
        return text.encode() in self.terminal.written


def main(binary, folder, *lines):
    with contextlib.ExitStack() as stack:
        world = World(binary, pathlib.Path(folder), lines, stack)
        print(json.dumps([world.type(line) for line in lines]))


if __name__ == "__main__":
    main(*sys.argv[1:])
