"""What the console, the demo and the engine cost, beside btop and, if you name one, an earlier build. Prints a table.

    python3 Tests/Tools/Benchmarks/scripts/light.py [--old EARLIER_WARREN] [--warren .build/release/warren] [--seconds 60]
        [--only rabbitmq,warren,probe,demo,keys,engine]

The programs of one row run during the same seconds, each in a pseudo-terminal of 200×55. For the demo, the keys and
the engine the builds take turns. Takes 25 minutes. Needs btop, pika, and what `amqp091/compare.py` needs.
"""
import argparse, contextlib, json, os, pathlib, re, select, statistics, sys, tempfile, time

from amqp091 import compare as go
from console import Terminal, cpu, quantile
from many_queues import RabbitMQ, fill, get, start

from brokers import Warren, output

# Until then the demo's queues fill, and the console counts the age of problems in seconds.
WARM_UP = 110


def field(pid, file, name):
    return int(re.search(rf"^{name}:\s*(\d+)", pathlib.Path(f"/proc/{pid}/{file}").read_text(), re.M)[1])


def drain(terminals, seconds):
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        for ready in select.select([each.fd for each in terminals], [], [], left)[0]:
            os.read(ready, 1 << 16)


def open_terminal(stack, command, *steps):
    """Starts a program, and for each step waits for a text and presses keys."""
    terminal = Terminal(command)
    stack.callback(terminal.end)
    for text, keys in steps:
        terminal.wait(text, seconds=90)
        terminal.drain(0.3)
        os.write(terminal.fd, keys)
    return terminal


def watch(terminals, seconds, warm_up=WARM_UP):
    """For each terminal: percent of a core, and MB of own memory at the end."""
    drain(terminals, warm_up)
    before = [cpu(each.pid) for each in terminals]
    drain(terminals, seconds)
    return [
        ((cpu(each.pid) - used) / seconds * 100, field(each.pid, "status", "RssAnon") * 1024 / 1e6)
        for each, used in zip(terminals, before)]


def row(title, unit, *values):
    """One value for each build, the earlier one first."""
    def figure(value):
        return f"{value:,.0f} {unit}" if value >= 100 else f"{value:.{1 if value >= 10 else 2}f} {unit}"

    *old, new = values
    earlier, ratio = (figure(old[0]), f"{new / old[0]:.2f}") if old else ("", "")
    print(f"| {title} | {earlier} | {figure(new)} | {ratio} |", flush=True)


def costs(title, *builds):
    row(f"{title}: processor", "%", *(build[0] for build in builds))
    row(f"{title}: own memory", "MB", *(build[1] for build in builds))


def address(broker):
    return f"http://127.0.0.1:{broker['http']}"


def consoles(stack, title, broker, options):
    terminals = [
        open_terminal(stack, [warren, "--connect", address(broker)], (b"live", key))
        for key in (b"1", b"2") for warren in options.builds]
    *figures, btop = watch(terminals + [open_terminal(stack, ["btop"])], options.seconds)
    costs(f"{title}, overview", *figures[:len(options.builds)])
    costs(f"{title}, Queues", *figures[len(options.builds):])
    print(f"| btop in the same seconds | | {btop[0]:.2f} %, {btop[1]:.1f} MB | |", flush=True)


def rabbitmq(stack, options):
    broker = start(stack, RabbitMQ("4.3"))
    fill(broker, 400, durable=True)
    consoles(stack, "RabbitMQ 4.3, 400 queues", broker, options)


def serve(stack, warren, *more):
    return start(stack, Warren(warren, "--log-level", "error", *more))


def warren(stack, options):
    broker = serve(stack, options.warren, "--ephemeral")
    fill(broker, 10_000, durable=False)
    consoles(stack, "Warren, 10,000 queues", broker, options)


def probe(stack, options):
    cluster = stack.enter_context(RabbitMQ("4.3", "--nodes", "3")).start()
    places = [word for node, port in enumerate(cluster.ports["amqp"])
              for word in ("--connect", cluster.url(node), "--amqp", f"amqp://127.0.0.1:{port}")]
    steps = (b"live", b"7"), (b"probe", b"P"), (b"Cancel", b"\t\r"), (b"accepted", b"")
    terminals = [open_terminal(stack, [warren, *places], *steps) for warren in options.builds]
    costs("Failover with the probe, three nodes", *watch(terminals, options.seconds))


def written():
    """MB that the disk of the temporary folder has got. Linux's count for a process is far too high with large folios."""
    device = os.stat(tempfile.gettempdir()).st_dev
    return int(pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6]) * 512 / 1e6


