"""--log-file and --log-level: what a maintainer needs is in the log, and no secret is."""
import base64
import re
import stat
import sys

import pytest

from brokers import HERE, eventually, free_port, output, run
from terminal import Console


def mode(file):
    return stat.S_IMODE(file.stat().st_mode)


@pytest.mark.main
def test_the_debug_log_has_each_request_and_what_warren_has_concluded(binary, warren, tmp_path):
    log = tmp_path / "log"
    log.write_text("an earlier line\n")
    log.chmod(0o644)
    done = run(binary, "queues", "list", warren.url(), "--log-file", log, "--log-level", "debug")
    assert (done.returncode, done.stderr, mode(log)) == (0, "", 0o600)
    text = log.read_text()
    assert text.startswith("an earlier line\n")
    size = len(warren.http("GET", "whoami")[1])
    assert re.search(rf"Z debug GET {warren.url()}/api/whoami: 200, {size} bytes, \d+ ms\n", text), text
    assert re.search(r"the broker is Warren \d", text) and re.search("user 'guest' has .* administrator", text), text


@pytest.mark.main
def test_a_request_without_a_reply_is_a_warning_that_appears_only_on_request(binary):
    command = [binary, "audit", f"http://127.0.0.1:{free_port()}"]
    assert re.search(r"warning GET .*/api/overview: no reply \(.*refused", run(*command, "--log-level", "warning").stderr)
    for quiet in run(*command), run(*command, "--log-level", "error"):
        assert "GET" not in quiet.stdout + quiet.stderr


@pytest.mark.main
def test_a_log_that_cannot_be_written_is_a_usage_error(binary, tmp_path):
    done = run(binary, "drill", "list", "--log-file", tmp_path / "gone/log")
    assert (done.returncode, done.stdout) == (2, "") and "gone/log cannot be written: No such file" in done.stderr


@pytest.mark.main
def test_the_console_never_logs_to_its_terminal(binary, warren, tmp_path):
    with Console(tmp_path, binary, warren.url(), "--log-level", "debug") as console:
        console.expect("Queues")
        assert b"/api/" not in console.written and "/api/overview" in (tmp_path / "warren/console.log").read_text()
    with Console(tmp_path, binary, warren.url(), "--log-file", "/dev/stderr") as console:
        console.read_until("cannot log to the terminal")
        assert console.status() == 2


@pytest.mark.main
def test_serve_logs_its_events_to_the_file_instead_of_standard_error(new_warren, tmp_path):
    broker = new_warren("--ephemeral", "--log-file", tmp_path / "log").start()
    assert broker.http("GET", "overview", login="mallory:guessed")[0] == 401
    eventually(lambda: "mallory" in (tmp_path / "log").read_text(), "the refused login")
    assert "mallory" not in broker.log() and "guessed" not in (tmp_path / "log").read_text()
