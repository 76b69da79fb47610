#!/usr/bin/env bash
# With its statistics off, RabbitMQ's overview no longer says where its Prometheus port is, which is then the only source of figures.
#
# Guess: the listeners are configuration and no statistics, so an administrator still gets them in /api/overview.
# Seen with RabbitMQ 3.13.7 and 4.3.6, with management_agent.disable_metrics_collector. The field is missing, and
# /api/nodes has no ports either. Only a failing health check still names the protocols:
#
#     listeners in the overview: None; protocols: amqp, clustering, http, http/prometheus
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker --plugins rabbitmq_prometheus --config "management_agent.disable_metrics_collector = true"

python3 - "$http" <<'PYTHON'
import json
import sys
import urllib.error
import urllib.request


def get(path):
    request = urllib.request.Request(f"http://127.0.0.1:{sys.argv[1]}/api/{path}", headers={"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
    try:
        return json.load(urllib.request.urlopen(request))
    except urllib.error.HTTPError as failed_check:
        return json.load(failed_check)


listeners = get("overview").get("listeners")
protocols = sorted(get("health/checks/protocol-listener/mqtt")["protocols"])
print(f"listeners in the overview: {listeners}; protocols: {', '.join(protocols)}")
if listeners is not None or "http/prometheus" not in protocols:
    sys.exit("CHANGED: the node should listen for Prometheus, and the overview should not say so")
PYTHON
