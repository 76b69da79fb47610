"""`warren watch` and the history, on Warren's broker. test_memory.py has what takes minutes and a RabbitMQ."""
import contextlib
import fcntl
import json
import os
import random
import signal
import subprocess
import time

import pytest

from brokers import Warren, eventually, free_port, http, output, run, tethered
from terminal import Console
from watcher import Watcher, from_guide, history_files, history_text


@pytest.fixture
def broker(new_warren):
    broker = new_warren("--ephemeral").start()
    assert broker.api("PUT", "queues/%2F/orders", {"durable": True})[0] < 300
    return broker


def reach_limit(broker):
    assert broker.api("PUT", "vhost-limits/%2F/max-queues", {"value": 1})[0] < 300


def warren(binary, folder, *words):
    return run(binary, *words, env={**os.environ, "XDG_CONFIG_HOME": str(folder), "XDG_STATE_HOME": str(folder)})


def test_a_problem_at_the_start_is_sent_once_and_exported_and_a_scrape_asks_the_broker_nothing(binary, broker, tmp_path):
    reach_limit(broker)
    with Watcher(binary, tmp_path, broker.url()) as watcher:
        assert watcher.url.startswith("http://127.0.0.1:")
        [notice] = eventually(watcher.notices, "a notice")
        assert notice.startswith(f"problem {broker.url()}: ") and "limit of 1 queue" in notice
        broker.process.send_signal(signal.SIGSTOP)
        assert 'kind="limit-reached",severity="warning"' in watcher.metrics()
        broker.process.send_signal(signal.SIGCONT)
        assert http("POST", watcher.url, b"")[0] in (404, 405) and http("GET", watcher.url.replace("metrics", "api/overview"))[0] == 404
        watcher.stop()
        assert watcher.notices() == [notice]


def test_a_restart_and_a_changed_password_are_unknown_and_are_outlasted(binary, tmp_path):
    password = tmp_path / "password"
    password.write_text("first-secret")
    with Warren(binary, "--segment-size", "1024") as broker:
        broker.command[broker.command.index("--http-port") + 1] = free_port()
        broker.start().api("PUT", "users/ops", {"password": "first-secret", "tags": "administrator"})
        broker.api("PUT", "permissions/%2F/ops", dict.fromkeys(["configure", "write", "read"], ".*"))
        with Watcher(binary, tmp_path, broker.url(), "--user", "ops", "--password-file", password) as watcher:
            watcher.reaches("healthy")
            broker.stop()
            eventually(lambda: "warren_check_success{" in (text := watcher.metrics()) and 'verdict="healthy"} 0' in text, "no health")
            broker.start()
            watcher.reaches("healthy")
            broker.api("PUT", "users/ops", {"password": "second-secret", "tags": "administrator"})
            eventually(lambda: watcher.verdict() != "healthy", "the refused login")
            password.write_text("second-secret")
            watcher.reaches("healthy")
            watcher.stop()
    assert "secret" not in history_text(tmp_path)
    assert {file.stat().st_mode & 0o777 for file in history_files(tmp_path)} == {0o600}


def test_a_watcher_notifies_although_nobody_reads_its_output(binary, broker, tmp_path):
    reach_limit(broker)
    (tmp_path / "warren").mkdir()
    (tmp_path / "warren/config.yaml").write_text(json.dumps({"notify": {"command": ["touch", str(tmp_path / "notified")]}}))
    reader, writer = os.pipe()
    os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
    command = tethered([binary, "watch", broker.url(), "--listen", 0], {"XDG_CONFIG_HOME": tmp_path, "XDG_STATE_HOME": tmp_path})
    with subprocess.Popen(command, stdout=writer, stderr=writer) as watcher:
        try:
            eventually((tmp_path / "notified").exists, "the notification")
        finally:
            watcher.kill()
            os.close(reader)
            os.close(writer)


def test_a_signal_just_after_the_first_line_ends_a_watcher(binary, broker, tmp_path):
    for _ in range(15):
        command = tethered([binary, "watch", broker.url()], {"XDG_CONFIG_HOME": tmp_path, "XDG_STATE_HOME": tmp_path})
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            process.stdout.readline()
            process.terminate()
            try:
                assert process.wait(60) in (0, -signal.SIGTERM)
            finally:
                process.kill()


def test_a_full_disk_costs_only_the_history(binary, broker, tmp_path):
    if run("unshare", "-rm", "true").returncode != 0:
        pytest.skip("this user cannot create a mount namespace")
    reach_limit(broker)
    (disk := tmp_path / "disk").mkdir()
    mounting = ["unshare", "-rm", "sh", "-c", f'mount -t tmpfs -o size=4k tmpfs "{disk}" && echo full >"{disk}/filler" && exec "$@"', "sh"]
    with Watcher(binary, tmp_path, broker.url(), "--record", disk / "night.gz", environment={"XDG_STATE_HOME": disk}, prefix=mounting) as watcher:
        watcher.says("the history in .* cannot be written")
        watcher.says("night.gz")
        eventually(watcher.notices, "a notice")
        watcher.stop()


