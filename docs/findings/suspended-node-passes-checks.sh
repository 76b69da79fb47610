#!/usr/bin/env bash
# A node of RabbitMQ 4.3 whose listeners are suspended refuses every new client, but passes ready-to-serve-clients.
#
# Guess: after `rabbitmqctl suspend_listeners` the management port still answers, and the health checks fail.
# Seen with RabbitMQ 4.3.6. The management port is suspended too. On a connection that was already open, the checks pass,
# and the overview still lists the listeners:
#
#     AMQP port: refused; management port: refused; ready-to-serve-clients: 200; protocol-listener/amqp: 200
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker

# The script gives its order to rabbitmq.py, and reads the answer, through the descriptors of this shell.
python3 - "$amqp" "$http" "/proc/$$/fd/${BROKER[1]}" "/proc/$$/fd/${BROKER[0]}" <<'PYTHON'
import http.client
import os
import select
import socket
import sys

amqp_port, http_port = map(int, sys.argv[1:3])
orders, answers = os.open(sys.argv[3], os.O_WRONLY), os.open(sys.argv[4], os.O_RDONLY)
connection = http.client.HTTPConnection("127.0.0.1", http_port)


def status(check):
    connection.request("GET", f"/api/health/checks/{check}", headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
    reply = connection.getresponse()
    reply.read()
    return reply.status


def state(port):
    with socket.socket() as attempt:
        return "refused" if attempt.connect_ex(("127.0.0.1", port)) else "open"


status("is-in-service")
os.write(orders, b"suspend 1\n")
# RabbitMQ closes a connection that is idle for 5 s.
while not select.select([answers], [], [], 1)[0]:
    status("is-in-service")
seen = state(amqp_port), state(http_port), status("ready-to-serve-clients"), status("protocol-listener/amqp")
print("AMQP port: {}; management port: {}; ready-to-serve-clients: {}; protocol-listener/amqp: {}".format(*seen))
if seen != ("refused", "refused", 200, 200):
    sys.exit("CHANGED: both ports should refuse connections, and both checks should pass")
PYTHON
