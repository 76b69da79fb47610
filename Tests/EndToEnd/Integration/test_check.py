"""The exit codes and the formats of `warren check`. test_situations.py and DiagnosisTests check what it finds."""
import itertools
import json
import math
import os
import re

import pytest

from brokers import free_port, run
from link import Link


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
    assert unknown.returncode == 2 and "vhost 'gone' does not exist" in unknown.stderr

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
    # Other tests share the broker, and a problem that they cause on its node must not decide the exit code.
    closed = check(rabbitmq.url(), "--vhost", "/", "--fail-on", "never", user="check-only", password="secret")
    assert closed.returncode == 77 and "not checked: vhost /" in closed.stdout, closed


def test_the_json_of_a_dead_broker_has_the_same_fields_as_any_other(check, new_warren):
    healthy = json.loads(check(new_warren("--ephemeral").start().url(), "--format", "json").stdout)
    done = check(f"http://127.0.0.1:{free_port()}", "--format", "json")
    dead = json.loads(done.stdout)
    assert done.returncode == 69 and dead.keys() == healthy.keys()
    assert healthy["error"] is None and "cannot be reached" in dead["error"] and dead["not_checked"]


def test_a_check_that_runs_out_of_time_prints_what_it_has_and_never_exits_with_0(check, new_warren):
    broker = new_warren("--ephemeral").start()
    with Link(broker.ports["http"][0], route=lambda path: None if "/channels" in path else path) as link:
        silent = check(link.url, "--timeout", "4")
        assert silent.returncode == 69 and "is slow" in silent.stderr and "incomplete" in silent.stdout, silent
        broker.api("PUT", "vhost-limits/%2F/max-queues", {"value": 1})
        broker.api("PUT", "queues/%2F/only", {"durable": True})
        full = check(link.url, "--timeout", "4")
        assert full.returncode == 1 and "is slow" in full.stderr and "has reached its limit" in full.stdout, full


def test_a_broker_that_stops_answering_during_a_check_is_not_called_healthy(check, new_warren):
    def route(path):
        is_repeated = link.requests.count(f"GET {path}") > 1
        return None if "/queues" in path and is_repeated else path

    with Link(new_warren("--ephemeral").start().ports["http"][0], route=route) as link:
        done = check(link.url, "--for", "13", "--timeout", "1")
    assert done.returncode == 69 and "no problems" not in done.stdout, done


def test_a_check_waits_for_a_distant_broker(check, new_warren):
    with Link(new_warren("--ephemeral").start().ports["http"][0], delay=0.3) as link:
        done = check(link.url, "--for", "0")
    assert done.returncode == 0 and ": no problems" in done.stdout, done
    assert 2 < link.most_at_once <= 10


@pytest.mark.parametrize("failing", ["queues", "overview|nodes|queues|channels"])
def test_a_check_goes_on_without_statistics_that_fail(check, rabbitmq, failing):
    def route(path):
        return 500 if re.match(f"/api/({failing})", path) and "disable_stats=true" not in path else path

    with Link(rabbitmq.ports["http"][0], route=route) as link:
        done = check(link.url, "--for", "7", "--format", "json")
    report = json.loads(done.stdout)
    unchecked = {gap["what"] for gap in report["not_checked"]}
    assert done.returncode != 0 and report["verdict"] != "healthy" and "statistics" in report["error"], done
    assert "consumers and losses" in unchecked and not unchecked & {"queues", "nodes", "alarms"}, done


@pytest.mark.long
@pytest.mark.parametrize("bare_lists, exit_code", [(1, 0), (math.inf, 69)])
def test_a_check_waits_for_alarms_that_a_node_has_not_reported_and_does_not_call_the_broker_unreachable(check, new_rabbitmq, bare_lists, exit_code):
    """On an overloaded machine, RabbitMQ 4.3.6 sometimes lists a running node without any figures."""
    count = itertools.count()

    def route(path):
        return "/api/nodes?disable_stats=true" if re.match(r"/api/nodes(\?|$)", path) and next(count) < bare_lists else path

    with Link(new_rabbitmq("4.3").start().ports["http"][0], route=route) as link:
        done = check(link.url)
    assert done.returncode == exit_code and "cannot be reached" not in done.stderr, done
    assert ("could not check alarms" in done.stderr) == (exit_code == 69), done


def test_a_proxy_that_decodes_slashes_is_named_and_gets_no_request_for_the_wrong_object(binary, rabbitmq):
    with Link(rabbitmq.ports["http"][0], route=lambda path: re.sub("/+", "/", path.replace("%2F", "/"))) as link:
        done = run(binary, "audit", link.url, "--vhost", "/")
    assert done.returncode != 0 and "a proxy decodes %2F" in done.stderr, done
    assert not [request for request in link.requests if "/%2F" in request]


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


def test_the_gate_says_yes_only_if_no_queue_would_stop_or_that_is_accepted(check, new_warren):
    broker = new_warren("--ephemeral", "--nodes", "3", "--faults").start()
    first, second = broker.node_name(0), broker.node_name(1)
    broker.api("PUT", "vhosts/other")
    broker.api("PUT", "permissions/other/guest", {"configure": ".*", "write": ".*", "read": ".*"})
    broker.api("PUT", "queues/other/orders", {"durable": True, "arguments": {"x-queue-type": "quorum"}})
    broker.api("PUT", "queues/other/mail", {"durable": True})
    assert check(broker.url(), "--safe-to-stop", second, "--wait", "60").stdout == f"{second} safe to stop: yes\n"
    refused = check(broker.url(), "--safe-to-stop", first, "--vhost", "/")
    assert refused.returncode == 1 and "mail would be unavailable until it is back (--accept unavailable-queues)" in refused.stdout
    assert check(broker.url(), "--safe-to-stop", first, "--accept", "unavailable-queues", "--wait", "60").returncode == 0
    unknown = check(broker.url(), "--safe-to-stop", "rabbit@elsewhere")
    assert unknown.returncode == 2 and first in unknown.stderr

    broker.hurt(2, "crash")
    critical = check(broker.url(), "--safe-to-stop", second, "--accept", "unavailable-queues", "--format", "json")
    assert critical.returncode == 1 and json.loads(critical.stdout)["answer"] == "no"
    assert check(broker.url(), "--caught-up", broker.node_name(2)).returncode == 1
    broker.bring_back(2, "crash")
    assert check(broker.url(), "--caught-up", broker.node_name(2), "--wait", "60").returncode == 0
