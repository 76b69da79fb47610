"""The audit of real applications whose messages RabbitMQ 4.3 refuses, cannot route or drops. What each application
experienced is compared with what arrived. `-s` prints the counts. The applications are in publishers/."""
import contextlib
import dataclasses
import fcntl
import json
import re
import subprocess
import sys
import time

import pytest

import debian_packages
from amqp import PATIENCE
from brokers import HERE, eventually, installed_packages, output, tethered
from terminal import Console

APPLICATIONS = HERE / "publishers"
BUILD = HERE.parents[2] / ".build"
PHP_AMQPLIB = "3.7.5"
MAX_LENGTH = 10
# RabbitMQ updates its statistics every 5 s, and a rate takes two updates.
AUDIT_SECONDS = 45


@dataclasses.dataclass
class Library:
    program: str
    nack_setting: str
    return_setting: str
    unroutable_rule: str = "unroutable-dropped"
    hides_nacks: bool = False


LIBRARIES = {
    "FastStream": Library("with_faststream.py", "DeliveryError", "on_return_raises=True", "unroutable-returned"),
    "Celery": Library("with_celery.py", "confirm_publish", "mandatory=True"),
    "nameko": Library("with_nameko.py", "retry=False", "mandatory=True"),
    "php-amqplib": Library("with_amqplib.php", "set_nack_handler", "set_return_listener", hides_nacks=True)}

pytestmark = [
    pytest.mark.long, pytest.mark.parametrize("release", ["4.3"], indirect=True),
    pytest.mark.parametrize("library", LIBRARIES.values(), ids=list(LIBRARIES))]


@pytest.fixture(scope="session")
def python():
    """Installs publishers/requirements.txt into .build once. Returns the command of a Python that has only those packages."""
    folder = installed_packages(APPLICATIONS / "requirements.txt", "python-publishers")
    return ["env", f"PYTHONPATH={folder}", sys.executable, "-S", "-Wignore"]


