"""Runs a throw-away RabbitMQ, or a cluster of several nodes, until standard input closes.

    rabbitmq.py [--release VERSION[,…]] [--nodes N] [--plugins NAME,…] [--amqp-port P] [--http-port H] [--data DIR]
                [--config LINE]… [--long-names]

Prints the line that `warren serve` prints as well, and more: `ready amqp=HOST:PORT[,…] http=HOST:PORT[,…]
prometheus=HOST:PORT[,…] pids=PID[,…]`, prometheus with the plugin `rabbitmq_prometheus` alone. Everything is its own: node names, ports, epmd, cookie and
folders, so it disturbs no other RabbitMQ and none disturbs it. Whoever started it only has to hold its standard input
open: when that closes, however the holder died, the servers are killed and their folder removed (unless `--data` named
one, which is kept for the next start).

Only as many brokers start at once as the machine has cores, also across programs; the others wait for their turn.

The versions are those of rabbitmq_release.py. Several make a cluster in the middle of an upgrade, one for each node, the
oldest first.

The nodes of a cluster are named rabbit1@localhost and so on, or with `--long-names` as on Kubernetes. They may be killed, and this one does it too: the line
`kill 2` on standard input kills the second node's processes (answer: `killed 2`), `start 2` starts it again with its
data on its ports (answer, once it accepts connections: `started 2 pid=PID`). `empty 2` starts it without its data and
without peer discovery, and `upgrade 2` with the last of the releases, which may be one more than the nodes. The other commands are the keys of CALLS, such as `drain 2`; their answer is `done 2`.
"""

import argparse
import errno
import http.client
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

import port_mapper
import rabbitmq_release

START_SECONDS = 300
ANSWER_SECONDS = 30
POLL_SECONDS = 0.1
ATTEMPTS = 3
RESERVED = []
# As RabbitMQ's operator for Kubernetes names a pod: POD.SERVICE.NAMESPACE.
LONG_HOST = "orders-mq-server-{}.orders-mq-nodes.payments-prod"
# Erlang expressions about the node N. First is the first node.
CALLS = {
    "drain": "rpc:call(N, rabbit_maintenance, drain, [])",
    "revive": "rpc:call(N, rabbit_maintenance, revive, [])",
    "suspend": "rpc:call(N, rabbit_maintenance, suspend_all_client_listeners, [])",
    "resume": "rpc:call(N, rabbit_maintenance, resume_all_client_listeners, [])",
    "alarm": "rpc:call(N, vm_memory_monitor, set_vm_memory_high_watermark, [{absolute, 1}])",
    "clear": "rpc:call(N, vm_memory_monitor, set_vm_memory_high_watermark, [0.6])",
    "stop-app": "rpc:call(N, rabbit, stop, [])",
    "start-app": "rpc:call(N, rabbit, start, [])",
    "stop-vhosts": "lists:foreach(fun({_, P, _, _}) -> supervisor:terminate_child({rabbit_vhost_sup_sup, N}, P) end, supervisor:which_children({rabbit_vhost_sup_sup, N}))",
    "stall": "lists:foreach(fun({_, P, _, _}) -> sys:suspend(P) end, supervisor:which_children({osiris_server_sup, N}))",
    "unstall": "lists:foreach(fun({_, P, _, _}) -> sys:resume(P) end, supervisor:which_children({osiris_server_sup, N}))",
    "stall-disk": "sys:suspend({ra_log_wal, N})",
    "unstall-disk": "sys:resume({ra_log_wal, N})",
    "forget": "rpc:call(First, rabbit_db_cluster, forget_member, [N, false])",
    "join": "rpc:call(N, rabbit_db_cluster, join, [First, disc])",
    "grow": "begin rpc:call(First, rabbit_quorum_queue, grow, [N, <<>>, <<>>, all]), ok end",
}


class Stopped(Exception):
    """The holder wants no server any more."""


