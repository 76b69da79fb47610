"""Measures how many lines of a broker's log Warren reads in a second, in each format and under a flood of names.

    python3 Tests/Tools/Benchmarks/scripts/broker_log.py [--warren .build/release/warren] [--lines 2000000]

`warren watch` gets the lines from a `log_command`. The time is that of the command's `cat`, which ends when Warren has read
all but the last 64 KiB. A fifth of the connections are refused, and in the flood all are, each as another user.
"""

import argparse
import datetime
import json
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "EndToEnd/Integration"))
from brokers import Warren, eventually, tethered

# Gets the time stamp, the level, the process and the message of an entry.
Format = Callable[[str, str, str, str], list[str]]


def as_text(stamp: str, level: str, pid: str, message: str) -> list[str]:
    return [f"{stamp} [{level}] {pid} {line}" for line in message.split("\n")]


def as_json(stamp: str, level: str, pid: str, message: str) -> list[str]:
    fields = {"time": stamp, "level": level, "msg": message, "pid": pid, "file": "rabbit_reader.erl", "domain": "rabbitmq.connection"}
    return [json.dumps(fields, separators=(",", ":"))]


def entries(number: int, is_flood: bool) -> Iterator[tuple[str, str]]:
    ends = f"10.0.0.5:{1024 + number % 60_000} -> 10.0.0.1:5672"
    user, name = f"user-{number if is_flood else number % 100}", f"worker-{number % 100}"
    yield "info", f"accepting AMQP connection {ends}"
    yield "info", f"connection {ends} has a client-provided name: {name}"
    yield "info", f"User '{user}' authenticated successfully"
    yield "info", f"connection {ends} - {name}: user '{user}' authenticated and granted access to vhost 'shop'"
    if is_flood or number % 5 == 0:
        heading = f"Channel error on connection <0.{number}.0> ({ends}, vhost: 'shop', user: '{user}'), channel 1:"
        yield "error", f"{heading}\noperation basic.publish caused a channel exception not_found: no exchange 'events' in vhost 'shop'"
    yield "info", f"closing AMQP connection ({ends} - {name}, vhost: 'shop', user: '{user}', duration: '21ms')"


def write_log(path: pathlib.Path, line_count: int, form: Format, is_flood: bool) -> int:
    start = datetime.datetime.now(datetime.UTC)
    written = number = 0
    with open(path, "w") as file:
        while written < line_count:
            number += 1
            for level, message in entries(number, is_flood):
                stamp = (start + datetime.timedelta(microseconds=written)).isoformat(" ", "microseconds")
                lines = form(stamp, level, f"<0.{number}.0>", message)
                file.write("\n".join(lines) + "\n")
                written += len(lines)
    return written


def measure(warren: str, url: str, folder: pathlib.Path) -> tuple[float, int]:
    """The seconds for the folder's log, and the peak memory in MB."""
    times = folder / "times"
    times.write_text("")
    command = f"cd {folder}; date +%s.%N >>times; cat log; date +%s.%N >>times; sleep 600"
    (folder / "warren").mkdir(exist_ok=True)
    (folder / "warren/config.yaml").write_text(json.dumps({"contexts": {"mq": {"url": url, "log_command": command}}}))
    words = tethered([warren, "watch", "--context", "mq", "--no-history"], {"XDG_CONFIG_HOME": folder, "XDG_STATE_HOME": folder})
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        eventually(lambda: len(times.read_text().split()) == 2, "the end of the log", seconds=300)
        status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
        process.terminate()
    began, ended = map(float, times.read_text().split())
    return ended - began, int(status.split("VmHWM:")[1].split()[0]) // 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--lines", type=int, default=2_000_000)
    options = parser.parse_args()
    print("| Log | Lines a second | Memory |\n| --- | ---: | ---: |")
    with tempfile.TemporaryDirectory(prefix="warren-") as home, Warren(options.warren, "--ephemeral") as broker:
        url = broker.start().url()
        for title, form, is_flood in ("text", as_text, False), ("JSON", as_json, False), ("flood of names", as_text, True):
            count = write_log(pathlib.Path(home, "log"), options.lines, form, is_flood)
            seconds, memory = measure(options.warren, url, pathlib.Path(home))
            print(f"| {title} | {count / seconds:,.0f} | {memory} MB |", flush=True)


if __name__ == "__main__":
    main()
