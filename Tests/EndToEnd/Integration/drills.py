"""Runs `warren drill run` on a throw-away RabbitMQ cluster whose nodes it may kill.

    drills.py WARREN RELEASE [ARGUMENTS OF warren drill run …]

RELEASE is 3.10, 4.0 or 4.3. The exit code is Warren's.
"""

import os
import signal
import subprocess
import sys

from brokers import RabbitMQ, tethered


def main(warren, release, *arguments):
    with RabbitMQ(release, "--nodes", "3") as cluster:
        command = [warren, "drill", "run", *arguments]
        for node, port in enumerate(cluster.start().ports["amqp"]):
            command += ["--uri", f"amqp://127.0.0.1:{port}", "--management", cluster.url(node)]
        orders = f"/proc/{os.getpid()}/fd/{cluster.process.stdin.fileno()}"
        for option, verb in ("--crash-command", "kill"), ("--restart-command", "start"):
            # Warren appends the node's name, which `:` ignores.
            command += [option, f"echo {verb} $WARREN_NODE_NUMBER >{orders}; :"]
        drills = subprocess.Popen(tethered(command))
        # After ctrl-c Warren still needs the cluster, to clean up.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        return drills.wait()


sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 2 else __doc__)