class StartFailed(Exception):
    """The server ended or was not ready in time."""


def free_ports(count):
    """Ports that stay reserved until this program ends.

    A server binds its ports some 15 seconds after its start. Had another broker taken one meanwhile, that broker would
    answer the question whether this one is ready. A bound socket that does not listen keeps the system from giving its
    port away, and still lets a server with SO_REUSEADDR listen there."""
    for _ in range(count):
        RESERVED.append(socket.socket())
        RESERVED[-1].setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        RESERVED[-1].bind(("127.0.0.1", 0))
    return [each.getsockname()[1] for each in RESERVED[-count:]]


class Holder:
    """Whoever holds standard input open, and what they ask for."""

    def __init__(self):
        self.buffer = b""
        self.commands = []

    def pause(self):
        """Waits a moment; ends the program's wait when the holder has gone."""
        if not select.select([sys.stdin], [], [], POLL_SECONDS)[0]:
            return
        read = os.read(sys.stdin.fileno(), 4096)
        if not read:
            raise Stopped
        *lines, self.buffer = (self.buffer + read).split(b"\n")
        self.commands += [line.decode(errors="replace").split() for line in lines]


def turn_to_start(holder):
    """Waits until few enough brokers start, and returns a socket that holds the turn until it is closed.

    A start computes for some 15 seconds, in a session of its own, and Linux gives each session an equal share of the
    processors. Beside twenty starts, all tests and their clients together would get a twentieth."""
    while True:
        for number in range(len(os.sched_getaffinity(0))):
            turn = socket.socket(socket.AF_UNIX)
            try:
                # An abstract name needs no file, and is free again however this program ends.
                turn.bind(f"\0warren-rabbitmq-start-{number}")
                return turn
            except OSError as error:
                turn.close()
                if error.errno != errno.EADDRINUSE:
                    raise
        holder.pause()


def speaks_amqp(port):
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=ANSWER_SECONDS) as connection:
            connection.sendall(b"AMQP\x00\x00\x09\x01")
            return connection.recv(1) == b"\x01"
    except OSError:
        return False


def answers_http(port):
    request = urllib.request.Request(f"http://127.0.0.1:{port}/api/overview")
    request.add_header("Authorization", "Basic Z3Vlc3Q6Z3Vlc3Q=")
    try:
        with urllib.request.urlopen(request, timeout=ANSWER_SECONDS) as reply:
            # A node that is still starting may not list its listeners yet. Without statistics, the key is missing.
            return json.load(reply).get("listeners") != []
    except (OSError, http.client.HTTPException):
        return False


