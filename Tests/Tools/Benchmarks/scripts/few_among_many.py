"""How soon the console finds 20 stuck consumers among 5,000 queues, and what that costs the broker.

    python3 Tests/Tools/Benchmarks/scripts/few_among_many.py [--warren .build/release/warren] [--old EARLIER_WARREN] [--seconds 120]

Starts a RabbitMQ 4.3 with `rabbitmq_prometheus`, 1,000 idle consumers on connections of their own, 600 delay queues with 20
messages each, and 20 queues with 5 messages whose consumer has held one for two minutes. Then these watch it in turn:
RabbitMQ's page of queues sorted by size, and the console's overview. The broker's CPU is what it uses above the mean of the
idle periods before and after each of them, from the watcher's start on.

Takes 20 minutes. Needs pika and tmux.
"""
import argparse, contextlib, os, re, resource, shlex, subprocess, tempfile, threading, time

from console import cpu
from many_queues import RabbitMQ, connect, start, web_page

QUEUES, CONSUMERS, DELAY_QUEUES, STUCK = 5_000, 1_000, 600, 20


def set_up(port):
    """Returns the connections of the consumers, which never read from them."""
    def consume(queue):
        connection = connect(port)
        channel = connection.channel()
        channel.basic_qos(prefetch_count=1)
        channel.basic_consume(queue, lambda *_: None)
        return connection

    with connect(port) as connection:
        channel = connection.channel()
        delay = {"x-message-ttl": 3_600_000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work-0"}
        groups = [("stuck", STUCK, 5, None), ("delay", DELAY_QUEUES, 20, delay), ("work", QUEUES - STUCK - DELAY_QUEUES, 0, None)]
        for name, count, messages, arguments in groups:
            for number in range(count):
                channel.queue_declare(f"{name}-{number}", durable=True, arguments=arguments)
                for _ in range(messages):
                    channel.basic_publish("", f"{name}-{number}", b"x")
    return [consume(f"{name}-{number}") for name, count in [("stuck", STUCK), ("work", CONSUMERS)] for number in range(count)]


@contextlib.contextmanager
def overview(command):
    """Gives a function for the number of problems in the header."""
    def tmux(*words):
        return subprocess.check_output(["tmux", "-u", "-L", f"warren-bench-{threading.get_native_id()}", *words], text=True)

    tmux("new-session", "-d", "-x", "160", "-y", "48", "exec " + shlex.join(command))
    try:
        yield lambda: sum(map(int, re.findall(r"[▲✖] (\d+) ", tmux("capture-pane", "-p").partition("\n")[0]))), None
    finally:
        tmux("kill-server")


def measure(watcher, pid, seconds):
    """The broker's share of a core, the most problems that were shown, and when that number was first reached."""
    began, before, most, reached = time.monotonic(), cpu(pid), 0, None
    with watcher as (count, _):
        while (elapsed := time.monotonic() - began) < seconds:
            if (shown := count() or 0) > most:
                most, reached = shown, elapsed
            time.sleep(0.5)
    return (cpu(pid) - before) / (time.monotonic() - began), most, reached


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--old", help="an earlier build of `warren`, to compare")
    parser.add_argument("--seconds", type=float, default=120, help="for each watcher")
    parser.add_argument("--runs", type=int, default=3, help="of the console")
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with tempfile.TemporaryDirectory(prefix="warren-") as home, contextlib.ExitStack() as stack:
        os.environ.update(XDG_CONFIG_HOME=home, XDG_STATE_HOME=home)
        broker = start(stack, RabbitMQ("4.3", "--plugins", "rabbitmq_prometheus"))
        _connections = set_up(broker["amqp"])
        address = ["--connect", f"http://127.0.0.1:{broker['http']}"]
        watchers = {
            "web page": web_page(broker["http"], ""),
            **{f"console, run {run + 1}": overview([options.warren, *address]) for run in range(options.runs)},
            "console, --metrics off": overview([options.warren, *address, "--metrics", "off"]),
            **({"earlier console": overview([options.old, *address])} if options.old else {})}

        def idle():
            return measure(contextlib.nullcontext((lambda: 0, None)), broker["pids"], options.seconds / 4)[0]

        time.sleep(120)
        print("| | Found | After | Broker's CPU | Ratio | Idle |\n| --- | ---: | ---: | ---: | ---: | ---: |")
        before, page = idle(), None
        for title, watcher in watchers.items():
            used, found, after = measure(watcher, broker["pids"], options.seconds)
            base = (before + (before := idle())) / 2
            page = page or used - base
            print(f"| {title} | {found or '–'} | {f'{after:.0f} s' if found else '–'} | {used - base:.1%} "
                  f"| {(used - base) / page:.2f} | {base:.1%} |", flush=True)


if __name__ == "__main__":
    main()
