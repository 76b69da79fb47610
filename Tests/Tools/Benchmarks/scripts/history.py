"""When one filtered list brings the history of some queues more cheaply than a request for each of them.

    python3 Tests/Tools/Benchmarks/scripts/history.py [--queues 100,2000]

Starts a RabbitMQ 4.3, and prints its processor time for both ways as it gets more queues. Takes three minutes. Needs pika.
"""
import argparse, contextlib, statistics, time

from console import cpu
from many_queues import RabbitMQ, fill, get, start

SAMPLES = "lengths_age=600&lengths_incr=10&msg_rates_age=600&msg_rates_incr=10"
ROUNDS = 7
# Until then the broker is still collecting the first statistics of its new queues.
SETTLING_TIME = 15


def milliseconds(broker, paths):
    def once():
        before = cpu(broker["pids"])
        for path in paths:
            get(broker["http"], path)
        return (cpu(broker["pids"]) - before) * 1000
    return statistics.median(once() for _ in range(ROUNDS))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--queues", default="100,2000")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        broker = start(stack, RabbitMQ("4.3"))
        print("| Queues | Wanted | One by one | One list | Ratio |\n| ---: | ---: | ---: | ---: | ---: |")
        for total in map(int, options.queues.split(",")):
            fill(broker, total, durable=True)
            time.sleep(SETTLING_TIME)
            for wanted in (1, 5, 20):
                names = [f"bench-{number:05}" for number in range(wanted)]
                single = milliseconds(broker, [f"/api/queues/%2F/{name}?{SAMPLES}" for name in names])
                listed = milliseconds(broker, [f"/api/queues?{SAMPLES}&page=1&use_regex=true&name=%5E({'%7C'.join(names)})$"])
                print(f"| {total:,} | {wanted} | {single:.0f} ms | {listed:.0f} ms | {listed / single:.2f} |", flush=True)


if __name__ == "__main__":
    main()