class Node:
    """One server: its process, ports and folder."""

    def __init__(self, release, plugins, name, folder, amqp_port, http_port):
        self.release = release
        self.name = name
        self.folder = folder
        self.amqp_port = amqp_port
        self.http_port = http_port
        self.dist_port, self.stream_port, self.mqtt_port, self.prometheus_port = free_ports(4)
        self.plugins = ["rabbitmq_management", *plugins]
        self.config = []
        self.process = None
        self.deadline = None

    def start(self, home, epmd, peers):
        """Starts the server; a new one joins the cluster of the first of its peers that is up."""
        os.makedirs(self.folder, exist_ok=True)
        environment = self.environment(home, epmd, peers)
        with open(self.log, "ab") as log:
            # A session of its own, so that the whole tree of the virtual machine can be killed at once.
            self.process = subprocess.Popen(
                [self.release.server], env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                start_new_session=True)
        self.deadline = time.monotonic() + START_SECONDS

    def is_ready(self):
        """Whether it accepts connections; raises StartFailed if it never will."""
        if speaks_amqp(self.amqp_port) and answers_http(self.http_port):
            return True
        if time.monotonic() > self.deadline or self.process.poll() is not None:
            raise StartFailed(f"RabbitMQ did not start:\n{self.last_words()}")
        return False

    def wait(self, holder):
        while not self.is_ready():
            holder.pause()

    def inside(self, name):
        return os.path.join(self.folder, name)

    @property
    def log(self):
        return self.inside("console.log")

    @property
    def pid(self):
        """The process of the virtual machine; the launcher only waits for it."""
        with open(self.inside("pid")) as file:
            return int(file.read())

    def environment(self, home, epmd, peers):
        with open(self.inside("plugins"), "w") as file:
            file.write(f"[{','.join(self.plugins)}].\n")
        advanced = [line for line in self.config if line.startswith("{")]
        # Without such lines, the file that a test has put into the data folder stays.
        if advanced:
            with open(self.inside("advanced.config"), "w") as file:
                file.write(f"[{{rabbit, [{', '.join(advanced)}]}}].\n")
        with open(self.inside("rabbitmq.conf"), "w") as file:
            file.write(
                f"listeners.tcp.local = 127.0.0.1:{self.amqp_port}\n"
                f"management.tcp.ip = 127.0.0.1\nmanagement.tcp.port = {self.http_port}\n"
                "disk_free_limit.absolute = 1MB\n"
                # On a busy machine a client needs more than the default 10 s to log in.
                "handshake_timeout = 120000\n")
            file.writelines(f"{line}\n" for line in self.config if line not in advanced)
            if "rabbitmq_stream" in self.plugins:
                file.write(f"stream.listeners.tcp.local = 127.0.0.1:{self.stream_port}\n")
            if "rabbitmq_mqtt" in self.plugins:
                file.write(f"mqtt.listeners.tcp.local = 127.0.0.1:{self.mqtt_port}\n")
            if "rabbitmq_prometheus" in self.plugins:
                file.write(f"prometheus.tcp.ip = 127.0.0.1\nprometheus.tcp.port = {self.prometheus_port}\n")
            if peers:
                file.write("cluster_formation.peer_discovery_backend = classic_config\n")
                file.writelines(
                    f"cluster_formation.classic_config.nodes.{place} = {peer}\n"
                    for place, peer in enumerate(peers, 1))
        environment = {
            name: value for name, value in os.environ.items() if not name.startswith(("RABBITMQ_", "ERL_"))}
        environment.update(
            HOME=home,
            PATH=f"{programs(home, self.release)}:{os.environ['PATH']}",
            ERL_EPMD_PORT=str(epmd),
            ERL_EPMD_ADDRESS="127.0.0.1",
            RABBITMQ_BASE=self.folder,
            # The name stays with the folder: the server keeps its data under it.
            RABBITMQ_NODENAME=self.name,
            RABBITMQ_USE_LONGNAME=str(is_long(self.name)).lower(),
            ERL_INETRC=os.path.join(home, "inetrc"),
            RABBITMQ_DIST_PORT=str(self.dist_port),
            RABBITMQ_CONF_ENV_FILE="/dev/null",
            RABBITMQ_CONFIG_FILE=self.inside("rabbitmq"),
            RABBITMQ_ADVANCED_CONFIG_FILE=self.inside("advanced.config"),
            RABBITMQ_ENABLED_PLUGINS_FILE=self.inside("plugins"),
            RABBITMQ_MNESIA_BASE=self.inside("mnesia"),
            RABBITMQ_LOG_BASE=self.inside("log"),
            RABBITMQ_PID_FILE=self.inside("pid"),
            # Spinning schedulers would take the processors from what is being tested.
            # Erlang's own supervision of memory and processors runs programs that need the release's C library; RabbitMQ
            # measures by itself.
            RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+sbwt none +sbwtdcpu none +sbwtdio none "
            "-os_mon start_memsup false -os_mon start_cpu_sup false",
        )
        return environment

    def last_words(self):
        with open(self.log, errors="replace") as log:
            return log.read()[-4000:]

    def kill(self):
        kill_tree(self.process)
        self.process = None


def is_long(node_name):
    return "." in node_name


