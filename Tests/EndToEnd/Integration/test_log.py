"""--log-file and --log-level: what a maintainer needs is in the log, and no secret is."""
import base64
import json
import re
import stat

import pytest

from brokers import eventually, free_port, output, run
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


@pytest.mark.parametrize("release", ["4.3"], indirect=True)
def test_the_debug_log_of_a_console_has_no_password_token_shovel_uri_or_message_body(binary, rabbitmq_with_tokens, new_place, tmp_path):
    broker, token_command = rabbitmq_with_tokens
    place, log = new_place(broker), tmp_path / "debug.log"
    logging = ["--log-file", log, "--log-level", "debug"]
    password, shovel_password, body = "Passw0rdOfAda", "Passw0rdOfShovel", "BodyOfAnOrder"
    token = output(*token_command, 3600).strip()
    place.configure(token_command=["echo", token])
    broker.api("PUT", "users/ada", {"password": password, "tags": "administrator"})
    place.api("PUT", "permissions", "/ada", dict.fromkeys(["configure", "write", "read"], ".*"))
    shovel = {"src-uri": f"amqp://mover:{shovel_password}@127.0.0.1:{free_port()}", "src-queue": "far", "dest-uri": "amqp://", "dest-queue": "near"}
    place.api("PUT", "parameters/shovel", "/bridge", {"value": shovel})
    place.declare("orders", "classic")
    place.channel.basic_publish("", "orders", body)
    eventually(lambda: place.api("GET", "queues", "/orders").get("messages"), "the statistics")

    with_password = [broker.url().replace("//", f"//ada:{password}@"), "--vhost", place.vhost]
    amqp = ["--amqp", place.uri.replace("guest:guest", f"ada:{password}")]
    for login in [*with_password, *amqp], ["--context", place.vhost]:
        with Console(tmp_path, binary, *login, *logging, login={}) as console:
            console.expect("orders")
            console.press(":shovels\r")
            console.expect("bridge")
            console.press("2", ":queues orders\r", "m", "", "\r")
            console.expect(body)
        eventually(lambda: place.api("GET", "queues", "/orders")["messages_ready"], "the message's return")

    # RabbitMQ quotes a URI that it refuses.
    refused = {"vhost": place.vhost, "component": "shovel", "name": "typo", "value": {**shovel, "src-uri": "x" + shovel["src-uri"]}}
    (tmp_path / "typo.json").write_text(json.dumps({"parameters": [refused]}))
    assert run(binary, "definitions", "import", *with_password, tmp_path / "typo.json", "--yes", "--accept", "other-brokers", *logging, env={"XDG_STATE_HOME": tmp_path}).returncode == 1

    text = log.read_text()
    for evidence in "user 'ada'", "user 'ops'", "/api/shovels", ": connected", ": 400, ":
        assert evidence in text
    for secret in password, base64.b64encode(f"ada:{password}".encode()).decode(), *token.split("."), shovel_password, body:
        assert secret not in text
    assert not re.search(r"://[^/\s]*@", text) and mode(log) == 0o600