def test_a_later_console_shows_the_gap_and_what_differs_and_goes_back_to_an_event(binary, broker, tmp_path):
    broker.api("PUT", "policies/%2F/cap", {"pattern": "^x", "definition": {"max-length": 5}})
    broker.api("PUT", "queues/%2F/invoices", {"durable": True})
    broker.api("PUT", "queues/%2F/mail", {"durable": True})
    broker.api("PUT", "vhost-limits/%2F/max-queues", {"value": 3})
    with Watcher(binary, tmp_path, broker.url()) as watcher:
        watcher.says("limit of 3 queues")
        watcher.stop()
    for path in "vhost-limits/%2F/max-queues", "policies/%2F/cap", "queues/%2F/invoices":
        assert broker.api("DELETE", path)[0] < 300
    # A shorter time is no gap.
    time.sleep(21)
    with Console(tmp_path, "env", "LINES=40", "COLUMNS=120", binary, broker.url()) as console:
        console.expect("Overview")
        console.press(":events\r")
        console.expect("Not watched for", "Queue deleted", "A limit has been reached")
        console.press("t")
        console.expect("not watched for", "queue deleted", "policy deleted", "while not watched", "limit of 3 queues")
        console.press("/limit of 3\r", "G", "\r")
        console.expect("paused")
        console.press("2")
        console.expect("invoices")
    report = warren(binary, tmp_path, "replay", broker.url(), "--timeline")
    assert report.returncode == 0 and "limit of 3 queues" in report.stdout and "not watched for" in report.stdout, report


def test_a_check_keeps_the_start_of_a_warning_and_needs_no_history(binary, broker, tmp_path):
    def check(*options, folder=tmp_path):
        done = warren(binary, folder, "check", broker.url(), "--for", "1", "--format", "json", *options)
        assert done.returncode == 1, done
        return json.loads(done.stdout)["problems"][0]["since"]

    reach_limit(broker)
    check("--no-history")
    assert not history_files(tmp_path)
    since = check()
    assert check() == since < check("--no-history")
    for file in history_files(tmp_path):
        file.write_bytes(os.urandom(200))
    assert check() > since
    assert check(folder="/dev/null/state")


def test_kills_and_two_writers_leave_a_history_that_can_be_read(binary, broker, tmp_path, seed, pytestconfig):
    rounds, dice = pytestconfig.option.rounds or 3, random.Random(seed)
    for number in range(rounds):
        with contextlib.ExitStack() as stack:
            watchers = [stack.enter_context(Watcher(binary, tmp_path, broker.url())) for _ in range(2)]
            for watcher in watchers:
                watcher.says("started watching")
            eventually(lambda: history_text(tmp_path).count("started watching") >= 2 * (number + 1), "the events of both")
            for watcher in watchers:
                broker.api("PUT", f"queues/%2F/q{dice.random()}", {"durable": True})
                time.sleep(dice.uniform(0, 2))
                watcher.process.kill()
        report = warren(binary, tmp_path, "replay", broker.url(), "--timeline")
        assert report.returncode == 0 and report.stdout.count("started watching") >= number + 1, report
        # The history dates a run to the second, and merges the events of runs that overlap.
        time.sleep(1)
    done = warren(binary, tmp_path, "check", broker.url(), "--for", "1")
    assert (done.returncode, done.stderr) == (0, ""), done


def test_the_embedded_broker_keeps_no_history(binary, tmp_path):
    with Console(tmp_path, binary, "--amqp-port", "0") as console:
        console.expect("Overview", "live")
        console.press("q", "y")
        assert console.status() == 0
    assert not (tmp_path / "warren/history").exists()


@pytest.mark.long
def test_promtool_accepts_the_guide_and_the_metrics(binary, broker, promtool, tmp_path):
    (tmp_path / "prometheus.yml").write_text(from_guide("scrape_configs"))
    (tmp_path / "warren.rules.yml").write_text(from_guide("alert:"))
    assert "3 rules found" in output(promtool, "check", "config", tmp_path / "prometheus.yml")
    reach_limit(broker)
    with Watcher(binary, tmp_path, broker.url()) as watcher:
        watcher.reaches("problems")
        checked = subprocess.run([promtool, "check", "metrics"], input=watcher.metrics(), capture_output=True, text=True)
        assert checked.returncode == 0, checked
