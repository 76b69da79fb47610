"""Starts brokers and other programs so that none outlives its starter, and talks to brokers. Needs Linux, and no package."""
import base64
import fcntl
import json
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

from amqp import PATIENCE, Client

HERE = pathlib.Path(__file__).resolve().parent
FREE_PORTS = ["--amqp-port", "0", "--http-port", "0"]
# Each start of a node fills a journal segment with zeros, which is 32 MiB by default.
SEGMENT_KIB = 1024
SMALL_SEGMENTS = ["--segment-size", SEGMENT_KIB]
# The sockets that hold the ports of `free_port`.
RESERVED_PORTS = []


def installed_packages(requirements, name):
    """Installs the packages of a requirements file into .build/NAME once. Returns that directory."""
    folder = HERE.parents[2] / ".build" / name
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "installed", "a+") as installed:
        fcntl.flock(installed, fcntl.LOCK_EX)
        installed.seek(0)
        if installed.read() != requirements.read_text():
            output(sys.executable, "-m", "pip", "install", "--quiet", "--upgrade", "--target", folder, "-r", requirements, seconds=900)
            installed.truncate(0)
            installed.write(requirements.read_text())
    return folder


def eventually(condition, what, seconds=PATIENCE):
    """The first true value of the condition."""
    end = time.monotonic() + seconds
    while True:
        # A look that began in time may have stood still on a busy machine, and tells nothing about the present.
        is_last = time.monotonic() > end
        if value := condition():
            return value
        if is_last:
            raise TimeoutError(f"waited {seconds} s for {what}")
        time.sleep(0.02)


def free_port():
    """A port that refuses connections until a server with SO_REUSEADDR listens there. The system gives it to no other socket
    while this program runs."""
    reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    RESERVED_PORTS.append(reservation)
    return reservation.getsockname()[1]


def tethered(command, environment={}):
    """A command that the system kills when the thread that started it ends, also by SIGKILL.

    A shell starts its background jobs with SIGINT ignored; the command does not inherit that."""
    variables = [f"{name}={value}" for name, value in {"SWIFT_BACKTRACE": "enable=no", **environment}.items()]
    return ["setpriv", "--pdeathsig", "KILL", "env", "--default-signal=INT", *variables, *map(str, command)]


def run(*command, seconds=PATIENCE, **options):
    return subprocess.run(
        tethered(command), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds, **options)


def output(*command, **options):
    """The standard output of a command that must succeed."""
    done = run(*command, **options)
    assert done.returncode == 0, done
    return done.stdout


def preload(name, folder):
    """Compiles a library of preload/ into a folder; returns the environment that loads it."""
    library = os.path.join(folder, f"{name}.so")
    output("cc", "-O1", "-shared", "-fPIC", "-o", library, HERE / f"preload/{name}.c", "-ldl", "-lpthread")
    return {"LD_PRELOAD": library}


def authorization(login="guest:guest"):
    return "Basic " + base64.b64encode(login.encode()).decode()


def http(verb, url, body=None, login="guest:guest", headers={}, timeout=PATIENCE, context=None):
    """The status and the bytes of the answer."""
    request = urllib.request.Request(url, body, {"Authorization": authorization(login), **headers}, method=verb)
    try:
        answer = urllib.request.urlopen(request, timeout=timeout, context=context)
    except urllib.error.HTTPError as error:
        answer = error
    with answer:
        return answer.status, answer.read()


def api(verb, url, body=None, **options):
    """The status and the JSON of the answer to JSON."""
    body = None if body is None else json.dumps(body).encode()
    status, answer = http(verb, url, body, headers={"Content-Type": "application/json"}, **options)
    return status, json.loads(answer or "null")


class Broker:
    """A broker on 127.0.0.1 that lets guest in. `ports` has the ports of all nodes for each word of the ready line."""

    def __init__(self, ports):
        self.ports = ports

    @staticmethod
    def at(text):
        """A broker that runs already. Raises ValueError unless the text is AMQP_PORT,HTTP_PORT."""
        amqp_port, http_port = map(int, text.split(","))
        return Broker({"amqp": [amqp_port], "http": [http_port]})

    def uri(self, vhost="%2F", node=0):
        return f"amqp://guest:guest@127.0.0.1:{self.ports['amqp'][node]}/{vhost}"

    def url(self, node=0):
        return f"http://127.0.0.1:{self.ports['http'][node]}"

    def http(self, verb, path, body=None, node=0, **options):
        return http(verb, f"{self.url(node)}/api/{path}", body, **options)

    def api(self, verb, path, body=None, node=0, **options):
        return api(verb, f"{self.url(node)}/api/{path}", body, **options)

    def client(self, node=0, **options):
        return Client(self.ports["amqp"][node], **options)

    def channel(self):
        """A channel of pika, on a new connection."""
        import pika
        patient = f"{self.uri()}?socket_timeout={PATIENCE}&stack_timeout={PATIENCE}"
        return pika.BlockingConnection(pika.URLParameters(patient)).channel()


class DidNotStart(Exception):
    """The text has the broker's log."""


