"""`warren check` on a node that runs out of memory, disk space or file descriptors, each from `situations/resources.py`.

The warning must come a minute before the alarm and name the cause, and the remedy must help. With WARREN_UPDATE_RECORDINGS=1,
what the check has read becomes a fixture of DiagnosisTests.
"""
import contextlib
import os
import subprocess
import sys
import time
import urllib.parse

import pytest

from brokers import HERE, eventually, free_port, output, tethered
from test_situations import UNUSED, observe, save

pytestmark = pytest.mark.long

MEMORY = ["--config", "vm_memory_high_watermark.absolute = 400MB"]
DISK_MB = 2000
# Whatever grows reaches its limit after about four minutes; on RabbitMQ 4.3.6, a slow reader took about 210 s.
EARLY = 140
NOTICE = 60


@pytest.fixture
def small_disk(tmp_path):
    """The options for a node that has 300 MB until its alarm, on a volume that nothing else writes to."""
    if os.geteuid() != 0:
        pytest.skip("mounting a volume requires root")
    volume = tmp_path / "volume"
    volume.mkdir()
    output("mount", "-t", "tmpfs", "-o", f"size={DISK_MB * 10**6}", "volume", volume)
    yield ["--data", volume / "data", "--config", f"disk_free_limit.absolute = {DISK_MB - 300}MB", "--plugins", "rabbitmq_prometheus"]
    output("umount", "--lazy", volume)


@contextlib.contextmanager
def situation(broker, name):
    command = [sys.executable, HERE / "situations/resources.py", broker.ports["amqp"][0], broker.ports["http"][0], name, "--seconds", 900]
    with subprocess.Popen(tethered(command), stdout=subprocess.PIPE, text=True) as process:
        try:
            assert "ready\n" in iter(process.stdout.readline, "")
            yield
        finally:
            process.kill()


def alarms(binary, broker, folder, seconds, record_as=None, kind=None):
    readings = folder / f"readings-{time.monotonic_ns()}"
    problems = observe(binary, broker, readings, seconds)
    if record_as:
        expected = [{"name": record_as, "kind": kind, "objects": [{"type": "*", "vhost": "*", "name": "*"}]}]
        save(record_as.replace("_", "-"), expected, readings, every=9 if seconds >= EARLY else 0, unused=UNUSED - {"memory", "recv_oct", "message_bytes"})
    found = [problem for problem in problems if problem["severity"] != "info"]
    print(*(f"{line['summary']}\n    {line['remedies']}" for each in found for line in [each, *each["effects"]]), sep="\n")
    return found


def has_alarm(broker):
    return broker.api("GET", "health/checks/alarms")[0] == 503


def close(client):
    def remedy(broker):
        [name] = [each["name"] for each in broker.api("GET", "connections")[1] if each["client_properties"].get("connection_name") == client]
        broker.api("DELETE", f"connections/{urllib.parse.quote(name)}")
    return remedy


def delete_stream(broker):
    broker.api("DELETE", "queues/plant/readings")


def restart(broker):
    broker.hurt(0, "crash")
    broker.bring_back(0, "crash")


@pytest.mark.parametrize("name, kind, cause, remedy", [
    ("transaction_fills_memory", "memory-low", "the open transaction of scan-import", close("scan-import")),
    ("slow_reader_fills_memory", "memory-low", "wall-display reads frames too slowly", close("wall-display")),
    ("log_fills_disk", "disk-low", "the write-ahead log", restart),
    ("stream_without_retention", "disk-low", "the stream readings", delete_stream),
])
def test_a_warning_comes_before_the_alarm_with_its_cause_and_a_remedy_that_helps(binary, new_rabbitmq, request, tmp_path, name, kind, cause, remedy):
    broker = new_rabbitmq("4.3", *(MEMORY if kind == "memory-low" else request.getfixturevalue("small_disk"))).start()
    with situation(broker, name):
        [early] = alarms(binary, broker, tmp_path, EARLY, record_as=name, kind=kind)
        assert early["kind"] == kind and cause in early["summary"] and "will reach it in" in early["summary"]
        warned_at = time.monotonic()
        eventually(lambda: time.sleep(2) or has_alarm(broker), "the alarm", seconds=400)
        print(f"the alarm came {time.monotonic() - warned_at:.0f} s after the check had ended")
        assert time.monotonic() - warned_at >= NOTICE

        [alarm] = alarms(binary, broker, tmp_path, 16)
        [effect] = [each for each in alarm["effects"] if each["kind"] == kind]
        assert alarm["kind"] == "alarm" and cause in effect["summary"]
        assert all("will not help" in each for each in alarm["remedies"] + effect["remedies"] if "purg" in each)
        remedy(broker)
        eventually(lambda: time.sleep(1) or not has_alarm(broker), "the end of the alarm", seconds=120)
        assert broker.api("GET", "queues/plant/orders")[0] == 200


