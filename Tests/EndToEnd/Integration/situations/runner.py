"""The list of situations and the command that sets them up, keeps them going and removes them."""
import argparse
import asyncio
import base64
import inspect
import json
import signal
import sys
import time
import urllib.error
import urllib.request
from dataclasses import dataclass
from typing import Callable

from application import Application

MAX_SECONDS = 30 * 60
SETTLE_SECONDS = 12  # The broker's rates forget the backlogs of the setup after two intervals of 5 s.
MARK = "situations"  # A tag on virtual hosts and users. Nothing without it is ever deleted.


@dataclass
class Situation:
    name: str
    domain: str
    verdict: str | None  # "trouble", "healthy", or None where operators would disagree
    cause: str | None
    truth: str
    build: Callable  # Takes the Application. Returns (type, name) pairs, or None for all of the virtual host.

    def expectation(self, app, objects):
        objects = objects or [("*", "*"), ("vhost", app.vhost), ("user", app.user)]
        truth, _, figures = " ".join(self.truth.split()).partition(" Told by: ")
        return {"name": self.name, "verdict": self.verdict, "cause": self.cause, "truth": truth, "told_by": figures,
                "objects": [{"type": kind, "vhost": app.vhost, "name": name} for kind, name in objects]}


SITUATIONS = []


def situation(domain, verdict, cause=None):
    def register(build):
        SITUATIONS.append(Situation(build.__name__, domain, verdict, cause, inspect.getdoc(build), build))
        return build
    return register


def trouble(domain, cause):
    """The function returns the objects of which a diagnosis must name at least one."""
    return situation(domain, "trouble", cause)


def healthy(domain):
    """No warning may name anything in this application's virtual host."""
    return situation(domain, "healthy")


class Broker:
    """The management API of a node on this machine, as guest."""
    host = "127.0.0.1"

    def __init__(self, amqp_port, http_port):
        self.amqp_port = amqp_port
        self.http_port = http_port
        self.made = []

    def request(self, method, path, body=None):
        """The decoded answer, or None if there is none or the object doesn't exist."""
        request = urllib.request.Request(
            f"http://{self.host}:{self.http_port}/api/{path}", None if body is None else json.dumps(body).encode(),
            {"Authorization": "Basic " + base64.b64encode(b"guest:guest").decode(), "Content-Type": "application/json"},
            method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
                return json.loads(response.read() or "null")
        except urllib.error.HTTPError as error:
            if error.code == 404 and method != "PUT":
                return None
            raise

    def create(self, path, body):
        """Create a virtual host or a user. One that a killed run left behind is replaced."""
        if existing := self.request("GET", path):
            if MARK not in existing.get("tags", []):
                sys.exit(f"{path} exists already and is not from this program")
            self.request("DELETE", path)
        self.made.append(path)
        self.request("PUT", path, body | {"tags": MARK})

    def add_vhost(self, vhost, user, password):
        self.create(f"vhosts/{vhost}", {})
        self.create(f"users/{user}", {"password": password})
        for name in ("guest", user):
            self.request("PUT", f"permissions/{vhost}/{name}", {"configure": ".*", "write": ".*", "read": ".*"})

    def remove_all(self):
        for path in reversed(self.made):
            self.request("DELETE", path)


def set_up(broker, situations):
    """Return the applications and the expectations."""
    apps, expectations = {}, []
    for each in situations:
        if each.domain not in apps:
            apps[each.domain] = Application(broker, each.domain)
        objects = each.build(apps[each.domain])
        if each.verdict:
            expectations.append(each.expectation(apps[each.domain], objects))
    for app in apps.values():
        app.setup.connection.close()
    return list(apps.values()), expectations


async def keep_going(apps):
    """Run all clients until a signal comes or the time is up. A client that fails ends the run: its verdict is void."""
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    for app in apps:
        app.started = time.monotonic()
    tasks = [asyncio.create_task(run()) for app in apps for run in app.clients]
    tasks.append(asyncio.create_task(stop.wait()))
    print("ready", flush=True)
    done, running = await asyncio.wait(tasks, timeout=MAX_SECONDS, return_when=asyncio.FIRST_COMPLETED)
    for task in running:
        task.cancel()
    await asyncio.gather(*running, return_exceptions=True)
    for task in done:
        task.result()


def main(description):
    names = [each.name for each in SITUATIONS]
    parser = argparse.ArgumentParser(description=description, epilog="Names: " + ", ".join(names))
    parser.add_argument("amqp_port", type=int)
    parser.add_argument("http_port", type=int)
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these situations")
    parser.add_argument("--without", metavar="NAME", action="append", default=[], choices=names, help="not this situation")
    parser.add_argument("--expect", metavar="FILE", help="write the expectations as JSON, for score.py")
    options = parser.parse_intermixed_args()
    if unknown := set(options.names) - set(names):
        parser.error("no such situation: " + ", ".join(sorted(unknown)))

    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    broker = Broker(options.amqp_port, options.http_port)
    try:
        chosen = set(options.names or names) - set(options.without)
        apps, expectations = set_up(broker, [each for each in SITUATIONS if each.name in chosen])
        if options.expect:
            with open(options.expect, "w") as file:
                json.dump({"situations": expectations}, file, indent=2)
        time.sleep(SETTLE_SECONDS)
        asyncio.run(keep_going(apps))
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        broker.remove_all()
