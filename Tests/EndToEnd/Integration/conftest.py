"""The options, a fixture for each kind of broker, and the time limit of a test."""
import collections
import contextlib
import os
import random
import signal
import socketserver
import sys
import threading
import xmlrpc.client
import xmlrpc.server

import pytest

import rabbitmq_release
from brokers import HERE, SMALL_SEGMENTS, Broker, RabbitMQ, Warren, installed_packages, output
from place import Place

# For each test. Each round, sequence or minute that an option asks for adds a minute.
LIMIT_MINUTES = 20
SHARED = "WARREN_SHARED_RABBITMQS"
# The plugins of the shared RabbitMQs, by release.
PLUGINS = collections.defaultdict(
    lambda: "rabbitmq_prometheus", {"4.3": "rabbitmq_prometheus,rabbitmq_shovel_management,rabbitmq_federation_management"})


def pytest_addoption(parser):
    add = parser.getgroup("warren").addoption
    add("--seed", type=int, help="replays a random test; for the fuzzer the first seed")
    add("--rounds", type=int, default=0, help="of each test of crashes or failovers")
    add("--minutes", type=float, default=0, help="of each test of durability")
    add("--sequences", type=int, default=0, help="of the fuzzer; one sequence is printed with all its answers")
    add("--without", action="append", default=[], metavar="FEATURE", help="leaves a feature of fuzzer/sequences.py out")
    add("--without-rule", action="append", default=[], metavar="RULE", help="plays what a rule of fuzzer/leeway.py takes out")
    add("--keep-definitions", action="store_true", help="RabbitMQ's export replaces definitions/rabbitmq-3.10.json")
    add("--rabbitmq", metavar="AMQP_PORT,HTTP_PORT", help="a RabbitMQ 3.10 that runs on this machine")


class SharedRabbitMQs(socketserver.ThreadingMixIn, xmlrpc.server.SimpleXMLRPCServer):
    """Starts one RabbitMQ of a release when a test first asks for it. Lives in pytest's first process and serves all
    workers, because each start costs 15 processor seconds."""

    daemon_threads = True

    def __init__(self, stack):
        super().__init__(("127.0.0.1", 0), logRequests=False)
        self.stack, self.brokers, self.locks = stack, {}, collections.defaultdict(threading.Lock)
        self.register_function(self.ports)

    def ports(self, release):
        with self.locks[release]:
            if release not in self.brokers:
                self.brokers[release] = self.stack.enter_context(RabbitMQ(release, "--plugins", PLUGINS[release]))
                self.brokers[release].start()
        broker = self.brokers[release]
        assert broker.is_running(), f"RabbitMQ {release} does not run: {broker.log()}"
        return broker.ports


def pytest_configure(config):
    # Like ctrl-c, so that folders are removed.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if not hasattr(config, "workerinput"):
        stack = contextlib.ExitStack()
        config.add_cleanup(stack.close)
        server = SharedRabbitMQs(stack)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        os.environ[SHARED] = f"http://127.0.0.1:{server.server_address[1]}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    """The fixtures have their own deadlines."""
    minutes = LIMIT_MINUTES + sum(map(item.config.getoption, ["rounds", "sequences", "minutes"]))
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail(f"not over after {minutes} minutes"))
    # Again and again: a client library may swallow the first alarm, and cleaning up may hang as well.
    signal.setitimer(signal.ITIMER_REAL, 60 * minutes, 5)
    try:
        return (yield)
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


@pytest.fixture(autouse=True)
def own_state(tmp_path_factory, monkeypatch):
    """No test starts from the history of another, or writes to that of the person who runs it."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))


@pytest.fixture
def seed(pytestconfig):
    number = random.randrange(1 << 32) if pytestconfig.option.seed is None else pytestconfig.option.seed
    print(f"replay with --seed {number}")
    return number


@pytest.fixture(scope="session")
def binary():
    """The built `warren`."""
    path = os.environ.get("WARREN_BINARY", "")
    assert os.access(path, os.X_OK), f"WARREN_BINARY names no program: '{path}'. Run `swift build`, then Tests/Tools/pytest."
    return path