@pytest.mark.parametrize("name", ["log_sawtooth", "stream_with_retention"])
def test_growth_that_ends_by_itself_is_no_warning(binary, new_rabbitmq, request, tmp_path, name):
    broker = new_rabbitmq("4.3", *(MEMORY if name == "log_sawtooth" else request.getfixturevalue("small_disk"))).start()
    with situation(broker, name):
        # DiagnosisTests replays the recording, and so checks every moment.
        assert alarms(binary, broker, tmp_path, 300, record_as=name) == []


def test_with_the_advised_size_of_the_log_the_disk_does_not_fill(binary, new_rabbitmq, small_disk, tmp_path):
    broker = new_rabbitmq("4.3", *small_disk, "--config", "quorum_queue.wal_max_size_bytes = 100000000").start()
    with situation(broker, "log_fills_disk"):
        assert alarms(binary, broker, tmp_path, 300) == []
        assert not has_alarm(broker)


def test_a_client_that_polls_is_named_unless_it_pauses(binary, new_rabbitmq, tmp_path):
    broker = new_rabbitmq("4.3").start()
    with situation(broker, "polling_without_pause"):
        time.sleep(10)
        [problem] = alarms(binary, broker, tmp_path, 16, record_as="polling_without_pause", kind="busy-polling")
    assert problem["kind"] == "busy-polling" and "report-worker" in problem["summary"]
    with situation(broker, "polling_with_pause"):
        time.sleep(10)
        assert alarms(binary, broker, tmp_path, 16) == []


def test_a_warning_comes_before_the_descriptors_run_out_and_fewer_connections_end_it(binary, new_rabbitmq, tmp_path):
    broker = new_rabbitmq("4.3")
    broker.command = ["prlimit", "--nofile=400:400", *broker.command]
    with situation(broker.start(), "descriptors_run_out"):
        [problem] = alarms(binary, broker, tmp_path, EARLY, record_as="descriptors_run_out", kind="descriptors-low")
        assert problem["kind"] == "descriptors-low" and "user plant" in problem["summary"]
    # The clients have gone with the situation.
    eventually(lambda: time.sleep(1) or broker.api("GET", "nodes")[1][0]["fd_used"] < 100, "the descriptors to be freed")
    assert "descriptors-low" not in [problem["kind"] for problem in alarms(binary, broker, tmp_path, 16)]


def test_a_certificate_that_will_expire_is_named_until_it_is_replaced(binary, new_rabbitmq, tmp_path):
    def issue(days):
        output("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", days, "-subj", "/CN=localhost",
               "-keyout", tmp_path / "key.pem", "-out", tmp_path / "certificate.pem")

    issue(3)
    settings = [f"listeners.ssl.1 = 127.0.0.1:{free_port()}", f"ssl_options.certfile = {tmp_path}/certificate.pem", f"ssl_options.keyfile = {tmp_path}/key.pem"]
    broker = new_rabbitmq("4.3", *(word for line in settings for word in ("--config", line))).start()
    [problem] = alarms(binary, broker, tmp_path, 1)
    assert problem["kind"] == "certificate-expires" and "expires in 2d" in problem["summary"]
    issue(90)
    assert alarms(binary, broker, tmp_path, 1) == []
