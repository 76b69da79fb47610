"""Throughput of a quorum queue on three nodes: Warren beside a RabbitMQ cluster, on the same machine at the same time.

    python3 Tests/Tools/Benchmarks/scripts/quorum.py [--warren .build/release/warren] [--rounds 3] [--seconds 5] [--goal 4]

Starts both clusters with their data on the disk (Warren with --sync always on every node; RabbitMQ as it comes: its
quorum queues sync before a confirm as well) and loads them in turn with `warren perf`: one publisher and one consumer
connected to the node that leads, bodies of 100 bytes, confirms, acknowledgements. Once with a window of unconfirmed
messages, once with one publish per confirm. Prints the median of the rounds, and the CPU time of all nodes together for
each message. Exits with 1 when the first ratio is below the goal.
"""
import argparse, json, pathlib, subprocess, sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "EndToEnd/Integration"))
from brokers import RabbitMQ, Warren  # noqa: E402


def load(options, cluster, window):
    before = cluster.cpu_s()
    command = [
        options.warren, "perf", "--uri", cluster.uri(), "--queue-type", "quorum", "--persistent", "--size", "100",
        "--confirms", str(window), "--prefetch", str(options.prefetch), "--ack-batch", str(1 if window == 1 else 50),
        "--duration", str(options.seconds), "--rounds", "1", "--format", "json"]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"{type(cluster).__name__}: {done.stderr}")
    report = json.loads(done.stdout)[0]
    report["cpu"] = (cluster.cpu_s() - before) * 1e6 / report["published"]
    return report


def main():
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("--warren", default=".build/release/warren")
    options.add_argument("--broker", help="another build of warren that serves; perf is the first one's")
    options.add_argument("--rounds", type=int, default=3)
    options.add_argument("--seconds", type=float, default=5)
    options.add_argument("--window", type=int, default=1000)
    options.add_argument("--prefetch", type=int, default=1000)
    options.add_argument("--goal", type=float, default=4)
    options = options.parse_args()
    first = None
    warren = Warren(options.broker or options.warren, "--nodes", "3", "--sync", "always")
    with warren, RabbitMQ("3.10", "--nodes", "3") as rabbitmq:
        clusters = {"Warren": warren.start(), "RabbitMQ": rabbitmq.start()}
        for window in (options.window, 1):
            print(f"{window} unconfirmed at most" if window > 1 else "one publish per confirm", flush=True)
            reports = {name: [] for name in clusters}
            for _ in range(options.rounds):
                for name, cluster in clusters.items():
                    reports[name].append(load(options, cluster, window))
            rates = {}
            for name, rounds in reports.items():
                middle = sorted(rounds, key=lambda report: report["rate"])[len(rounds) // 2]
                rates[name] = middle["rate"]
                latency = middle.get("confirmLatency") or {}
                print(f"  {name:10} {middle['rate']:9,.0f}/s  cpu {middle['cpu']:7.1f} us/message  confirm p50 "
                      f"{latency.get('median', 0) / 1000:7.2f} ms  p99 {latency.get('p99', 0) / 1000:7.2f} ms  "
                      f"({', '.join(format(report['rate'], ',.0f') for report in rounds)})  {middle['product']}",
                      flush=True)
            ratio = rates["Warren"] / rates["RabbitMQ"]
            first = first or ratio
            print(f"  ratio {ratio:.2f}", flush=True)
    sys.exit(0 if first >= options.goal else 1)


if __name__ == "__main__":
    main()