@pytest.fixture(scope="session")
def php():
    """Unpacks Debian's PHP and php-amqplib into .build once. Returns the command that runs PHP with its own C library."""
    root = BUILD / f"php-amqplib-{PHP_AMQPLIB}"
    with open(f"{root}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            try:
                debian_packages.with_retries(lambda: debian_packages.unpack("forky", [f"php-amqplib={PHP_AMQPLIB}*", "php-cli"], str(root)))
            except debian_packages.Superseded as reason:
                pytest.skip(str(reason))

    def find(pattern):
        return next(root.glob(pattern))

    loader = find("usr/lib/*/ld-linux-*.so.*")
    extensions = [find(f"usr/lib/php/*/{name}.so") for name in ("mbstring", "sockets")]
    return [loader, "--library-path", loader.parent, find("usr/bin/php[0-9]*"), "-n", "-ddisplay_errors=stderr",
            f"-dinclude_path={root}/usr/share/php", *(f"-dextension={file}" for file in extensions)]


class Application:
    """A running program of publishers/. orders.py describes its output."""

    def __init__(self, command, log):
        self.log = log
        with open(log, "w") as file:
            self.process = subprocess.Popen(tethered(command), stdin=subprocess.PIPE, stdout=file)

    def orders(self, outcome="ok|error"):
        return set(re.findall(rf"^(?:{outcome}) (order-\d+)\s", self.log.read_text(), re.MULTILINE))

    def wait_for(self, count, outcome="ok|error"):
        def is_reached():
            assert self.process.poll() is None, "the application has ended"
            return len(self.orders(outcome)) >= count

        eventually(is_reached, f"{count} times {outcome}")

    def finish(self):
        """Lets a publisher complete its last call."""
        self.process.stdin.close()
        assert self.process.wait(PATIENCE) == 0

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()


@pytest.fixture
def place(new_place, rabbitmq):
    return new_place(rabbitmq)


@pytest.fixture
def start(library, place, request):
    """Starts the library's application in a mode."""
    interpreter = request.getfixturevalue("php" if library.program.endswith(".php") else "python")
    with contextlib.ExitStack() as stack:
        def start(mode):
            application = Application([*interpreter, APPLICATIONS / library.program, place.uri, mode], place.folder / f"{mode}.log")
            stack.callback(application.kill)
            return application

        yield start


def audit(place):
    done = place.warren("audit", "--format", "json")
    assert done.returncode in (0, 1), done
    return json.loads(done.stdout)


def advice(report, rule, queue=None):
    """The changes that the findings of a rule ask for."""
    findings = [each for each in report["findings"] if each["rule"] == rule]
    return " ".join(each["change"] for each in findings if queue is None or (each["kind"], each["name"]) == ("queue", queue))


def audit_until(place, rule, setting="", queue=None):
    """The first report that gives this advice, or the last one if none does in time."""
    end = time.monotonic() + AUDIT_SECONDS
    while True:
        is_last = time.monotonic() > end
        report = audit(place)
        change = advice(report, rule, queue)
        if is_last or (change and setting in change):
            return report
        time.sleep(1)


def grades(report):
    """The grades of the broker and of the queue `orders`."""
    return report["grade"], next(queue["grade"] for queue in report["queues"] if queue["name"] == "orders")


def take_orders(place, queue):
    messages = place.take(queue)
    assert all(properties.delivery_mode == 2 for _, properties, _ in messages)
    return [re.search(r"order-\d+", body.decode())[0] for _, _, body in messages]


@pytest.fixture
def print_counts(request):
    def print_counts(publisher, arrived, report):
        errors = sorted(set(re.findall(r"^error \S+ (.*)", publisher.log.read_text(), re.MULTILINE)))
        broker_grade, queue_grade = grades(report)
        print(f"\n{request.node.name}: {len(publisher.orders())} sent, {len(publisher.orders('error'))} errors {errors}, "
              f"{len(arrived)} arrived, grade {broker_grade} (queue {queue_grade})")

    return print_counts


@pytest.mark.parametrize("mode", ["default", "safe"])
def test_a_queue_that_refuses_messages_gets_no_grade_a(library, mode, place, start, print_counts):
    place.declare("orders", "classic", max_length=MAX_LENGTH, overflow="reject-publish")
    place.bind("orders", "shop", "order.*")
    worker, publisher = start("worker"), start(mode)
    is_silent = library.hides_nacks and mode == "default"
    worker.wait_for(1, "received")
    if is_silent:
        publisher.wait_for(3 * MAX_LENGTH)
    else:
        publisher.wait_for(1, "error")
    report = audit_until(place, "publishes-refused", library.nack_setting, "orders")
    publisher.finish()
    worker.kill()
    eventually(lambda: place.channel.queue_declare("orders", passive=True).method.consumer_count == 0, "the worker's end")
    arrived = worker.orders("received") | set(take_orders(place, "orders"))
    print_counts(publisher, arrived, report)

    if is_silent:
        assert arrived < publisher.orders("ok") and not publisher.orders("error")
    else:
        assert arrived == publisher.orders("ok")
    assert "A" not in grades(report), report
    assert library.nack_setting in advice(report, "publishes-refused", "orders"), report


def publish_unroutable(place, start, mode):
    place.declare("orders", "classic")
    place.bind("orders", "shop", "order.paid")
    publisher = start(mode)
    publisher.wait_for(20)
    return publisher


def test_silently_unroutable_messages_get_no_grade_a(library, place, start, print_counts):
    publisher = publish_unroutable(place, start, "default")
    report = audit_until(place, library.unroutable_rule, library.return_setting)
    publisher.finish()
    arrived = take_orders(place, "orders")
    print_counts(publisher, arrived, report)

    assert not arrived and not publisher.orders("error")
    assert report["grade"] != "A", report
    assert library.return_setting in advice(report, library.unroutable_rule), report


def test_the_safe_setting_reports_every_unroutable_message(place, start, print_counts):
    publisher = publish_unroutable(place, start, "safe")
    # The grade is only printed, because this application loses nothing without an error.
    report = audit(place)
    publisher.finish()
    arrived = take_orders(place, "orders")
    print_counts(publisher, arrived, report)

    assert not arrived and not publisher.orders("ok")


def test_nothing_is_lost_after_the_fix_for_drop_head(place, start, print_counts):
    place.declare("orders", "classic", max_length=MAX_LENGTH)
    place.bind("orders", "shop", "order.*")
    publisher = start("default")
    publisher.wait_for(2 * MAX_LENGTH)
    report = audit_until(place, "drop-head", queue="orders")
    assert "A" not in grades(report), report

    with Console(place.folder, place.binary, "--context", place.vhost) as console:
        console.expect("Overview")
        console.press(":audit\r", "/rule=drop-head\r")
        console.expect("queue orders")
        console.press("r")
        console.expect("orders.dead-letters")
        console.press("y")
        eventually(lambda: console.press("", wait=0.2) is not None and place.api("GET", "policies"), "the fix's policy")
    # A queue applies a policy only after the broker has answered the request.
    eventually(lambda: place.ready("orders.dead-letters"), "the first dead letter")
    before_fix = publisher.orders()
    publisher.wait_for(len(before_fix) + 5 * MAX_LENGTH)
    publisher.finish()
    after_fix = publisher.orders() - before_fix
    arrived = take_orders(place, "orders")

    def has_all_arrived():
        arrived.extend(take_orders(place, "orders.dead-letters"))
        return after_fix <= set(arrived)

    with contextlib.suppress(TimeoutError):
        eventually(has_all_arrived, "the last dead letters")
    print_counts(publisher, arrived, report)
    print(f"after the fix: {len(after_fix)} sent, {len(after_fix.intersection(arrived))} arrived, grade {audit(place)['grade']}")

    assert "order-0" not in arrived and not publisher.orders("error")
    assert after_fix <= set(arrived) and len(arrived) == len(set(arrived))
