"""Leaves the console on a healthy RabbitMQ 4.3 cluster whose queues and connections come and go.

    python3 Tests/Tools/Benchmarks/scripts/soak.py [--warren .build/release/warren] [--minutes 120] [--chart FILE.png]

Prints the console's memory and descriptors each minute, and turns to another panel. Fails if the console raises an alarm,
or if memory or descriptors are higher in the last quarter of the time than in the second. Needs pika; the chart matplotlib.
"""
import argparse, contextlib, json, os, pathlib, random, statistics, sys, threading, time

import pika

from light import RabbitMQ, field, open_terminal
from many_queues import connect

CLIENTS, PER_SECOND = 12, 2
# The allocator's pages come and go.
TOLERANCE = 1.1


def churn(ports, dice, stop, lives):
    """One client after the other: each has its own queue, and acknowledges what it publishes."""
    while not stop.is_set():
        name, kind = f"job-{dice.getrandbits(32):08x}", dice.choice(["classic", "classic", "quorum"])
        with connect(dice.choice(ports)) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind})
            channel.queue_bind(name, "amq.direct", name)
            channel.basic_consume(name, lambda channel, delivery, *_: channel.basic_ack(delivery.delivery_tag))
            end = time.monotonic() + dice.uniform(5, 90)
            while time.monotonic() < end and not stop.is_set():
                channel.basic_publish("amq.direct", name, b"job", pika.BasicProperties(delivery_mode=2))
                connection.sleep(1 / PER_SECOND)
            channel.queue_delete(name)
        lives.append(name)


def chart(samples, title, path):
    from matplotlib import pyplot
    minutes, *series = zip(*samples)
    figure, plots = pyplot.subplots(2, sharex=True, figsize=(8, 4), layout="constrained")
    for plot, values, label in zip(plots, series, ["own memory, MB", "descriptors"]):
        plot.plot(minutes, values)
        plot.set(ylabel=label, ylim=(0, max(values) * 1.2))
    plots[0].set_title(title)
    plots[1].set_xlabel("minutes")
    figure.savefig(path)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--minutes", type=int, default=120)
    parser.add_argument("--chart")
    parser.add_argument("--seed", type=int, default=random.getrandbits(32))
    options = parser.parse_args()
    if options.minutes < 4:
        parser.error("--minutes: use 4 or more")
    print(f"seed {options.seed}")
    samples, lives, stop = [], [], threading.Event()
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(RabbitMQ("4.3", "--nodes", "3")).start()
        clients = [
            threading.Thread(target=churn, args=(cluster.ports["amqp"], random.Random(options.seed + number), stop, lives))
            for number in range(CLIENTS)]
        for client in clients:
            client.start()
            stack.callback(client.join)
        stack.callback(stop.set)
        console = open_terminal(stack, [options.warren, *map(cluster.url, range(3))], (b" live", b""))
        for minute in range(1, options.minutes + 1):
            os.write(console.fd, b"1213141516171819"[minute % 16:][:1])
            console.drain(60)
            if not all(client.is_alive() for client in clients):
                sys.exit("a client has failed, so the cluster was not healthy")
            samples.append((minute, field(console.pid, "status", "RssAnon") * 1024 / 1e6, len(os.listdir(f"/proc/{console.pid}/fd"))))
            print("minute {}: {:.1f} MB, {} descriptors".format(*samples[-1]), flush=True)
        files = pathlib.Path(console.state.name).glob("warren/history/*/*.events.jsonl")
        events = [json.loads(line)["event"] for file in files for line in file.read_text().splitlines()]
    faults = [f"alarm: {event}" for event in events if event["level"] in ("critical", "warning")]
    summary = f"{len(lives):,} queues and connections came and went; {len(faults)} alarms"
    print(summary)
    if options.chart:
        chart(samples, summary, options.chart)
    quarter = options.minutes // 4
    for place, name in [(1, "memory"), (2, "descriptors")]:
        early, late = (statistics.mean(sample[place] for sample in part) for part in (samples[quarter:2 * quarter], samples[-quarter:]))
        print(f"{name}: {early:.1f} in the second quarter, {late:.1f} in the last")
        if late > early * TOLERANCE:
            faults.append(f"{name} has grown")
    sys.exit("\n".join(faults) or None)


if __name__ == "__main__":
    main()
