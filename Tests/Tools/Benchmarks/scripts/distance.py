"""How many of the 18 troubled situations a check and a new console find on a distant or busy RabbitMQ, and how soon.

    python3 Tests/Tools/Benchmarks/scripts/distance.py [--old EARLIER_WARREN] [--warren .build/release/warren]

It also measures what the open console costs there. The builds run side by side, each over a link of its own. The broker has no
Prometheus plugin. Takes a quarter of an hour. Needs btop, pika, pytest and tmux.
"""
import argparse, concurrent.futures, contextlib, json, os, pathlib, subprocess, tempfile, time

from few_among_many import overview
from light import consoles

from brokers import RabbitMQ
from link import Link
from situations.score import alarms_about
from test_situations import KINDS, applications

LINKS = {"direct": {}, "0.3 s": {"delay": 0.3}, "1 s": {"delay": 1}, "0.3 s, busy": {"delay": 0.3, "busy": True}}
# By then every situation has lasted long enough to be a problem.
WARM_UP = 240
CONSOLE_TIME = 60


def check(warren, url, situations):
    began = time.monotonic()
    done = subprocess.run([warren, "check", url, "--format", "json"], capture_output=True, text=True, timeout=120)
    problems = json.loads(done.stdout)["problems"] if done.stdout else []
    alarmed = {each["name"] for each in situations if alarms_about(each, problems)}
    return f"{len(alarmed & set(KINDS))}, {len(alarmed - set(KINDS))} false, exit {done.returncode}", time.monotonic() - began


def console(warren, url, situations):
    """The most problems that the header has counted, and when."""
    wanted = sum(each["name"] in KINDS for each in situations)
    began, most, reached = time.monotonic(), 0, 0
    with overview([warren, url]) as (count, _):
        while most < wanted and (elapsed := time.monotonic() - began) < CONSOLE_TIME:
            if (shown := count()) > most:
                most, reached = shown, elapsed
            time.sleep(0.25)
    return most, reached


def compare(builds, port, situations, watchers=(check, console)):
    def cell(watch, warren, settings):
        with Link(port, **settings) as link:
            found, seconds = watch(warren, link.url if settings else f"http://127.0.0.1:{port}", situations)
        requests = f"; {len(link.requests)} requests, {link.most_at_once} at once" if settings else ""
        return f"{found} in {seconds:.1f} s{requests}"

    print("| |", " | ".join(["Earlier", "Now"][-len(builds):]), "|\n|" + " --- |" * (len(builds) + 1))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for title, settings in LINKS.items():
            rows = {watch: [pool.submit(cell, watch, warren, settings) for warren in builds] for watch in watchers}
            for watch, cells in rows.items():
                print(f"| {watch.__name__}, {title} | {' | '.join(each.result() for each in cells)} |", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--old")
    parser.add_argument("--warren", default=".build/release/warren")
    parser.add_argument("--seconds", type=float, default=120, help="for measuring the open console")
    options = parser.parse_args()
    options.builds = [build for build in (options.old, options.warren) if build]
    with tempfile.TemporaryDirectory(prefix="warren-") as home, contextlib.ExitStack() as stack:
        os.environ.update(XDG_CONFIG_HOME=home, XDG_STATE_HOME=home)
        broker = stack.enter_context(RabbitMQ("4.3")).start()
        situations = stack.enter_context(applications(broker, pathlib.Path(home), {"situations": []}))
        time.sleep(WARM_UP)
        compare(options.builds, broker.ports["http"][0], situations)
        print("\n| | Earlier | Now | Ratio |\n| --- | ---: | ---: | ---: |")
        consoles(stack, "The situations", {"http": broker.ports["http"][0]}, options)


if __name__ == "__main__":
    main()
