"""The exit codes and the formats of `warren check`. test_situations.py and DiagnosisTests check what it finds."""
import json
import os

import pytest

from brokers import free_port, run


@pytest.fixture
def check(binary, tmp_path):
    def start(address, *options, user="guest", password="guest"):
        variables = {"XDG_CONFIG_HOME": str(tmp_path), "XDG_STATE_HOME": str(tmp_path), "WARREN_USER": user, "WARREN_PASSWORD": password}
        return run(binary, "check", address, "--for", "1", *options, env={**os.environ, **variables})
    return start


def test_the_exit_code_tells_health_from_problems_and_from_a_broker_that_was_not_checked(check, new_warren):
    broker = new_warren("--ephemeral").start()
    healthy = check(broker.url())
    assert healthy.returncode == 0 and ": no problems; observed for" in healthy.stdout, healthy
    assert check(broker.url(), password="wrong").returncode == 77
    assert check(f"http://127.0.0.1:{free_port()}").returncode == 69
    unknown = check(broker.url(), "--vhost", "gone")
    assert unknown.returncode == 2 and "there is no vhost 'gone'" in unknown.stderr

    broker.api("PUT", "vhosts/other")
    broker.api("PUT", "vhost-limits/%2F/max-queues", {"value": 1})
    broker.api("PUT", "queues/%2F/only", {"durable": True})
    full = check(broker.url(), "--format", "json")
    [problem] = json.loads(full.stdout)["problems"]
    assert full.returncode == 1 and (problem["severity"], problem["kind"]) == ("warning", "limit-reached")
    assert problem["objects"] == [{"type": "vhost", "vhost": "", "name": "/"}] and problem["evidence"] and problem["since"]
    milder = check(broker.url(), "--fail-on", "critical")
    assert milder.returncode == 0 and "warning   vhost /: has reached its limit of 1 queue" in milder.stdout
    assert check(broker.url(), "--vhost", "other").returncode == 0


def test_a_vhost_that_the_user_may_not_see_is_not_called_healthy(check, rabbitmq, request):
    rabbitmq.api("PUT", "users/check-only", {"password": "secret", "tags": "monitoring"})
    request.addfinalizer(lambda: rabbitmq.api("DELETE", "users/check-only"))
    closed = check(rabbitmq.url(), "--vhost", "/", user="check-only", password="secret")
    assert closed.returncode == 77 and "not checked: vhost /" in closed.stdout, closed


@pytest.mark.long
@pytest.mark.parametrize("release", ["4.3"], indirect=True)
def test_a_user_with_only_the_tag_management_learns_of_an_alarm(check, new_rabbitmq, release):
    broker = new_rabbitmq(release, "--nodes", "2").start()
    broker.api("PUT", "users/app", {"password": "secret", "tags": "management"})
    broker.api("PUT", "permissions/%2F/app", {"configure": ".*", "write": ".*", "read": ".*"})
    assert check(broker.url(), user="app", password="secret").returncode == 77
    broker.order("alarm 2")
    alarmed = check(broker.url(), user="app", password="secret")
    assert alarmed.returncode == 1 and "node rabbit2@localhost: memory alarm" in alarmed.stdout, alarmed
