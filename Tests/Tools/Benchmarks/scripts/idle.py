"""What quorum queues cost that nobody uses: CPU time and memory of three nodes without and with many of them.

    python3 Tests/Tools/Benchmarks/scripts/idle.py [--warren .build/release/warren] [--queues 1000] [--seconds 30]

Starts Warren with three nodes (--sync always), measures its processor time while nothing happens, declares the quorum queues
with pika, publishes one message to each, waits until the nodes are quiet, and measures again. Prints the share of one
processor in both cases and the resident memory, and exits with 1 when the queues cost more than --limit of a processor.
"""
import argparse, pathlib, sys, time

import pika

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "EndToEnd/Integration"))
from brokers import Warren  # noqa: E402


def measure(cluster, seconds):
    before = cluster.cpu_s()
    time.sleep(seconds)
    return (cluster.cpu_s() - before) / seconds


def main():
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("--warren", default=".build/release/warren")
    options.add_argument("--queues", type=int, default=1000)
    options.add_argument("--seconds", type=float, default=30)
    options.add_argument("--limit", type=float, default=0.005)
    options = options.parse_args()
    with Warren(options.warren, "--nodes", "3", "--sync", "always") as cluster:
        cluster.start()
        measure(cluster, 3)
        empty, memory = measure(cluster, options.seconds), cluster.memory()
        print(f"no queues: {empty * 100:.2f} % of a processor, {memory} MB resident", flush=True)
        channel = cluster.channel()
        channel.confirm_delivery()
        for number in range(options.queues):
            channel.queue_declare(f"idle{number}", durable=True, arguments={"x-queue-type": "quorum"})
            channel.basic_publish("", f"idle{number}", b"m", pika.BasicProperties(delivery_mode=2))
        channel.connection.close()
        measure(cluster, 3)
        full, memory = measure(cluster, options.seconds), cluster.memory()
        print(f"{options.queues} quorum queues: {full * 100:.2f} % of a processor, {memory} MB resident", flush=True)
    sys.exit(0 if full - empty <= options.limit else 1)


if __name__ == "__main__":
    main()
