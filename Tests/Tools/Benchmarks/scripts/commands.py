"""Times every shell command and the main keys on a small and a large RabbitMQ 4.3, beside its peers. Prints a table.

    python3 Tests/Tools/Benchmarks/scripts/commands.py [--warren .build/release/warren] [--old EARLIER_WARREN]
        [--queues 50,3000] [--messages 100000] [--runs 3] [--delay SECONDS] [--only TEXT,…] [--brokers AMQP,HTTP …]

The programs of a row take turns, and each figure is the median of the runs. The peers are the rabbitmqadmin that comes
with RabbitMQ 4.3, its shovel, and amqp-tools. `--delay` adds that time to each reply of the management API. `--brokers`
names one running broker with the shovel plugin for each size. Takes half an hour. Needs amqp-tools and pika.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator

sys.dont_write_bytecode = True
sys.path[:0] = [
    str(pathlib.Path(__file__).resolve().parents[3] / folder)
    for folder in ("EndToEnd/Integration", "Support/TestSupport/scripts")
]
from console import Terminal, cpu

from brokers import Broker, RabbitMQ, eventually, tethered
from link import Link
from rabbitmq_release import Release

# A job prepares the broker, and returns what the row measures. It gets the program to run.
Job = Callable[[str], float]
SOURCE, TARGET = "benchmark.source", "benchmark.target"
BODY = json.dumps({"order": 1, "items": [{"sku": f"A{item}", "count": item} for item in range(33)]}).ljust(1024)
OVERVIEW_SECONDS = 60
TAIL_RATE = 5000


@dataclasses.dataclass
class Row:
    title: str
    warren: Job
    peer_name: str = ""
    peer: Callable[[], float] | None = None
    unit: str = "s"


def seconds(*command: object, statuses: tuple[int, ...] = (0,), stdin: pathlib.Path | None = None) -> float:
    with open(stdin or os.devnull) as source:
        began = time.perf_counter()
        done = subprocess.run(list(map(str, command)), stdin=source, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
        elapsed = time.perf_counter() - began
    assert done.returncode in statuses, done
    return elapsed


class Bench:
    """One broker with its idle queues, and the jobs that run on it."""

    def __init__(self, broker: Broker, link: Link | None, folder: pathlib.Path, queues: int, messages: int) -> None:
        self.broker, self.folder, self.messages = broker, folder, messages
        self.port = link.server_port if link else broker.ports["http"][0]
        self.url = f"http://127.0.0.1:{self.port}"
        idle = [{"vhost": "/", "name": f"q{number:05}", "durable": True} for number in range(queues)]
        self.change("POST", "definitions", {"queues": [{"auto_delete": False, "arguments": {}, **each} for each in idle]})
        self.definitions = self.new_file()
        self.definitions.write_text(json.dumps(self.broker.api("GET", "definitions")[1]))
        self.bodies, self.saved = self.new_file(), self.new_file()
        self.bodies.write_text(f"{BODY}\n" * messages)
        line = {"vhost": "/", "queue": SOURCE, "exchange": "", "routing_key": SOURCE, "body": BODY}
        self.saved.write_text(f"{json.dumps({**line, 'properties': {'delivery_mode': 2}})}\n" * messages)

    def new_file(self) -> pathlib.Path:
        return self.folder / uuid.uuid4().hex

    def change(self, verb: str, path: str, body: object = None) -> None:
        status, answer = self.broker.api(verb, path, body, timeout=600)
        assert status < 300 or (verb, status) == ("DELETE", 404), answer

    def reset(self, exists: bool = True, is_full: bool = False) -> None:
        """Makes the two queues of the jobs anew, and forgets what Warren has kept of earlier jobs."""
        os.environ["XDG_STATE_HOME"] = str(self.new_file())
        for name in SOURCE, TARGET:
            self.change("DELETE", f"queues/%2F/{name}")
            if exists:
                self.change("PUT", f"queues/%2F/{name}", {"durable": True})
        if is_full:
            self.publish()

    def wait_for(self, queue: str, count: int) -> None:
        client = self.broker.client()
        eventually(lambda: client.ready(queue) == count, f"{count} messages in {queue}", seconds=600)
        client.close()

    def warren(self, *words: object, statuses: tuple[int, ...] = (0,), **state: bool) -> Job:
        def job(program: str) -> float:
            self.reset(**state)
            arguments = [self.new_file() if word == "NEW_FILE" else word for word in words]
            return seconds(program, *arguments, "--connect", self.url, statuses=statuses)

        return job

    def admin(self, *words: object, **state: bool) -> Callable[[], float]:
        def job() -> float:
            self.reset(**state)
            release = Release("4.3")
            arguments = [self.new_file() if word == "NEW_FILE" else word for word in words]
            return seconds(*release.command(release.one("usr/bin/rabbitmqadmin")), "--port", self.port, *arguments)

        return job

    def publish(self) -> float:
        """amqp-publish waits for no confirms, so its time runs until the queue has the messages."""
        began = time.perf_counter()
        seconds("amqp-publish", "--url", self.broker.uri(), "-r", SOURCE, "-p", "-l", stdin=self.bodies)
        self.wait_for(SOURCE, self.messages)
        return time.perf_counter() - began

    def publish_anew(self) -> float:
        self.reset()
        return self.publish()

    def publish_lines(self, program: str) -> float:
        self.reset()
        elapsed = seconds(program, "messages", "publish", self.url, SOURCE, "--lines", stdin=self.bodies)
        self.wait_for(SOURCE, self.messages)
        return elapsed

    def publish_by_admin(self) -> float:
        """rabbitmqadmin publishes one message with each start, so the time of a few is scaled up."""
        job = self.admin("publish", "message", "--routing-key", SOURCE, "--payload", BODY)
        return self.messages * statistics.median(job() for _ in range(10))

    def tail(self, program: str) -> float:
        """The time until a tail has printed all messages, which are published at a steady rate. It must skip none."""
        self.reset()
        self.change("POST", f"bindings/%2F/e/amq.direct/q/{SOURCE}", {"routing_key": SOURCE})
        printed = self.new_file()
        words = [program, "messages", "tail", self.url, SOURCE, "--count", self.messages, "--for", "10m"]
        with printed.open("w") as file, subprocess.Popen(tethered(words), stdout=file, stderr=subprocess.PIPE, text=True) as tail:
            assert tail.stderr and "tailing" in tail.stderr.readline()
            began = time.perf_counter()
            route = ["--exchange", "amq.direct", "--key", SOURCE]
            seconds(program, "messages", "publish", self.url, *route, "--lines", "--rate", TAIL_RATE, stdin=self.bodies)
            summary = tail.stderr.read()
            elapsed = time.perf_counter() - began
        with printed.open() as file:
            assert ", 0 skipped" in summary and sum(1 for _ in file) == self.messages, summary
        printed.unlink()
        return elapsed

    def consume(self) -> float:
        """amqp-consume starts a process for each message, so a hundredth of them is measured."""
        self.reset(is_full=True)
        share = 100
        return share * seconds("amqp-consume", "--url", self.broker.uri(), "-q", SOURCE, "-c", self.messages // share, "cat")

    def shovel(self) -> float:
        self.reset(is_full=True)
        ends = {"src-uri": "amqp://", "src-queue": SOURCE, "dest-uri": "amqp://", "dest-queue": TARGET}
        began = time.perf_counter()
        self.change("PUT", "parameters/shovel/%2F/benchmark", {"value": ends})
        self.wait_for(TARGET, self.messages)
        elapsed = time.perf_counter() - began
        self.change("DELETE", "parameters/shovel/%2F/benchmark")
        return elapsed

    def first_line(self, *words: object) -> Job:
        def job(program: str) -> float:
            self.reset()
            began = time.perf_counter()
            with subprocess.Popen(tethered([program, *words]), stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
                assert process.stdout and process.stdout.readline(), words
                elapsed = time.perf_counter() - began
                process.kill()
            return elapsed

        return job

    def replay(self, program: str) -> float:
        self.reset()
        recording = f"{self.new_file()}.jsonl.gz"
        seconds("timeout", "--preserve-status", 10, program, "watch", self.url, "--record", recording, statuses=(0, 143))
        return seconds(program, "replay", recording, "--report")

    def drill(self, program: str) -> float:
        return seconds(program, "drill", "run", "prefetch", "--uri", self.broker.uri(), statuses=(0, 1))

    def perf(self, program: str) -> float:
        return seconds(program, "perf", "--uri", self.broker.uri(), "--duration", 1, "--rounds", 1)

    @contextlib.contextmanager
    def console(self, program: str) -> Iterator[Terminal]:
        self.reset()
        terminal = Terminal([program, "--connect", self.url])
        try:
            yield terminal
        finally:
            terminal.end()

    def start(self, program: str) -> float:
        with self.console(program) as terminal:
            return terminal.wait(b"live", seconds=90) / 1000

    def key(self, key: bytes, text: bytes) -> Job:
        """From a key, pressed on a queue's row, until the screen has a text."""

        def job(program: str) -> float:
            with self.console(program) as terminal:
                for awaited, keys in (b"live", b"2"), (b"READY", f"/{SOURCE}\r".encode()):
                    terminal.wait(awaited, seconds=90)
                    terminal.drain(0.3)
                    os.write(terminal.fd, keys)
                terminal.drain(8)
                began = time.perf_counter()
                os.write(terminal.fd, key)
                terminal.wait(text, seconds=90)
                return time.perf_counter() - began

        return job

    def overview(self, program: str) -> float:
        with self.console(program) as terminal:
            terminal.drain(OVERVIEW_SECONDS / 2)
            before = cpu(terminal.pid)
            terminal.drain(OVERVIEW_SECONDS)
            return (cpu(terminal.pid) - before) / OVERVIEW_SECONDS * 100

    def rows(self) -> list[Row]:
        warren, admin, verdicts = self.warren, self.admin, (0, 1, 2)

        def beside_admin(title: str, job: Job, peer: Callable[[], float]) -> Row:
            return Row(title, job, "rabbitmqadmin", peer)

        return [
            beside_admin("queues list", warren("queues", "list"), admin("queues", "list")),
            beside_admin(
                "queues declare",
                warren("queues", "declare", SOURCE, exists=False),
                admin("queues", "declare", "--name", SOURCE, "--durable", "true", exists=False),
            ),
            beside_admin(
                "queues purge", warren("queues", "purge", SOURCE, "--yes"), admin("queues", "purge", "--name", SOURCE)
            ),
            beside_admin("snapshot of exchanges", warren("snapshot", "--panel", "exchanges"), admin("exchanges", "list")),
            Row("snapshot of queues", warren("snapshot")),
            beside_admin(
                "definitions export",
                warren("definitions", "export", "NEW_FILE"),
                admin("definitions", "export", "--file", "NEW_FILE"),
            ),
            Row("definitions diff", warren("definitions", "diff", self.definitions, statuses=(0, 1))),
            beside_admin(
                "definitions import",
                warren("definitions", "import", self.definitions, "--yes"),
                admin("definitions", "import", "--file", self.definitions),
            ),
            Row("check", warren("check", statuses=verdicts)),
            Row("audit", warren("audit", statuses=verdicts)),
            Row("messages publish", self.publish_lines, "amqp-publish", self.publish_anew),
            beside_admin("messages publish", self.publish_lines, self.publish_by_admin),
            Row(f"messages tail, {TAIL_RATE:,} a second", self.tail),
            Row(
                "messages save",
                warren("messages", "save", SOURCE, "NEW_FILE", "--take", "--yes", is_full=True),
                "amqp-consume",
                self.consume,
            ),
            Row("messages restore", warren("messages", "restore", self.saved, "--yes"), "amqp-publish", self.publish_anew),
            Row(
                "messages move",
                warren("messages", "move", SOURCE, "--to", TARGET, "--yes", is_full=True),
                "shovel",
                self.shovel,
            ),
            Row("messages move, empty queue", warren("messages", "move", SOURCE, "--to", TARGET, "--yes")),
            Row("messages convert, empty queue", warren("messages", "convert", SOURCE, "--yes")),
            Row("watch, first line", self.first_line("watch", self.url)),
            Row("replay of 10 s", self.replay),
            Row("drill run, one drill", self.drill),
            Row("perf of 1 s", self.perf),
            Row("serve, until ready", self.first_line("serve", "--ephemeral", "--amqp-port", 0, "--http-port", 0)),
            Row("console, until live", self.start),
            Row("key Enter, the queue", self.key(b"\r", b"bindings")),
            Row("key p, the purge dialog", self.key(b"p", b"deleted")),
            Row("key ctrl-d, the deletion dialog", self.key(b"\x04", b"Deletes the")),
            Row("open overview, processor", self.overview, unit="%"),
        ]


