#!/usr/bin/env bash
# A backup of RabbitMQ 4.3's definitions has the bindings of an internal exchange, but not the exchange.
#
# Guess: a durable exchange that a user has declared is in the export, also with `internal: true`, as in RabbitMQ 3.10.
# Seen with RabbitMQ 4.3.6: the export leaves it out. The broker then refuses its own backup at the first binding of
# that exchange, half restored. Alternate and dead-letter exchanges are often internal.
#
#     before: routed
#     exported: exchanges ['front'], bindings ['front -> inner', 'inner -> orders']
#     import: 400 {resources_missing,[{not_found,{resource,<<"shop">>,exchange,<<"inner">>}}]}
#     after: exchanges ['front'], not routed
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker

python3 - "$http" <<'PYTHON'
import json
import sys
import urllib.error
import urllib.request

seen = []


def call(method, path, body=None):
    request = urllib.request.Request(
        f"http://127.0.0.1:{sys.argv[1]}/api/{path}", json.dumps(body).encode() if body is not None else None,
        {"authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "content-type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=30) as reply:
        text = reply.read()
        return json.loads(text) if text else reply.status


def say(line):
    print(line)
    seen.append(line)


def route():
    message = {"routing_key": "", "properties": {}, "payload": "order", "payload_encoding": "string"}
    return "routed" if call("POST", "exchanges/shop/front/publish", message)["routed"] else "not routed"


def own(exchanges):
    return sorted(each["name"] for each in exchanges if each["name"] and not each["name"].startswith("amq."))


call("PUT", "vhosts/shop", {})
call("PUT", "exchanges/shop/front", {"type": "fanout", "durable": True})
call("PUT", "exchanges/shop/inner", {"type": "fanout", "durable": True, "internal": True})
call("PUT", "queues/shop/orders", {"durable": True})
call("POST", "bindings/shop/e/front/e/inner", {})
call("POST", "bindings/shop/e/inner/q/orders", {})
say(f"before: {route()}")

backup = call("GET", "definitions")
bindings = sorted(f"{each['source']} -> {each['destination']}" for each in backup["bindings"])
say(f"exported: exchanges {own(backup['exchanges'])}, bindings {bindings}")
call("DELETE", "vhosts/shop")
try:
    say(f"import: {call('POST', 'definitions', backup)}")
except urllib.error.HTTPError as refusal:
    say(f"import: {refusal.code} {json.load(refusal)['reason']}")
say(f"after: exchanges {own(call('GET', 'exchanges/shop'))}, {route()}")

if seen != [
    "before: routed", "exported: exchanges ['front'], bindings ['front -> inner', 'inner -> orders']",
    'import: 400 {resources_missing,[{not_found,{resource,<<"shop">>,exchange,<<"inner">>}}]}',
    "after: exchanges ['front'], not routed",
]:
    sys.exit("CHANGED: the backup should lack the internal exchange")
PYTHON
