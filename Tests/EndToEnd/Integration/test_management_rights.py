"""A user with only the management tag reads no more at `warren serve` than at RabbitMQ 4.3."""
import re

import pytest

from brokers import HERE

ROUTES = HERE.parents[2] / "Sources/Broker/ManagementServer/Routes.swift"


def answers(place, paths):
    """The status for each path, and whether the answer names something that belongs to another user."""
    broker, user, other = place.broker, place.vhost, f"{place.vhost}-other"
    place.declare("q", "quorum")
    place.policy("q", "^q$", {"max-length": 5})
    place.api("PUT", "operator-policies", "/q", {"pattern": "^q$", "definition": {"max-length": 5}})
    for name in (user, other):
        broker.api("PUT", f"users/{name}", {"password": "pw", "tags": "management"})
    broker.api("PUT", f"permissions/{place.vhost}/{user}", dict.fromkeys(["configure", "write", "read"], ".*"))
    broker.api("PUT", f"vhosts/{other}", {})
    broker.api("PUT", f"queues/{other}/q", {"durable": True})
    broker.api("PUT", f"policies/{other}/q", {"pattern": "q", "definition": {"max-length": 5}})
    broker.api("PUT", f"vhost-limits/{other}/max-queues", {"value": 5})
    broker.api("PUT", f"user-limits/{other}/max-connections", {"value": 5})
    found = {}
    for path in paths:
        for vhost in (place.vhost, other):
            filled = re.sub(r":\w+", "q", path.replace(":vhost", vhost).replace(":user", other))
            status, body = broker.http("GET", filled, login=f"{user}:pw")
            found[path, vhost == other] = status, status == 200 and other.encode() in body
    for path in (f"users/{user}", f"users/{other}", f"vhosts/{other}"):
        broker.api("DELETE", path)
    return found


@pytest.mark.parametrize("release", ["4.3"], indirect=True)
def test_a_management_user_is_refused_what_rabbitmq_refuses(rabbitmq, new_warren, new_place):
    paths = re.findall(r'\.get, "/api/([^"]+)"', ROUTES.read_text())
    assert len(paths) > 50
    theirs, ours = answers(new_place(rabbitmq), paths), answers(new_place(new_warren("--ephemeral").start()), paths)
    assert [key for key, (status, _) in ours.items() if status == 200 and theirs[key][0] in (401, 403)] == []
    assert [key for key, (_, names_other) in ours.items() if names_other and not theirs[key][1]] == []
