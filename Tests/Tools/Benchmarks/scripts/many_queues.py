"""What it costs to watch a broker with many queues, and how old the figures on the screen are.

    python3 Tests/Tools/Benchmarks/scripts/many_queues.py [--warren .build/release/warren] [--old EARLIER_WARREN] [--seconds 60]
        [--data DIR | --rabbitmq AMQP_PORT,HTTP_PORT,PID] [--queues 10000]

Starts a RabbitMQ 4.3 with `rabbitmq_prometheus` and declares `--queues` durable queues, of which every fiftieth holds
messages. `--data` keeps them for the next run, and `--rabbitmq` uses a broker that runs on this machine. Then one after
the other watch it, sorted by messages: the requests of RabbitMQ's web page, an earlier console, and this console's Queues
panel and overview, each with and without Prometheus.

Meanwhile five messages a second go to one more queue. The count that a watcher shows for that queue tells when it was
true, and so how old the figure is, including the time that it spent in the broker's statistics. A refresh is a change
of that count. The server's CPU is what it uses above the mean of two idle periods, before and after.

Takes ten minutes. Needs pika and tmux.
"""
import argparse, contextlib, json, os, pathlib, re, shlex, statistics, subprocess, sys, tempfile, threading, time
import urllib.request

import pika

from console import cpu, resident

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "EndToEnd/Integration"))
from brokers import RabbitMQ  # noqa: E402

COLUMNS, ROWS = 160, 48
# The console shows counts below 1,000 exactly. The clock starts above every other queue, so it is the first row.
FIRST_COUNT, PER_SECOND, LONGEST_SECONDS = 50, 5, 120


def start(stack, broker):
    """The broker's ports and process id, by the words of its ready line. The broker ends with the stack."""
    stack.enter_context(broker).start()
    return {name: numbers[0] for name, numbers in {**broker.ports, "pids": broker.pids}.items()}


def connect(port):
    return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port, heartbeat=0))


def get(port, path):
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
    with urllib.request.urlopen(request, timeout=60) as reply:
        return json.load(reply)


