#!/usr/bin/env python3
"""Runs the test suites of third-party clients on RabbitMQ 3.10 and on Warren, and compares them test by test.

    Tests/EndToEnd/clients/compare.py .build/release/warren
    Tests/EndToEnd/clients/compare.py .build/release/warren --only celery rpc --rabbitmq 5672,15672

The first run installs the Python packages of requirements.txt into .build/clients, and downloads the sources that hold
their tests. Debian's packages must be there:

    apt-get install golang-go golang-github-rabbitmq-amqp091-go-dev golang-uber-goleak-dev amqp-tools

Each suite gets a virtual host of its own. All output of a suite is kept in .build/clients/SUITE.BROKER.log.
The exit status is 0 if every test passes on RabbitMQ and has the same outcome on Warren.
"""

import argparse
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
from xml.etree import ElementTree

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "Integration"))
from brokers import Broker, RabbitMQ, Warren  # noqa: E402

CACHE = HERE.parents[2] / ".build" / "clients"
PYTHON = CACHE / "python" / "bin" / "python3"
GO_PACKAGES = pathlib.Path("/usr/share/gocode")
GO_CLIENT = GO_PACKAGES / "src/github.com/rabbitmq/amqp091-go"
# Debian 12's. Another version has other tests, which may not all pass on RabbitMQ 3.10.
GO_CLIENT_VERSION = "1.5.0"
TEST_SECONDS = 120
SUITE_SECONDS = 900
PASSED = "passed"


# What the suites need

def install_python_packages():
    pins, installed = HERE / "requirements.txt", CACHE / "requirements.txt"
    if installed.exists() and installed.read_text() == pins.read_text():
        return
    print(f"install the Python packages into {CACHE}")
    pip = [PYTHON, "-m", "pip", "--quiet", "--disable-pip-version-check"]
    subprocess.run([sys.executable, "-m", "venv", "--clear", PYTHON.parents[1]], check=True)
    subprocess.run([*pip, "install", "--no-deps", "-r", pins], check=True)
    for name in ("amqp", "kombu"):
        options = ["--no-deps", "--no-binary", ":all:", "--no-build-isolation", "--dest", CACHE]
        subprocess.run([*pip, "download", *options, f"{name}=={pinned(name)}"], check=True)
        subprocess.run(["tar", "xf", f"{sources(name)}.tar.gz"], cwd=CACHE, check=True)
    shutil.copy(pins, installed)


def pinned(name):
    return re.search(rf"^{name}==(\S+)", (HERE / "requirements.txt").read_text(), re.MULTILINE)[1]


def sources(name):
    return CACHE / f"{name}-{pinned(name)}"


def go_tests():
    """The program with the client's tests. Debian's packages of Go are sources under one GOPATH and no modules."""
    query = ["dpkg-query", "--show", "--showformat=${Version}", "golang-github-rabbitmq-amqp091-go-dev"]
    version = subprocess.run(query, capture_output=True, text=True).stdout
    if not version.startswith(GO_CLIENT_VERSION + "-"):
        sys.exit(f"{query[-1]} {GO_CLIENT_VERSION} is needed; installed: {version or 'none'}")
    program = CACHE / f"amqp091-go-{version}.test"
    if not program.exists():
        environment = dict(os.environ, GO111MODULE="off", GOPATH=str(GO_PACKAGES))
        build = ["go", "test", "-c", "-vet=off", "-tags", "integration", "-o", program]
        subprocess.run(build, cwd=GO_CLIENT, env=environment, check=True)
    return program


# The suites. Each takes the URI of a virtual host and a file for its output, and gives the outcome of each test.

