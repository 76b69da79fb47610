"""What Warren costs a RabbitMQ 4.3 with many connections, bindings or vhosts, beside an earlier build. Prints a table.

    python3 Tests/Tools/Benchmarks/scripts/shapes.py --old EARLIER_WARREN [--warren .build/release/warren]
        [--only connections,bindings,vhosts] [--connections 1000,5000,15000]

The builds take turns. The broker's processor time is what it uses above the mean of the idle periods before and after.
Among the idle connections, one queue has a stuck consumer, and another has one stuck consumer among three.

Takes half an hour. Needs pika and tmux, and 1,000 more open files than connections.
"""
import argparse, contextlib, os, resource, shlex, socket, statistics, struct, subprocess, tempfile, threading, time

import pika

from console import cpu
from few_among_many import overview
from many_queues import RabbitMQ, connect, start
from brokers import api

BINDINGS, VHOSTS = 30_000, 300
# RabbitMQ's cache has forgotten a list after this long.
IDLE_SECONDS = 20


def row(title, unit, old, new):
    print(f"| {title} | {old:.2f} {unit} | {new:.2f} {unit} | {new / old:.2f} |", flush=True)


def cost(broker, work):
    """The broker's processor seconds above idle, and the work's result."""
    def used(action):
        began, before = time.monotonic(), cpu(broker["pids"])
        result = action()
        return cpu(broker["pids"]) - before, time.monotonic() - began, result

    idle = [used(lambda: time.sleep(IDLE_SECONDS))]
    seconds, elapsed, result = used(work)
    idle.append(used(lambda: time.sleep(IDLE_SECONDS)))
    return seconds - elapsed * statistics.mean(spent / passed for spent, passed, _ in idle), result


def watch(warren, broker, seconds, problems=0):
    """Keeps the overview open. Returns when it first showed that many problems; infinite if it never did."""
    began, found = time.monotonic(), float("inf")
    with overview([warren, address(broker)]) as (count, _):
        while (elapsed := time.monotonic() - began) < seconds:
            found = min(found, elapsed) if count() >= problems else found
            time.sleep(0.25)
    return found


def address(broker):
    return f"http://127.0.0.1:{broker['http']}"


def timed(*command):
    began = time.monotonic()
    result = subprocess.run(command, capture_output=True, text=True)
    return time.monotonic() - began, result


def idle_client(port):
    """An open connection with one channel and no heartbeats."""
    def frame(channel, method):
        return pika.frame.Method(channel, method).marshal()

    client, method = socket.create_connection(("127.0.0.1", port)), pika.spec.Connection
    for step in (b"AMQP\0\0\x09\x01", frame(0, method.StartOk({}, "PLAIN", "\0guest\0guest")),
                 frame(0, method.TuneOk(10, 131072, 0)) + frame(0, method.Open()), frame(1, pika.spec.Channel.Open())):
        client.sendall(step)
        client.recv(struct.unpack(">BHI", client.recv(7, socket.MSG_WAITALL))[2] + 1, socket.MSG_WAITALL)
    return client


def work_with_stuck_consumers(port, is_over):
    def consume(queue, on_message):
        channel = connect(port).channel()
        channel.queue_declare(queue, durable=True)
        channel.basic_qos(prefetch_count=5)
        channel.basic_consume(queue, on_message)
        return channel

    stuck = [consume(queue, lambda *_: None) for queue in ("invoices", "payments")]
    workers = [consume("payments", lambda channel, delivery, *_: channel.basic_ack(delivery.delivery_tag)) for _ in range(2)]
    for _ in range(100):
        stuck[0].basic_publish("", "invoices", b"x")
    while not is_over.wait(0.2):
        workers[0].basic_publish("", "payments", b"x")
        for channel in workers:
            channel.connection.process_data_events()


