"""Partitions between the nodes of a cluster on loopback. They need root, `nft` and `ss`."""
import contextlib
import os
import re
import subprocess

from brokers import output

TABLE = f"warren_incidents_{os.getpid()}"


@contextlib.contextmanager
def dropping(rules):
    """Gives a function that applies rules of nft, and takes them back at the end."""
    table = f"table inet {TABLE} {{\nchain input {{\ntype filter hook input priority 0;\n" + "\n".join(rules) + "\n}\n}\n"
    try:
        yield lambda: subprocess.run(["nft", "-f", "-"], input=table, text=True, check=True)
    finally:
        output("nft", "delete", "table", "inet", TABLE)


def cutting(cluster, nodes, peers):
    """The rules that drop the packets between some nodes and their peers, and every new connection between nodes."""
    pids, http_and_amqp = cluster.pids, sum(cluster.ports.values(), [])
    sockets = re.findall(r"(\S+) +\d+ +\d+ +\S+:(\d+) +\S+:(\S+) +users:.*?pid=(\d+)", output("ss", "-tanp"))
    ports = {pid: {port for _, port, _, owner in sockets if int(owner) == pid} for pid in pids}
    others = set().union(*(ports[pids[peer]] for peer in peers if peer not in nodes))
    rules = [f"tcp sport {a} tcp dport {b} drop" for _, port, peer, owner in sockets
             if int(owner) in [pids[node] for node in nodes] and peer in others for a, b in ((port, peer), (peer, port))]
    return rules + [f"tcp dport {port} tcp flags & (syn | ack) == syn drop" for state, port, _, owner in sockets
                    if state == "LISTEN" and int(owner) in pids and int(port) not in http_and_amqp]
