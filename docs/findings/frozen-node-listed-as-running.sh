#!/usr/bin/env bash
# RabbitMQ 3.13 waits five seconds for a frozen node, and then lists it as running.
#
# Guess: a node that does not answer in time is listed with `running: false`, as it is on 4.3.
# Seen with RabbitMQ 3.13.7 and 4.3.6: only the delay of the answer shows that something is wrong, and not with which node.
#
#     3.13: running True after 5 s
#     4.3: running False after 10 s
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
for release in 3.13 4.3; do python3 "$scripts/rabbitmq_release.py" install $release >/dev/null; done

python3 - "$scripts/rabbitmq.py" <<'PYTHON'
import json
import os
import signal
import subprocess
import sys
import time
import urllib.request

for release, expected in ("3.13", True), ("4.3", False):
    command = [sys.executable, sys.argv[1], "--release", release, "--nodes", "3"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as cluster:
        ready = dict(word.split("=") for word in cluster.stdout.readline().split()[1:])
        os.kill(int(ready["pids"].split(",")[2]), signal.SIGSTOP)
        url, start = f"http://{ready['http'].split(',')[0]}/api/nodes?disable_stats=true", time.monotonic()
        nodes = json.load(urllib.request.urlopen(urllib.request.Request(url, headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})))
        running = next(node["running"] for node in nodes if node["name"].startswith("rabbit3"))
        print(f"{release}: running {running} after {time.monotonic() - start:.0f} s")
    if running != expected:
        sys.exit(f"CHANGED: expected {expected}")
PYTHON
