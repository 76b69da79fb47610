import contextlib
import itertools
import json
import sys
import time
import uuid

import pika

from brokers import HERE, eventually, output, run, tethered
from terminal import Console, Screen


class Place:
    """A vhost of its own on a broker, and a folder for the files of `warren`."""

    def __init__(self, broker, binary, folder):
        self.broker, self.binary, self.folder, self.vhost = broker, binary, folder, f"messages-{uuid.uuid4().hex[:8]}"
        assert broker.api("PUT", f"vhosts/{self.vhost}", {})[0] < 300
        assert broker.api("PUT", f"permissions/{self.vhost}/guest", dict.fromkeys(["configure", "write", "read"], ".*"))[0] < 300
        self.uri = broker.uri(self.vhost)
        self.connect()
        self.environment = {"XDG_CONFIG_HOME": folder, "XDG_STATE_HOME": folder}
        (folder / "warren").mkdir(exist_ok=True)
        self.configure(url=broker.url(), vhost=self.vhost)

    def connect(self):
        self.connection = pika.BlockingConnection(pika.URLParameters(f"{self.uri}?heartbeat=0&socket_timeout=60&stack_timeout=60"))
        self.channel = self.connection.channel()

    def reconnect(self):
        with contextlib.suppress(pika.exceptions.AMQPError):
            self.connection.close()
        self.connect()

    def configure(self, **settings):
        """Changes the context, which has the name of the vhost."""
        file = self.folder / "warren/config.yaml"
        config = json.loads(file.read_text()) if file.exists() else {"contexts": {}}
        config["contexts"].setdefault(self.vhost, {}).update(settings)
        file.write_text(json.dumps(config))

    def close(self):
        # A test may have deleted the vhost.
        with contextlib.suppress(pika.exceptions.AMQPError):
            self.connection.close()
        self.broker.api("DELETE", f"vhosts/{self.vhost}")
        self.broker.api("DELETE", f"users/{self.vhost}")

    def declare(self, queue, kind, **arguments):
        named = {"x-" + name.replace("_", "-"): value for name, value in arguments.items()}
        self.channel.queue_declare(queue, durable=True, arguments={"x-queue-type": kind, **named})

    def api(self, verb, kind, rest="", body=None):
        """A request about this vhost that must succeed."""
        status, answer = self.broker.api(verb, f"{kind}/{self.vhost}{rest}", body)
        assert status < 300, answer
        return answer

    def policy(self, name, pattern, definition, priority=0, apply_to="queues"):
        self.api("PUT", "policies", f"/{name}", {"pattern": pattern, "apply-to": apply_to, "priority": priority, "definition": definition})

    def bind(self, queue, exchange, key="#"):
        """Declares the topic exchange too."""
        self.channel.exchange_declare(exchange, "topic", durable=True)
        self.channel.queue_bind(queue, exchange, key)

    def publish(self, key, count, exchange="", size=0, **properties):
        """The bodies are the key and a number, padded with spaces to `size`. Returns once the broker has all of them."""
        with self.connection.channel() as channel:
            channel.tx_select()
            for number in range(count):
                channel.basic_publish(exchange, key, f"{key} {number}".ljust(size), pika.BasicProperties(delivery_mode=2, **properties))
            channel.tx_commit()

    def take(self, queue):
        """Removes the ready messages, and returns the method, the properties and the body of each."""
        return list(itertools.takewhile(lambda got: got[0], iter(lambda: self.channel.basic_get(queue, auto_ack=True), None)))

    def log_in_as_operator(self, write=".*", tags="monitoring"):
        """From now on `warren` is a user who is no administrator, and who has the name of the vhost."""
        self.api("PUT", "users", body={"password": "secret", "tags": tags})
        self.api("PUT", "permissions", f"/{self.vhost}", {"configure": ".*", "write": write, "read": ".*"})
        self.environment.update(WARREN_USER=self.vhost, WARREN_PASSWORD="secret")

    def warren(self, *words):
        return run(*tethered([self.binary, *words, "--context", self.vhost], self.environment), seconds=600)

    def ready(self, queue):
        return self.channel.queue_declare(queue, passive=True).method.message_count

    def wait(self, queue, count):
        eventually(lambda: self.ready(queue) == count, f"{count} ready in {queue}")

    def read(self, queue, count, then):
        """The properties of each message by its body, without the broker's counters. `then` settles them all."""
        self.wait(queue, count)
        found, channel = {}, self.connection.channel()
        channel.basic_qos(prefetch_count=count)
        for number, (_, properties, body) in enumerate(channel.consume(queue), 1):
            for counter in "x-delivery-count", "x-acquired-count":
                (properties.headers or {}).pop(counter, None)
            found[body] = vars(properties)
            if number == count:
                break
        channel.basic_cancel(channel.consumer_tags[0])
        channel.basic_ack(0, multiple=True) if then == "ack" else channel.basic_nack(0, multiple=True, requeue=then == "requeue")
        channel.queue_declare(queue, passive=True)
        channel.close()
        return found

    def values(self, option, queue, count):
        """Publishes or checks messages with headers of every type."""
        return output(sys.executable, HERE.parents[1] / "Support/TestSupport/scripts/values.py", "--uri", self.uri, option, queue, "--count", count, seconds=600)

    def command(self, *words):
        return tethered([self.binary, "messages", *words, "--context", self.vhost], self.environment)

    def messages(self, *words, before=()):
        return run(*before, *self.command(*words), seconds=600)

    def console(self, queue, **variables):
        """A console in which the queue is open."""
        console = Console(self.folder, "env", *(f"{name}={value}" for name, value in variables.items()), self.binary, "--context", self.vhost)
        console.press("2")
        console.expect(queue)
        console.press(f":queues {queue}\r")
        return console

    @contextlib.contextmanager
    def screen(self, panel, name):
        """The screen of a console in which a panel is filtered for a name."""
        with Console(self.folder, "env", "LINES=40", "COLUMNS=120", self.binary, "--context", self.vhost) as console:
            console.expect("live")
            console.press(f":{panel}\r", f"/{name}\r")
            screen = Screen(console)
            eventually(lambda: "│>" in screen.text(), "a row")
            yield screen

    def wait_for_statistics(self, queue, count):
        eventually(lambda: self.api("GET", "queues", f"/{queue}").get("messages_ready") == count or time.sleep(0.3), "the statistics")