def amqp091_go(uri, log):
    """A process for each test, because a test that panics or hangs ends its process."""
    program, outcomes = go_tests(), {}
    for name in subprocess.check_output([program, "-test.list", "^(Test|Example)"], env={"AMQP_URL": uri}, text=True).split():
        done = subprocess.run(
            [program, "-test.v", f"-test.run=^{name}$", f"-test.timeout={TEST_SECONDS}s"], cwd=GO_CLIENT,
            env={**os.environ, "AMQP_URL": uri}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace")
        log.write(done.stdout)
        outcomes[name] = "failed" if done.returncode else PASSED if f"--- PASS: {name} " in done.stdout else "skipped"
    return outcomes


def py_amqp(uri, log):
    # Its TLS tests need certificates that the sources lack, or the internet.
    return pytest(uri, log, sources("amqp"), "t/integration", "-k", "not tls")


def kombu(uri, log):
    return pytest(uri, log, sources("kombu"), "t/integration/test_py_amqp.py")


def celery(uri, log):
    return pytest(uri, log, HERE, "test_celery.py")


def rpc(uri, log):
    return pytest(uri, log, HERE, "test_rpc.py")


def pytest(uri, log, folder, *selection):
    install_python_packages()
    report = CACHE / "report.xml"
    report.unlink(missing_ok=True)
    subprocess.run(
        [PYTHON, "-m", "pytest", "-p", "own_virtual_host", "-p", "no:cacheprovider", f"--junitxml={report}",
         "-o", "junit_family=legacy", *selection],
        cwd=folder, env={**os.environ, "AMQP_URL": uri, "PYTHONPATH": str(HERE)}, stdout=log, stderr=log,
        timeout=SUITE_SECONDS)
    outcomes = {}
    for case in ElementTree.parse(report).iter("testcase"):
        name = f"{case.get('classname').rpartition('.')[2]}.{case.get('name')}"
        marks = {child.tag for child in case}
        outcomes[name] = "failed" if marks & {"failure", "error"} else "skipped" if "skipped" in marks else PASSED
        for figure in case.iter("property"):
            print(f"    {figure.get('name')}: {figure.get('value')}")
    return outcomes


def amqp_tools(uri, log):
    """The tools have no tests. Here each command must end with the given status; its output is compared."""
    large = "".join(f"{number}\n" for number in range(100_000))
    steps = [
        (0, "amqp-declare-queue -q jobs", ""),
        (0, "amqp-declare-queue -q kept --durable", ""),
        (1, "amqp-declare-queue -q kept", ""),
        (1, "amqp-declare-queue -q amq.mine", ""),
        (0, "amqp-declare-queue -q ''", ""),
        (2, "amqp-get -q jobs", ""),
        (0, "amqp-publish -r jobs -b one", ""),
        (0, "amqp-consume -q jobs -c 1 cat", ""),
        (0, "amqp-publish -r jobs --line-buffered", "a\nb\nc\nd\n"),
        (0, "amqp-consume -q jobs -c 1 -p 1 -- sh -c 'cat; false'", ""),
        (0, "amqp-consume -q jobs -c 2 -p 1 cat", ""),
        (0, "amqp-get -q jobs", ""),
        (0, "amqp-consume -q jobs -c 1 --no-ack cat", ""),
        (0, "amqp-publish -r kept --persistent -C text/plain -E utf-8 -t answers -H 'colour: red'", large),
        (0, "amqp-consume -q kept -c 1 cksum", ""),
        (0, "amqp-publish -e amq.topic -r a.b -b nowhere", ""),
        (1, "amqp-publish -e missing -r jobs -b lost", ""),
        (1, "amqp-get -q missing", ""),
        (1, "amqp-consume -q missing cat", ""),
        (1, "amqp-consume -q new -e missing -r a cat", ""),
        (0, "amqp-publish -r jobs -b left", ""),
        (1, "amqp-delete-queue -q jobs --if-empty", ""),
        (0, "amqp-delete-queue -q jobs --if-unused", ""),
        (0, "amqp-delete-queue -q kept", ""),
    ]
    outcomes = {}
    for number, (status, command, text) in enumerate(steps, 1):
        done = subprocess.run(
            "exec " + command.replace(" ", f" --url {uri} ", 1), shell=True, input=text, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, timeout=TEST_SECONDS)
        log.write(f"$ {command}\n{done.stdout}\nstatus {done.returncode}\n")
        output = re.sub(r"amq\.gen-\S+", "amq.gen-*", done.stdout)
        outcomes[f"{number} {command}"] = f"{PASSED if done.returncode == status else 'failed'} with {output!r}"
    return outcomes


SUITES = {suite.__name__.replace("_", "-"): suite for suite in [amqp091_go, py_amqp, kombu, amqp_tools, celery, rpc]}


# Comparing

@contextlib.contextmanager
def virtual_host(broker):
    """The URI of a new virtual host. It has the same name on both brokers, so error texts compare."""
    name = f"clients-{os.getpid()}"
    assert broker.api("PUT", f"vhosts/{name}")[0] < 300
    try:
        yield broker.uri(name)
    finally:
        broker.api("DELETE", f"vhosts/{name}")


def compare(name, brokers):
    """Prints the numbers, and each test that does not pass on RabbitMQ or differs on Warren. True if there is none."""
    outcomes = []
    for product, broker in brokers.items():
        print(f"{name} on {product}")
        with virtual_host(broker) as uri, open(CACHE / f"{name}.{product}.log", "w") as log:
            outcomes.append(SUITES[name](uri, log))
        print(f"    {sum(each.startswith(PASSED) for each in outcomes[-1].values())} of {len(outcomes[-1])} pass")
    expected, found = outcomes
    wrong = [
        test for test in {**expected, **found}
        if expected.get(test) != found.get(test) or not expected[test].startswith(PASSED)]
    for test in wrong:
        print(f"    {test}: RabbitMQ {expected.get(test, 'did not run it')}, Warren {found.get(test, 'did not run it')}")
    return bool(expected) and not wrong


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("warren", help="a built `warren`, or AMQP_PORT,HTTP_PORT of one that runs on this machine")
    parser.add_argument("--rabbitmq", metavar="AMQP_PORT,HTTP_PORT", type=Broker.at, help="one that runs on this machine")
    parser.add_argument("--only", nargs="+", choices=SUITES, default=list(SUITES))
    arguments = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    CACHE.mkdir(parents=True, exist_ok=True)
    with Warren(arguments.warren, "--log-level", "error") as warren, RabbitMQ("3.10") as rabbitmq:
        brokers = {
            "RabbitMQ": arguments.rabbitmq or rabbitmq.start(),
            "Warren": Broker.at(arguments.warren) if re.fullmatch(r"\d+,\d+", arguments.warren) else warren.start()}
        failed = [name for name in arguments.only if not compare(name, brokers)]
    if failed:
        sys.exit(f"FAILED: {', '.join(failed)}; the output is in {CACHE}")
    print("all suites pass on Warren as on RabbitMQ")


main()