@pytest.fixture(scope="session")
def warren(binary):
    """One node for all tests of a worker. It has a data folder, because RabbitMQ keeps durable data on a disk too."""
    with Warren(binary, *SMALL_SEGMENTS, "--metrics-port", "0") as broker:
        yield broker.start()
        assert broker.is_running(), broker.log()[-4000:]


@pytest.fixture
def new_warren(binary):
    """Makes a Warren of the test's own from options of `warren serve`. The test starts it; a failure shows its log."""
    with contextlib.ExitStack() as stack:
        def make(*options):
            broker = stack.enter_context(Warren(binary, *SMALL_SEGMENTS, *options))
            stack.callback(lambda: broker.process and print(broker.log()[-4000:]))
            return broker

        yield make


@pytest.fixture
def cluster(new_warren):
    """Three nodes of the test's own, which it may hurt."""
    return new_warren("--nodes", "3", "--faults").start()


@pytest.fixture
def release(request):
    """The release of RabbitMQ: 3.10 unless the test gives others as indirect parameters. Only 3.10 must be here."""
    version = getattr(request, "param", "3.10")
    try:
        rabbitmq_release.Release(version)
    except rabbitmq_release.Missing as reason:
        (pytest.fail if version == "3.10" else pytest.skip)(str(reason))
    return version


@pytest.fixture
def rabbitmq(release, pytestconfig):
    """The RabbitMQ of that release for all tests of the run."""
    if release == "3.10" and pytestconfig.option.rabbitmq:
        return Broker.at(pytestconfig.option.rabbitmq)
    with xmlrpc.client.ServerProxy(os.environ[SHARED]) as shared:
        return Broker(shared.ports(release))


@pytest.fixture
def new_rabbitmq():
    """Makes a RabbitMQ of the test's own from a release and options of rabbitmq.py. The test starts it."""
    with contextlib.ExitStack() as stack:
        yield lambda *options: stack.enter_context(RabbitMQ(*options))


@pytest.fixture
def rabbitmq_with_tokens(new_rabbitmq, release, tmp_path):
    """A RabbitMQ with shovels that also accepts OAuth 2 tokens, and the command that prints one if it is given a lifetime in seconds."""
    key = tmp_path / "key"
    output("openssl", "genrsa", "-out", key, "2048")
    output("openssl", "rsa", "-in", key, "-pubout", "-out", f"{key}.pem")
    settings = ["auth_backends.1 = rabbit_auth_backend_oauth2", "auth_backends.2 = internal",
                "auth_oauth2.resource_server_id = rabbitmq", f"auth_oauth2.signing_keys.test = {key}.pem"]
    plugins = "rabbitmq_auth_backend_oauth2,rabbitmq_shovel_management"
    broker = new_rabbitmq(release, "--plugins", plugins, *(f"--config={line}" for line in settings)).start()
    return broker, [sys.executable, str(HERE.parents[1] / "Support/TestSupport/scripts/access_token.py"), str(key), "ops"]


@pytest.fixture
def new_place(binary, tmp_path):
    """Makes a vhost on a broker, with a context for it."""
    with contextlib.ExitStack() as stack:
        yield lambda broker: stack.enter_context(contextlib.closing(Place(broker, binary, tmp_path)))


@pytest.fixture
def place(new_place, request, product):
    return new_place(request.getfixturevalue(product))


@pytest.fixture(scope="session")
def other_clients():
    """Installs requirements-long.txt into .build once, and makes its packages importable. Returns their directory."""
    folder = installed_packages(HERE / "requirements-long.txt", "python-long")
    sys.path.append(str(folder))
    return folder


@pytest.fixture(scope="session")
def promtool(tmp_path_factory):
    """Debian 12's package is only unpacked, because installing it would start a server."""
    folder = tmp_path_factory.mktemp("prometheus")
    output("apt-get", "download", "prometheus=2.42.*", cwd=folder, seconds=600)
    output("dpkg", "-x", next(folder.glob("prometheus_*.deb")), folder)
    return folder / "usr/bin/promtool"