def fill(broker, count, durable):
    """Declares the queues unless they are there."""
    if get(broker["http"], "/api/overview")["object_totals"]["queues"] >= count:
        return
    with connect(broker["amqp"]) as connection:
        channel = connection.channel()
        for number in range(count):
            name = channel.queue_declare(f"bench-{number:05}", durable=durable).method.queue
            for _ in range(0 if number % 50 else number // 50 % 40 + 1):
                channel.basic_publish("", name, b"x", pika.BasicProperties(delivery_mode=2 if durable else 1))


@contextlib.contextmanager
def clock(port):
    """Gives the name of a queue that grows steadily, and the times at which its messages were published."""
    name, times, stop = f"clock-{time.time_ns() // 10**6 % 10**6}", [], threading.Event()

    def publish():
        with connect(port) as connection:
            channel = connection.channel()
            channel.queue_declare(name, durable=True)
            while len(times) < FIRST_COUNT or not stop.wait(1 / PER_SECOND):
                channel.basic_publish("", name, b"x")
                times.append(time.monotonic())
            channel.queue_delete(name)

    thread = threading.Thread(target=publish)
    thread.start()
    try:
        # Until the broker's statistics have the queue.
        time.sleep(11)
        yield name, times
    finally:
        stop.set()
        thread.join()


@contextlib.contextmanager
def web_page(port, name):
    """Asks as the page "Queues" does, every 5 s. Gives a function for the count that it shows, and no process."""
    shown, stop = [None], threading.Event()

    def poll():
        wait = 0
        while not stop.wait(wait):
            began = time.monotonic()
            page = get(port, "/api/queues?page=1&page_size=100&sort=messages&sort_reverse=true&pagination=true")
            get(port, "/api/vhosts")
            shown[0] = next((queue.get("messages_ready") for queue in page["items"] if queue["name"] == name), None)
            wait = max(0, 5 - (time.monotonic() - began))

    thread = threading.Thread(target=poll)
    thread.start()
    try:
        yield lambda: shown[0], None
    finally:
        stop.set()
        thread.join()


@contextlib.contextmanager
def console(command, name, panel="2"):
    """Opens a panel, by default that of the queues. Gives a function for the count on the screen, and the console's process."""
    def tmux(*words):
        return subprocess.check_output(["tmux", "-u", "-L", f"warren-bench-{os.getpid()}", *words], text=True)

    def count():
        row = re.search(rf"{name} +classic +(?:[a-z]+ +)?(\d+) ", tmux("capture-pane", "-p"))
        return row and int(row[1])

    tmux("new-session", "-d", "-x", str(COLUMNS), "-y", str(ROWS), "exec " + shlex.join(command))
    try:
        time.sleep(1)
        tmux("send-keys", panel)
        yield count, int(tmux("display-message", "-p", "#{pane_pid}"))
    finally:
        tmux("kill-server")


def watch(watcher, broker, seconds):
    """The figures of one watcher; the server's CPU still includes what it uses when idle."""
    with clock(broker["amqp"]) as (name, times), watcher(name) as (count, pid):
        deadline = time.monotonic() + 50
        while not count():
            if time.monotonic() > deadline:
                sys.exit(f"queue {name} was not shown in time")
            time.sleep(0.25)
        began, server, own = time.monotonic(), cpu(broker["pids"]), pid and cpu(pid)
        ages, counts, memory = [], [], 0
        while time.monotonic() - began < seconds:
            if shown := count():
                ages.append(time.monotonic() - times[shown - 1])
                counts.append(shown)
            memory = pid and max(memory, resident(pid))
            time.sleep(0.25)
        span = time.monotonic() - began
        return dict(
            ages=ages, refreshes=sum(old != new for old, new in zip(counts, counts[1:])), span=span, memory=memory,
            server=(cpu(broker["pids"]) - server) / span, own=pid and (cpu(pid) - own) / span)


def idle(broker, seconds):
    with clock(broker["amqp"]):
        began, before = time.monotonic(), cpu(broker["pids"])
        time.sleep(seconds)
        return (cpu(broker["pids"]) - before) / (time.monotonic() - began)


def compare(broker, options):
    fill(broker, options.queues, durable=True)
    url = f"http://127.0.0.1:{broker['http']}"
    watchers = {"web page": lambda name: web_page(broker["http"], name)}
    if options.old:
        watchers["earlier console"] = lambda name: console([options.old, "--connect", url], name)
    watchers["console, Prometheus"] = lambda name: console([options.warren, "--connect", url], name)
    watchers["console, --metrics off"] = lambda name: console([options.warren, "--connect", url, "--metrics", "off"], name)
    watchers["overview, Prometheus"] = lambda name: console([options.warren, "--connect", url], name, "1")
    watchers["overview, --metrics off"] = lambda name: console([options.warren, "--connect", url, "--metrics", "off"], name, "1")
    watchers = {title: watcher for title, watcher in watchers.items() if options.only in title}
    # After a start or many declarations the queues are busy for a while.
    time.sleep(options.settle)
    before = idle(broker, options.seconds / 3)
    results = {title: watch(watcher, broker, options.seconds) for title, watcher in watchers.items()}
    after = idle(broker, options.seconds / 3)
    version = get(broker["http"], "/api/overview")["rabbitmq_version"]
    print(f"RabbitMQ {version}, {options.queues:,} queues, {COLUMNS}×{ROWS}, {options.seconds:.0f} s each; "
          f"idle {before:.1%} of a core before, {after:.1%} after\n")
    print("| | Age, median | Age, most | Refreshes | Server CPU | for each refresh | Console CPU | Console memory |")
    print("| --- |" + " ---: |" * 7)
    for title, result in results.items():
        server = result["server"] - (before + after) / 2
        each = f"{server * result['span'] / result['refreshes']:.2f} s" if result["refreshes"] else "–"
        own = "– | –" if result["own"] is None else f"{result['own']:.1%} | {result['memory']:.0f} MiB"
        print(f"| {title} | {statistics.median(result['ages']):.1f} s | {max(result['ages']):.1f} s "
              f"| {result['refreshes']} | {server:.1%} | {each} | {own} |", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--old", help="an earlier build of `warren`, to compare")
    parser.add_argument("--seconds", type=float, default=60, help=f"for each watcher, at most {LONGEST_SECONDS}")
    parser.add_argument("--only", default="", metavar="TEXT", help="only the watchers with this text in their titles")
    parser.add_argument("--settle", type=float, default=30, help="seconds to wait before the first measurement")
    parser.add_argument("--data", help="RabbitMQ's folder, which is kept")
    parser.add_argument("--rabbitmq", metavar="AMQP_PORT,HTTP_PORT,PID")
    parser.add_argument("--queues", type=int, default=10_000)
    options = parser.parse_args()
    if not 10 <= options.seconds <= LONGEST_SECONDS:
        parser.error(f"--seconds: use 10 to {LONGEST_SECONDS}")
    with tempfile.TemporaryDirectory(prefix="warren-") as home:
        os.environ.update(XDG_CONFIG_HOME=home, XDG_STATE_HOME=home)
        with contextlib.ExitStack() as stack:
            if options.rabbitmq:
                compare(dict(zip(["amqp", "http", "pids"], map(int, options.rabbitmq.split(",")))), options)
            else:
                data = ["--data", options.data] if options.data else []
                compare(start(stack, RabbitMQ("4.3", "--plugins", "rabbitmq_prometheus", *data)), options)


if __name__ == "__main__":
    main()
