"""`warren messages save --take` and `restore` on a RabbitMQ 4.3, beside `warren perf` in the same direction.

    python3 Tests/Tools/Benchmarks/scripts/saving.py [--warren .build/release/warren] [--messages 1000000] [--type classic|quorum]

`perf` publishes persistent messages of 1 KB with 1,000 open confirms, as a restore does. It has no round that only consumes,
so its consumer is held back while it publishes, and the time in which it then takes the backlog is measured from outside.
Fails under 0.8 of perf's rate, or above 64 MB of own memory (RssAnon).
"""
import argparse, json, pathlib, re, subprocess, sys, time

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "EndToEnd/Integration"))
from brokers import RabbitMQ, output, tethered


def measure(command, environment):
    """The seconds that a command takes, and the most own memory that it has, in MB."""
    start, memory = time.monotonic(), 0
    with subprocess.Popen(tethered(command, environment), stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            found = re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())
            memory = max(memory, int(found[1]) / 1000 if found else 0)
            time.sleep(0.05)
    assert process.returncode == 0, command
    return time.monotonic() - start, memory


def perf(broker, options):
    """Messages a second that perf publishes, and that it takes from the backlog."""
    command = [options.warren, "perf", "--uri", broker.uri(), "--size", 1024, "--persistent", "--confirms", 1000, "--prefetch", 1000,
               "--ack-batch", 100, "--consume-rate", 1, "--queue-type", options.type, "--duration", options.seconds, "--rounds", 1,
               "--format", "json"]
    with subprocess.Popen(tethered(command), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        client, queues, depths = broker.client(), [], []
        while not queues:
            queues = broker.api("GET", "queues?disable_stats=true")[1]
        while not depths or depths[-1][1] > 0 or depths[-1][0] - depths[0][0] < options.seconds / 2:
            depths.append((time.monotonic(), client.ready(queues[0]["name"])))
            time.sleep(0.1)
            if len(depths) > 2 and depths[-1][1] < max(depth for _, depth in depths) / 10:
                break
    assert process.returncode == 0
    (first, low), (turn, high), (last, rest) = depths[0], max(depths, key=lambda each: each[1]), depths[-1]
    return (high - low) / (turn - first), (high - rest) / (last - turn)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--messages", type=int, default=1_000_000)
    parser.add_argument("--type", choices=["classic", "quorum"], default="classic")
    parser.add_argument("--seconds", type=int, default=20, help="for which perf publishes")
    options = parser.parse_args()
    with RabbitMQ("4.3") as broker:
        broker.start()
        publishing, consuming = perf(broker, options)
        broker.client().declare("orders", {"x-queue-type": options.type})
        given, saved = broker.folder / "given.jsonl", broker.folder / "saved.jsonl"
        with open(given, "w") as file:
            for number in range(options.messages):
                body = json.dumps({"order": number, "items": [{"sku": f"A{item}", "count": item} for item in range(33)]}).ljust(1024)
                file.write(json.dumps({"vhost": "/", "queue": "orders", "exchange": "", "routing_key": "orders",
                                       "properties": {"delivery_mode": 2}, "body": body}) + "\n")
        is_good = True
        for words, rate in (["restore", given], publishing), (["save", "orders", saved, "--take"], consuming):
            command = [options.warren, "messages", *words, "--connect", broker.url(), "--yes"]
            seconds, memory = measure(command, {"XDG_STATE_HOME": broker.folder})
            share = options.messages / seconds / rate
            print(f"{words[0]}: {options.messages / seconds:,.0f}/s, {share:.2f} of perf's {rate:,.0f}/s, {memory:.0f} MB")
            is_good &= share >= 0.8 and memory < 64
        assert output("wc", "-l", saved).split()[0] == str(options.messages)
    sys.exit(not is_good)


main()