def connections(stack, builds, options):
    broker, crowd, is_over = start(stack, RabbitMQ("4.3")), [], threading.Event()
    worker = threading.Thread(target=work_with_stuck_consumers, args=(broker["amqp"], is_over))
    worker.start()
    stack.callback(worker.join)
    stack.callback(is_over.set)
    for count in map(int, options.connections.split(",")):
        crowd += [stack.enter_context(idle_client(broker["amqp"])) for _ in range(count - len(crowd))]
        time.sleep(120)
        checks = [cost(broker, lambda: timed(warren, "check", address(broker))) for warren in builds]
        consoles = [cost(broker, lambda: watch(warren, broker, 60, problems=2)) for warren in builds]
        title = f"{count:,} connections"
        row(f"{title}, a check: broker's processor", "s", *(seconds for seconds, _ in checks))
        row(f"{title}, a check: duration", "s", *(elapsed for _, (elapsed, _) in checks))
        found = [result.stdout.count("no ack for") for _, (_, result) in checks]
        print(f"| {title}, a check: stuck consumers found | {found[0]} of 2 | {found[1]} of 2 | |")
        row(f"{title}, the console's first minute: broker's processor", "s", *(seconds for seconds, _ in consoles))
        row(f"{title}, the console: both are found after", "s", *(after for _, after in consoles))


def bindings(stack, builds, _):
    broker = start(stack, RabbitMQ("4.3"))
    with connect(broker["amqp"]) as connection:
        channel = connection.channel()
        for number in range(BINDINGS):
            if number < 100:
                channel.queue_declare(f"work-{number}", durable=True)
            channel.queue_bind(f"work-{number % 100}", "amq.direct", f"key-{number}")

    def declare(build, attempt):
        seconds, result = timed(builds[build], "queues", "declare", address(broker), f"plain-{build}-{attempt}")
        result.check_returncode()
        return seconds

    row(f"{BINDINGS:,} bindings: declaring a queue", "s", *(statistics.median(declare(build, each) for each in range(3)) for build in (0, 1)))
    row(f"{BINDINGS:,} bindings, three minutes of the overview: broker's processor", "s",
        *(cost(broker, lambda: watch(warren, broker, 180))[0] for warren in builds))


def first_screen(warren, broker):
    """Seconds until the overview lists the queue with messages, and until it has a verdict."""
    def until(text):
        while text not in (screen := subprocess.check_output([*tmux, "capture-pane", "-p"], text=True)):
            assert time.monotonic() - began < 60, screen
            time.sleep(0.02)
        return time.monotonic() - began

    tmux = ["tmux", "-u", "-L", f"warren-bench-{os.getpid()}-{time.monotonic_ns()}"]
    time.sleep(5)  # RabbitMQ forgets its cached lists.
    began = time.monotonic()
    subprocess.run([*tmux, "new-session", "-d", "-x", "160", "-y", "48", "exec " + shlex.join([warren, address(broker)])], check=True)
    try:
        return until("parked"), until("✓")
    finally:
        subprocess.run([*tmux, "kill-server"])


def vhosts(stack, builds, _):
    broker = start(stack, RabbitMQ("4.3"))
    with connect(broker["amqp"]) as connection:
        channel = connection.channel()
        channel.queue_declare("parked", durable=True)
        channel.basic_publish("", "parked", b"x")
    for count in (1, VHOSTS):
        for number in range(1, count):
            api("PUT", f"{address(broker)}/api/vhosts/tenant-{number}")
            api("PUT", f"{address(broker)}/api/queues/tenant-{number}/work", {"durable": True})
        time.sleep(IDLE_SECONDS)
        runs_by_build = list(zip(*([first_screen(warren, broker) for warren in builds] for _ in range(5))))
        for step, title in enumerate(("the first screen", "the first verdict")):
            row(f"Vhosts: {count}, {title}", "s", *(statistics.median(run[step] for run in runs) for runs in runs_by_build))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--old", required=True, help="an earlier build of `warren`, to compare")
    parser.add_argument("--only", default="connections,bindings,vhosts")
    parser.add_argument("--connections", default="1000,5000,15000")
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print("| | Earlier | Now | Ratio |\n| --- | ---: | ---: | ---: |")
    for shape in (each for each in (connections, bindings, vhosts) if each.__name__ in options.only.split(",")):
        with tempfile.TemporaryDirectory(prefix="warren-") as home, contextlib.ExitStack() as stack:
            os.environ.update(XDG_CONFIG_HOME=home, XDG_STATE_HOME=home)
            shape(stack, [options.old, options.warren], options)


if __name__ == "__main__":
    main()