class Server(Broker):
    """A broker's process, and a folder for its data and its log. Leaving the `with` block ends one and removes the other."""

    def __init__(self):
        super().__init__({})
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="warren-"))
        self.data = self.folder / "data"
        self.process = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process:
            self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def launch(self, command, **options):
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, bufsize=0, **options)

    def line(self, seconds):
        """The next line of the process's output; empty if the process has ended."""
        if not select.select([self.process.stdout], [], [], seconds)[0]:
            # They tell a process that hangs from one that a busy machine has not let run.
            times = [file.read_text().split() for file in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/schedstat")]
            ran, waited = (sum(int(each[place]) for each in times) / 1e9 for place in (0, 1))
            raise TimeoutError(
                f"waited {seconds} s for a line of {self.process.args}, whose threads ran {ran:.1f} s and waited "
                f"{waited:.1f} s for a processor; its log:\n{self.log()}")
        return self.process.stdout.readline().decode()

    def wait_until_ready(self, seconds):
        words = self.line(seconds).split()  # ready amqp=HOST:PORT,… http=HOST:PORT,…
        if not words:
            raise DidNotStart(f"status {self.process.wait(PATIENCE)}: {self.log()}")
        assert words[0] == "ready", words
        self.ports = {name: [int(address.rpartition(":")[2]) for address in addresses.split(",")]
                      for name, addresses in (word.split("=") for word in words[1:])}
        return self

    def log(self):
        """The standard error of all starts."""
        return (self.folder / "log").read_text(errors="replace")

    def is_running(self):
        return self.process.poll() is None

    def memory(self):
        """The resident memory of all nodes, in MB."""
        pages = sum(int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in self.pids)
        return pages * os.sysconf("SC_PAGE_SIZE") // 1_000_000

    def cpu_s(self):
        """The processor time of all nodes so far (proc(5), fields 14 and 15)."""
        fields = (pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in self.pids)
        return sum(int(each[11]) + int(each[12]) for each in fields) / os.sysconf("SC_CLK_TCK")


class Warren(Server):
    """`warren serve` on free ports. Without `--ephemeral` it keeps its data in its folder, so a second start is a restart."""

    UNDO = {"crash": "restart", "power-loss": "restart", "isolate": "heal", "pause": "resume"}

    def __init__(self, binary, *options):
        super().__init__()
        data = [] if "--ephemeral" in options else ["--data", self.data]
        ports = ["--amqps-port", "0", "--https-port", "0"] if "--tls-only" in options else FREE_PORTS
        self.command = [binary, "serve", *data, *ports, *options]

    def begin(self, environment={}, open_files=None, cwd=None):
        """Starts the process and does not wait. `open_files` is its limit, as SOFT:HARD."""
        limit = ["prlimit", f"--nofile={open_files}"] if open_files else []
        # A killed ephemeral cluster leaves a folder in TMPDIR.
        command = tethered(limit + self.command, {"TMPDIR": self.folder, **environment})
        self.launch(command, stdin=subprocess.DEVNULL, cwd=cwd)
        self.pids = [self.process.pid]

    def start(self, *arguments, **options):
        """Takes the arguments of `begin`, and returns once the broker accepts connections. Raises DidNotStart."""
        self.begin(*arguments, **options)
        return self.wait_until_ready(PATIENCE)

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()

    def stop(self):
        """Sends SIGTERM; returns the exit status."""
        self.process.terminate()
        return self.process.wait(PATIENCE)

    def node_name(self, node):
        return f"warren{node + 1}@localhost"

    def hurt(self, node, fault):
        """Needs three nodes and `--faults`."""
        answer = self.api("POST", "warren/faults", {"node": self.node_name(node), "fault": fault}, (node + 1) % 3)
        assert answer[0] < 300, answer

    def bring_back(self, node, fault):
        self.hurt(node, self.UNDO[fault])

    def pause(self, nodes, fault="pause"):
        running = min({0, 1, 2} - set(nodes))
        for node in nodes:
            answer = self.api("POST", "warren/faults", {"node": self.node_name(node), "fault": fault}, running)
            assert answer[0] < 300, answer

    def resume(self, nodes):
        self.pause(nodes, fault="resume")


class RabbitMQ(Server):
    """A RabbitMQ with options of rabbitmq.py. That script kills the nodes when its standard input closes."""

    # A RabbitMQ first waits until those of other tests have started.
    START_SECONDS = 1800

    def __init__(self, release, *options):
        super().__init__()
        self.command = [sys.executable, "-B", HERE.parents[1] / "Support/TestSupport/scripts/rabbitmq.py", "--release", release, *options]

    def start(self):
        """Returns once all nodes accept connections. Raises DidNotStart."""
        # A session of its own: after ctrl-c its clients still need the broker, to clean up.
        self.launch(self.command, stdin=subprocess.PIPE, start_new_session=True)
        self.pids = self.wait_until_ready(self.START_SECONDS).ports.pop("pids")
        return self

    def kill(self):
        self.process.stdin.close()
        self.process.wait(PATIENCE)

    def node_name(self, node):
        if len(self.pids) == 1:
            return "warrentest@localhost"
        if "--long-names" in self.command:
            return f"rabbit@orders-mq-server-{node + 1}.orders-mq-nodes.payments-prod"
        return f"rabbit{node + 1}@localhost"

    def hurt(self, node, fault):
        assert fault == "crash", "a RabbitMQ is only killed"
        self.order(f"kill {node + 1}")

    def bring_back(self, node, fault):
        self.order(f"start {node + 1}")

    def pause(self, nodes):
        for node in nodes:
            os.kill(self.pids[node], signal.SIGSTOP)

    def resume(self, nodes):
        for node in nodes:
            os.kill(self.pids[node], signal.SIGCONT)

    def start_nodes(self, nodes, verb="start"):
        """Starts them together, because each may wait for the others, and notes their new processes."""
        self.process.stdin.write("".join(f"{verb} {node + 1}\n" for node in nodes).encode())
        for _ in nodes:
            _, number, pid = self.line(self.START_SECONDS).split()  # started 2 pid=PID
            self.pids[int(number) - 1] = int(pid.removeprefix("pid="))

    def order(self, words):
        self.process.stdin.write(f"{words}\n".encode())
        assert self.line(self.START_SECONDS), f"the cluster ended after '{words}': {self.log()}"