def measure(row: Row, programs: list[str], runs: int) -> list[float]:
    """The median of each program, and then that of the peer."""
    jobs = [lambda program=program: row.warren(program) for program in programs]
    if row.peer:
        jobs.append(row.peer)
    rounds = [[job() for job in jobs] for _ in range(runs)]
    return [statistics.median(values) for values in zip(*rounds, strict=True)]


def print_row(row: Row, queues: int, figures: list[float], has_old: bool) -> None:
    def cells(other: float | None, name: str = "") -> str:
        return "| |" if other is None else f"{name} {other:.3f} {row.unit} | {figures[0] / other:.2f} |".strip()

    old = figures[1] if has_old else None
    peer = figures[-1] if row.peer else None
    print(f"| {row.title} | {queues:,} | {figures[0]:.3f} {row.unit} |", cells(old), cells(peer, row.peer_name), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--old")
    parser.add_argument("--queues", default=[50, 3000], type=lambda text: list(map(int, text.split(","))))
    parser.add_argument("--messages", type=int, default=100_000)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--delay", type=float, default=0)
    parser.add_argument("--only", default=[""], type=lambda text: text.split(","), help="parts of the rows' titles")
    parser.add_argument("--brokers", nargs="+", type=Broker.at)
    options = parser.parse_args()
    if options.brokers and len(options.brokers) != len(options.queues):
        parser.error("--brokers needs one broker for each number in --queues")
    programs = [options.warren, *filter(None, [options.old])]
    print("| | Queues | Warren | Earlier | Ratio | Peer | Ratio |\n| --- |" + " ---: |" * 6)
    for index, queues in enumerate(options.queues):
        with tempfile.TemporaryDirectory(prefix="warren-") as home, contextlib.ExitStack() as stack:
            os.environ["XDG_CONFIG_HOME"] = home
            if options.brokers:
                broker = options.brokers[index]
            else:
                broker = stack.enter_context(RabbitMQ("4.3", "--plugins", "rabbitmq_shovel_management")).start()
            link = stack.enter_context(Link(broker.ports["http"][0], delay=options.delay)) if options.delay else None
            bench = Bench(broker, link, pathlib.Path(home), queues, options.messages)
            for row in bench.rows():
                if any(text in row.title for text in options.only):
                    print_row(row, queues, measure(row, programs, options.runs), has_old=bool(options.old))
            bench.reset(exists=False)


if __name__ == "__main__":
    main()
