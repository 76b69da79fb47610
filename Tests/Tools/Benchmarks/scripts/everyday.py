"""What everyday commands and an open console cost on a RabbitMQ 4.3, beside an earlier build. Prints a table.

    python3 Tests/Tools/Benchmarks/scripts/everyday.py --old EARLIER_WARREN [--warren .build/release/warren]
        [--only commands,overview] [--rabbitmqadmin PROGRAM] [--port HTTP_PORT]

The commands run over a link that adds 0.1 s to each reply. Each figure is the median of three runs. The broker serves
`company.py`, unless `--port` names one that is already running. The commands need that company's queues. Takes 12 minutes.
"""
import argparse, contextlib, os, pathlib, statistics, subprocess, tempfile, time

from console import cpu
from light import WARM_UP, drain, open_terminal, row

from brokers import RabbitMQ, api, tethered
from link import Link
from test_situations import applications

DELAY = 0.1
RUNS = 3
VHOST, QUEUE = "billing-prod", "benchmark.scratch"
# The words for Warren, where URL stands for the address, and for rabbitmqadmin.
COMMANDS = {
    "queues declare": (["queues", "declare", "URL", QUEUE], ["queues", "declare", "--name", QUEUE, "--durable", "true"]),
    "queues list": (["queues", "list", "URL"], ["queues", "list"]),
    "queues purge": (["queues", "purge", "URL", QUEUE, "--yes"], ["queues", "purge", "--name", QUEUE]),
}


def seconds(command):
    began = time.monotonic()
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL, capture_output=True)
    return time.monotonic() - began


def until_dialog(warren, url):
    """Seconds from `p` until the dialog has the broker's answer."""
    with contextlib.ExitStack() as stack:
        steps = (b"live", b"2"), (b"READY", f"/{QUEUE}\r".encode())
        terminal = open_terminal(stack, [warren, "--connect", url], *steps)
        terminal.drain(8)
        began = time.perf_counter()
        os.write(terminal.fd, b"p")
        terminal.wait(b"deleted")
        return time.perf_counter() - began


def commands(port, options):
    with Link(port, delay=DELAY) as link:
        def delete_queue():
            status, answer = api("DELETE", f"http://127.0.0.1:{port}/api/queues/{VHOST}/{QUEUE}")
            assert status in (204, 404), answer

        for title, (words, their_words) in COMMANDS.items():
            programs = [[build, *(link.url if word == "URL" else word for word in words), "--vhost", VHOST] for build in options.builds]
            if options.rabbitmqadmin:
                programs.append([options.rabbitmqadmin, "--port", str(link.server_port), "--vhost", VHOST, *their_words])
            times = [[] for _ in programs]
            for _ in range(RUNS):
                for program, own_times in zip(programs, times):
                    if title == "queues declare":
                        delete_queue()
                    own_times.append(seconds(program))
            old, new, *theirs = map(statistics.median, times)
            row(title, "s", old, new)
            for each in theirs:
                print(f"| {title}, by rabbitmqadmin | | {each:.2f} s | |")
        row("from `p` to the complete dialog", "s",
            *(statistics.median(until_dialog(build, link.url) for _ in range(RUNS)) for build in options.builds))
        delete_queue()


def overview(port, options):
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(Link(port)) for _ in range(3)]
        terminals = [open_terminal(stack, [build, "--connect", link.url], (b"live", b"")) for build, link in zip(options.builds, links)]
        watcher = stack.enter_context(subprocess.Popen(tethered([options.warren, "watch", links[2].url]), stdout=subprocess.DEVNULL))
        stack.callback(watcher.terminate)
        pids = [each.pid for each in (*terminals, watcher)]
        drain(terminals, WARM_UP)

        def counters():
            return [cpu(pid) * 100 for pid in pids] + [len(link.requests) for link in links]

        runs = []
        for _ in range(RUNS):
            before = counters()
            drain(terminals, options.seconds)
            runs.append([(now - then) / options.seconds for now, then in zip(counters(), before)])
    old_time, new_time, watch_time, old_requests, new_requests, watch_requests = map(statistics.median, zip(*runs))
    row("the overview: processor", "%", old_time, new_time)
    row("the overview: requests", "/s", old_requests, new_requests)
    row("`warren watch`, beside the earlier overview: processor", "%", old_time, watch_time)
    row("`warren watch`, beside the earlier overview: requests", "/s", old_requests, watch_requests)


def main():
    parts = {part.__name__: part for part in (commands, overview)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--old", required=True)
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--rabbitmqadmin")
    parser.add_argument("--port", type=int)
    parser.add_argument("--seconds", type=float, default=120)
    parser.add_argument("--only", default=list(parts), type=lambda text: text.split(","))
    options = parser.parse_args()
    if unknown := set(options.only) - set(parts):
        parser.error(f"--only: there is no part {unknown.pop()}; use {', '.join(parts)}")
    options.builds = [options.old, options.warren]
    with tempfile.TemporaryDirectory(prefix="warren-") as home, contextlib.ExitStack() as stack:
        os.environ.update(XDG_CONFIG_HOME=home, XDG_STATE_HOME=home)
        port = options.port
        if not port:
            broker = stack.enter_context(RabbitMQ("4.3")).start()
            stack.enter_context(applications(broker, pathlib.Path(home), {"company": []}))
            port = broker.ports["http"][0]
        print("| | Earlier | Now | Ratio |\n| --- | ---: | ---: | ---: |")
        for name in options.only:
            parts[name](port, options)


if __name__ == "__main__":
    main()