def programs(home, release):
    """Where the commands of Erlang are that the nodes of a release use."""
    return os.path.join(home, "programs", release.version)


def kill_tree(process):
    if process is None:
        return
    try:
        os.killpg(process.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass
    process.wait()


class Cluster:
    """The nodes, one or several, and the port mapper they find each other by."""

    def __init__(self, arguments, data):
        releases = [rabbitmq_release.Release(version) for version in arguments.release.split(",")]
        for release in releases:
            release.write_launchers(programs(data, release))
        self.programs = programs(data, releases[0])
        self.newest = releases[-1]
        releases += releases[-1:] * arguments.nodes
        plugins = arguments.plugins.split(",") if arguments.plugins else []
        ports = free_ports(2 * arguments.nodes)
        if arguments.amqp_port:
            ports[: arguments.nodes] = range(arguments.amqp_port, arguments.amqp_port + arguments.nodes)
        if arguments.http_port:
            ports[arguments.nodes :] = range(arguments.http_port, arguments.http_port + arguments.nodes)
        self.home = data
        if arguments.nodes == 1:
            self.nodes = [Node(releases[0], plugins, "warrentest@localhost", data, ports[0], ports[1])]
        else:
            name = f"rabbit@{LONG_HOST}" if arguments.long_names else "rabbit{}@localhost"
            self.nodes = [
                Node(releases[n], plugins, name.format(n + 1), os.path.join(data, f"node{n + 1}"), ports[n],
                     ports[arguments.nodes + n])
                for n in range(arguments.nodes)]
        for node in self.nodes:
            node.config = arguments.config
        self.addresses = {node: f"127.0.1.{number}" for number, node in enumerate(self.nodes, 1) if is_long(node.name)}
        # Erlang's own table of hosts, so that the long names need no entry in /etc/hosts.
        with open(os.path.join(data, "inetrc"), "w") as file:
            for node, address in self.addresses.items():
                file.write(f'{{host, {{{address.replace(".", ",")}}}, ["{node.name.partition("@")[2]}"]}}.\n')
            file.write("{lookup, [file, native]}.\n" if self.addresses else "")
        self.mappers = []
        self.epmd_port = free_ports(1)[0]
        self.epmd = None

    def start(self, holder):
        self.start_port_mapper()
        # The first begins alone; the others, at the same time, find it and join. RabbitMQ 4 waits for every peer it is
        # told of, so each is told of the first and itself.
        self.begin(self.nodes[0])
        self.nodes[0].wait(holder)
        for node in self.nodes[1:]:
            self.begin(node)
        for node in self.nodes[1:]:
            node.wait(holder)

    def start_port_mapper(self):
        if self.addresses:
            ports = {(address, node.name.partition("@")[0]): node.dist_port for node, address in self.addresses.items()}
            self.mappers = port_mapper.serve(self.epmd_port, ports)
            return
        with open(os.path.join(self.home, "console.log"), "ab") as log:
            self.epmd = subprocess.Popen(
                [f"{self.programs}/epmd", "-port", str(self.epmd_port), "-address", "127.0.0.1"], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, start_new_session=True, env={**os.environ, "HOME": self.home})

    def begin(self, node):
        peers = [self.nodes[0].name, node.name] if len(self.nodes) > 1 else []
        node.start(self.home, self.epmd_port, list(dict.fromkeys(peers)))

    def serve(self, holder):
        """Does what the holder asks until it is gone. A node that starts may wait for others, so none is waited for."""
        starting = {}
        while True:
            # A cluster is there to lose nodes; a server alone that ends by itself has failed.
            if len(self.nodes) == 1 and self.nodes[0].process and self.nodes[0].process.poll() is not None:
                sys.exit("RabbitMQ ended by itself:\n" + self.nodes[0].last_words())
            for verb, number in holder.commands:
                node = self.nodes[int(number) - 1]
                if verb == "kill":
                    node.kill()
                    starting.pop(number, None)
                    print(f"killed {number}", flush=True)
                elif verb in ("start", "upgrade"):
                    node.kill()
                    node.release = self.newest if verb == "upgrade" else node.release
                    self.begin(node)
                    starting[number] = node
                elif verb == "empty":
                    node.kill()
                    shutil.rmtree(node.inside("mnesia"))
                    node.start(self.home, self.epmd_port, [])
                    starting[number] = node
                else:
                    self.call(node, CALLS[verb])
                    print(f"done {number}", flush=True)
            holder.commands.clear()
            for number, node in list(starting.items()):
                if node.is_ready():
                    del starting[number]
                    print(f"started {number} pid={node.pid}", flush=True)
            holder.pause()

    def call(self, node, expression):
        name = ["-name", "order@127.0.0.1"] if is_long(node.name) else ["-sname", "order@localhost"]
        environment = {"HOME": self.home, "ERL_EPMD_PORT": str(self.epmd_port), "ERL_INETRC": os.path.join(self.home, "inetrc")}
        subprocess.run(
            [f"{self.programs}/erl", "-noshell", "-hidden", *name, "-eval",
             f"N = '{node.name}', First = '{self.nodes[0].name}', ok = {expression}, halt()."],
            env={**os.environ, **environment}, cwd=self.home, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=True)

    def ready(self):
        def each(port):
            return ",".join(f"127.0.0.1:{port(node)}" for node in self.nodes)

        words = [f"amqp={each(lambda node: node.amqp_port)}", f"http={each(lambda node: node.http_port)}"]
        if "rabbitmq_prometheus" in self.nodes[0].plugins:
            words.append(f"prometheus={each(lambda node: node.prometheus_port)}")
        return f"ready {' '.join(words)} pids={','.join(str(node.pid) for node in self.nodes)}"

    def kill(self):
        for node in self.nodes:
            node.kill()
        kill_tree(self.epmd)
        for mapper in self.mappers:
            mapper.shutdown()
            mapper.server_close()


def started(arguments, data, holder):
    is_first_start = not os.listdir(data)
    for attempt in range(ATTEMPTS):
        cluster = Cluster(arguments, data)
        try:
            cluster.start(holder)
            return cluster
        except StartFailed:
            cluster.kill()
            if attempt == ATTEMPTS - 1:
                raise
            # Half a cluster has written down ports and nodes that are gone. And RabbitMQ 3.10 leaves all feature flags
            # off if its first start was cut short (docs/findings/cut-first-start-leaves-flags-off.sh).
            if is_first_start:
                shutil.rmtree(data)
                os.makedirs(data)
        except BaseException:
            cluster.kill()
            raise


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--release", default="3.10")
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--plugins", default="", help="beside rabbitmq_management")
    parser.add_argument("--config", action="append", default=[], help="a further line of rabbitmq.conf, or {key, value}")
    parser.add_argument("--amqp-port", type=int, default=0)
    parser.add_argument("--http-port", type=int, default=0)
    parser.add_argument("--data")
    parser.add_argument("--long-names", action="store_true")
    arguments = parser.parse_args()

    def stop(signal_number, frame):
        raise Stopped

    signal.signal(signal.SIGTERM, stop)
    signal.signal(signal.SIGINT, stop)
    data = arguments.data or tempfile.mkdtemp(prefix="warren-rabbitmq-")
    os.makedirs(data, exist_ok=True)
    cluster = None
    holder = Holder()
    try:
        with turn_to_start(holder):
            cluster = started(arguments, data, holder)
        print(cluster.ready(), flush=True)
        cluster.serve(holder)
    except (StartFailed, rabbitmq_release.Missing) as failure:
        sys.exit(str(failure))
    except Stopped:
        pass
    finally:
        if cluster:
            cluster.kill()
        if not arguments.data:
            shutil.rmtree(data, ignore_errors=True)


main()