def demo(stack, options):
    port, figures = 21_000 + os.getpid() % 1000 * 10, {"demo": [], "demo, Failover": []}

    def counters():
        return written(), get(port, "/api/overview")["message_stats"]["publish"]

    for build in options.builds:
        with contextlib.ExitStack() as one:
            terminal = open_terminal(one, [build, "demo", "--http-port", str(port)], (b"live", b""))
            for title, key in zip(figures, [b"1", b"7"]):
                os.write(terminal.fd, key)
                os.sync()
                terminal.drain(WARM_UP if key == b"1" else 3)
                before = counters()
                [used] = watch([terminal], options.seconds, warm_up=0)
                figures[title].append([*used, *((now - then) / options.seconds for now, then in zip(counters(), before))])
    for title, builds in figures.items():
        costs(title, *builds)
        row(f"{title}: written", "MB/s", *(build[2] for build in builds))
        row(f"{title}: published", "/s", *(build[3] for build in builds))


def until_sorted(terminal, key):
    """Milliseconds until the mark of the order has turned. It comes with the rows; an earlier frame may only change an age."""
    began, seen = time.perf_counter(), b""
    os.write(terminal.fd, key)
    while not re.search("▲|▼".encode(), seen):
        if not select.select([terminal.fd], [], [], 5)[0] or time.perf_counter() - began > 5:
            sys.exit("the order has not changed within 5 s")
        seen += os.read(terminal.fd, 1 << 16)
    return (time.perf_counter() - began) * 1000


def keys(stack, options):
    broker = serve(stack, options.warren, "--ephemeral", "--metrics-port", "0")
    fill(broker, 100_000, durable=False)
    groups = {
        "moving": [b"j", b"k", b"G", b"g", b"\x1b[6~", b"\x1b[5~"], "typing a filter": [b"/", b"7", b"7", b"\x7f", b"\x7f", b"\r"],
        "a new sort order": [b"I"]}
    times = {title: [] for title in groups}
    for build in options.builds:
        with contextlib.ExitStack() as one:
            # Without the word "rates" the broker would make the page, and the console would not sort.
            terminal = open_terminal(one, [build, "--connect", address(broker)], (b"live", b"2"), (b"rates", b""))
            for title, pressed in groups.items():
                took = []
                for number in range(204):
                    key = pressed[number % len(pressed)]
                    took.append(until_sorted(terminal, key) if key == b"I" else (terminal.key(key) or [5000])[0])
                    terminal.drain(0.1)
                times[title].append(took)
    for title, pair in times.items():
        for name, share in [("median", 0.5), ("p99", 0.99)]:
            row(f"100,000 queues, {title}: {name}", "ms", *(quantile(took, share) for took in pair))


def engine(stack, options):
    go.build()
    single, clusters = ([serve(stack, build, *more) for build in options.builds] for more in ([], ["--nodes", "3"]))

    def perf(uri, *more):
        words = ["perf", "--format", "json", "--uri", uri, "--duration", "1", "--rounds", "1", "--confirms", "1000", *more]
        return json.loads(output(options.warren, *words))[0]["rate"]

    for title, brokers, load in [
        ("`warren perf`, transient", single, perf), ("`warren perf`, persistent", single, lambda uri: perf(uri, "--persistent")),
        ("`warren perf`, quorum", clusters, lambda uri: perf(uri, "--persistent", "--queue-type", "quorum")),
        ("Go client, persistent", single, lambda uri: go.measure(uri, None, 1, [])["rate"]),
    ]:
        # Many short turns, because the speed of a shared machine drifts.
        rounds = [[load(f"amqp://guest:guest@127.0.0.1:{broker['amqp']}") for broker in brokers] for _ in range(15)]
        row(title, "/s", *map(statistics.median, zip(*rounds)))


def main():
    parts = {part.__name__: part for part in (rabbitmq, warren, probe, demo, keys, engine)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--old")
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--only", default=",".join(parts), type=lambda text: text.split(","))
    options = parser.parse_args()
    if unknown := set(options.only) - set(parts):
        parser.error(f"--only: there is no part {unknown.pop()}; use {', '.join(parts)}")
    options.builds = [build for build in (options.old, options.warren) if build]
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    print(f"{os.cpu_count()} cores of {model[1] if model else os.uname().machine}; load {os.getloadavg()[0]:.1f} at the start\n")
    print("| | Earlier | Now | Ratio |\n| --- | ---: | ---: | ---: |")
    for name in options.only:
        with contextlib.ExitStack() as stack:
            parts[name](stack, options)


if __name__ == "__main__":
    main()
