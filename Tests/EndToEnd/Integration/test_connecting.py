"""The way in: addresses on the command line, the question for a password, the form for a context, tunnels, and the help."""
import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import termios
import zlib

import pytest

from brokers import HERE, eventually, free_port, output, run, tethered
from terminal import Console
from tls.certificates import Certificates

# Reaches this machine, but is no loopback address.
NON_LOOPBACK = "0.0.0.0"
NO_LOGIN = {}


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    """No context, login or proxy of the person who runs the tests."""
    for name in ("WARREN_USER", "WARREN_PASSWORD", "COLUMNS"):
        monkeypatch.delenv(name, raising=False)
    for name, value in {"XDG_CONFIG_HOME": tmp_path, "XDG_STATE_HOME": tmp_path, "no_proxy": "*"}.items():
        monkeypatch.setenv(name, str(value))
    (tmp_path / "warren").mkdir()
    (tmp_path / "password").write_text("open sesame\n")


@pytest.fixture
def broker(new_warren, tmp_path):
    """A broker with the queue `orders` and the user ops. `address` is its HOST:PORT."""
    broker = new_warren("--ephemeral", "--user", "ops", "--password-file", tmp_path / "password").start()
    broker.api("PUT", "queues/%2F/orders", {"durable": True})
    broker.port = broker.ports["http"][0]
    broker.address = f"localhost:{broker.port}"
    return broker


def listens(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


def configure(folder, **contexts):
    (folder / "warren/config.yaml").write_text(json.dumps({"contexts": contexts}))


def fails(status, *command):
    """The error output of a command that ends with this status."""
    done = run(*command)
    assert (done.returncode, done.stdout) == (status, ""), done
    return done.stderr


# Addresses

def test_localhost_is_the_broker_at_the_usual_port(new_warren, binary):
    if listens(15672):
        pytest.skip("another broker has port 15672")
    new_warren("--ephemeral", "--http-port", "15672").start().api("PUT", "queues/%2F/orders", {"durable": True})
    assert "orders" in output(binary, "localhost")


def test_each_command_takes_an_address_with_or_without_connect(broker, binary, tmp_path):
    for words in ([broker.address], [broker.url()], ["--connect", broker.address], ["--read-only", broker.address + "/"],
                  ["snapshot", broker.address], ["snapshot", "--panel", "queues", "--connect", broker.url()]):
        assert "orders" in output(binary, *words)
    assert broker.address in output(binary, "audit", broker.address, "--fail-on", "never")
    file = tmp_path / "definitions.json"
    output(binary, "definitions", "export", broker.address, file)
    output(binary, "definitions", "diff", broker.address, "--from", broker.url())
    broker.api("DELETE", "queues/%2F/orders")
    assert run(binary, "definitions", "diff", broker.address, file).returncode == 1
    output(binary, "definitions", "import", broker.address, file, "--yes")
    assert broker.http("GET", "queues/%2F/orders")[0] == 200


def test_several_addresses_are_a_cluster_whose_first_node_may_be_down(broker, binary):
    assert "orders" in output(binary, f"localhost:{free_port()}", broker.address)


@pytest.mark.parametrize("words, advice", [
    ("sevre --log-level info", "Did you mean warren serve?"), ("locahost", "Did you mean warren localhost?"),
    ("--read-only dmeo", "Did you mean warren demo?"), ("definitions exprot", "Did you mean warren definitions export?"),
    ("rabbit", "use rabbit:15672. For a context, use --context rabbit"), ("snapshot rabbit", "use rabbit:15672"),
    ("localhost audit", "warren audit ADDRESS"), ("localhost --context a", "either --context or an address, not both"),
])
def test_a_bare_word_is_a_subcommand(binary, words, advice):
    assert advice in fails(2, binary, *words.split())


@pytest.mark.parametrize("address, advice", [
    ("::1", "in brackets"), ("[::1:15672", "in brackets"), ("[mq]:1", "in brackets"), ("http://::1", "in brackets"),
    ("mq:0", "1 to 65535"), ("mq:65536", "1 to 65535"), ("mq:", "1 to 65535"), ("mq:+1", "1 to 65535"), ("[::1]1", "1 to 65535"),
    ("https://mq:99999999999999999999", "1 to 65535"), (":15672", "host is missing"), ("https://", "host is missing"),
    ("m\x1b[2Jq.example", "invalid character"), ("ops:s3cret@mq", "--user"), ("https://ops:s3cret/@mq", "--user"),
    ("mq.example/rabbitmq", "full URL"), ("ftp://mq", "starts with https://"), ("amqp://ops:s3cret@mq:60000/%2F", "use mq:PORT"),
    ("amqp://ops:s3cret@mq/100%", "write a % as %25"), ("localhost:5672", "AMQP port, and Warren needs the management port; try localhost:15672"),
])
def test_a_wrong_address_gets_advice(binary, address, advice):
    errors = fails(2, binary, address)
    assert advice in errors and "s3cret" not in errors and "\x1b" not in errors


def test_the_amqp_port_is_found_out_wherever_it_is(broker, binary):
    assert "not its AMQP port" in fails(69, binary, f"localhost:{broker.ports['amqp'][0]}")


def test_beyond_loopback_https_is_tried(new_warren, binary, tmp_path):
    files = Certificates(tmp_path)
    files.make("authority", "/CN=Authority", "authority")
    files.make("server", "/CN=localhost", "server")
    broker = new_warren("--ephemeral", "--tls-only", "--tls-certificate", "server.pem", "--tls-key", "server.key")
    port = broker.start(cwd=files.folder).ports["https"][0]
    for host in (NON_LOOPBACK, "localhost"):
        assert f"https://{host}:{port}" in output(
            binary, "audit", f"{host}:{port}", "--cacertfile", files.path("authority.pem"), "--fail-on", "never")
    errors = fails(69, binary, f"{NON_LOOPBACK}:{port}", "--insecure")
    assert "not trusted" in errors and "--cacertfile" in errors and "http://" not in errors
    errors = fails(69, binary, "snapshot", f"https://localhost:{port}")
    assert "not trusted" in errors and "cacertfile" in errors and "are running" not in errors


def test_plain_http_beyond_loopback_needs_insecure(broker, binary):
    address = f"{NON_LOOPBACK}:{broker.port}"
    errors = fails(69, binary, address)
    assert f"https://{address}" in errors and "--insecure" in errors
    assert "--insecure" in fails(2, binary, f"http://{address}")
    assert "orders" in output(binary, address, "--insecure")


# The login

def test_user_is_the_user_of_the_remote_broker(broker, binary, tmp_path, monkeypatch):
    assert "orders" in output(binary, "snapshot", broker.address, "--user", "ops", "--password-file", tmp_path / "password")
    configure(tmp_path, lab={"url": broker.url(), "user": "other", "password_command": "exit 1"})
    monkeypatch.setenv("WARREN_USER", "guest")
    monkeypatch.setenv("WARREN_PASSWORD", "open sesame")
    assert "orders" in output(binary, broker.address, "--user", "ops")
    assert "orders" in output(binary, "--context", "lab", "--user", "ops")
    assert "different users" in fails(2, binary, f"http://guest@{broker.address}", "--user", "ops")
    assert "give its address" in fails(2, binary, "--user", "ops")


def test_without_a_terminal_nothing_is_asked(broker, binary, monkeypatch):
    assert "set WARREN_PASSWORD" in fails(2, binary, broker.address, "--user", "ops")
    monkeypatch.setenv("WARREN_PASSWORD", "wrong")
    assert "Password for" not in fails(77, binary, broker.address, "--user", "ops")


def test_a_missing_or_wrong_password_is_asked_for_without_echo(broker, binary, tmp_path):
    with Console(tmp_path, binary, broker.address, "--user", "ops", login=NO_LOGIN) as console:
        console.answer(f"Password for ops at {broker.address}: ", "sesame")
        console.answer("rejected the password for ops\r\nPassword for ops", "open sesame")
        console.expect("nodes 1/1")
        assert b"sesame" not in console.written


def test_the_user_is_asked_for_where_guest_is_refused(broker, binary, tmp_path):
    broker.api("DELETE", "users/guest", login="ops:open sesame")
    with Console(tmp_path, binary, "snapshot", broker.url(), login=NO_LOGIN) as console:
        console.answer("requires a login\r\nUser at", "ops")
        console.answer("Password for ops", "open sesame")
        console.read_until("orders")


def test_three_wrong_passwords_are_the_end(broker, binary, tmp_path):
    with Console(tmp_path, binary, broker.url(), login={"WARREN_USER": "ops", "WARREN_PASSWORD": "old"}) as console:
        for _ in range(3):
            console.answer("Password for ops", "wrong")
        assert console.status() == 77


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_at_the_question_brings_the_echo_back(binary, tmp_path, number):
    with Console(tmp_path, binary, "localhost:1", "--user", "ops", login=NO_LOGIN) as console:
        console.read_until("Password for ops")
        assert not termios.tcgetattr(console.other)[3] & termios.ECHO
        console.process.send_signal(number)
        assert console.status() == -number
        assert termios.tcgetattr(console.other)[3] & termios.ECHO


def test_the_form_saves_a_context_whose_password_the_console_asks_for(broker, binary, tmp_path):
    mine = tmp_path / "dotfiles.yaml"
    before, after = "# My brokers\ncontexts:\n  old:   {url: 'http://localhost:1'}   # gone\n", "\n# Quiet!\nnotify: {bell: false}\n"
    mine.write_text(before + after)
    mine.chmod(0o640)
    (tmp_path / "warren/config.yaml").symlink_to(mine)
    with Console(tmp_path, binary, "--amqp-port", "0") as console:
        console.expect("Listening")
        console.press(":context\r", "c")
        console.expect("Add a context")
        console.press(f"lab\t{broker.address}\tops\r")
        console.expect("Saved lab")
        console.press("\r")
        console.expect("Log in to lab")
        console.press("sesame\r")
        console.expect("does not accept this user or password")
        console.press("open sesame\r")
        console.expect("Now on lab")
        assert b"sesame" not in console.written
    assert mine.read_text() == f"{before}  lab:\n    url: 'http://{broker.address}'\n    user: ops\n{after}"
    assert mine.stat().st_mode & 0o777 == 0o640


# Tunnels

FORWARDER = """
import os, signal, socket, sys, threading
def copy(source, target):
    while data := source.recv(65536):
        target.sendall(data)
    target.shutdown(socket.SHUT_WR)
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print("\\x1b]0;noise\\x07", flush=True)
with open(sys.argv[3], "a") as file:
    print(os.getpid(), file=file)
listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    pair = listener.accept()[0], socket.create_connection(("127.0.0.1", int(sys.argv[2])))
    for ends in (pair, pair[::-1]):
        threading.Thread(target=copy, args=ends, daemon=True).start()
"""


class Tunnel:
    """The context `far`. Its command opens the port late, and in a child that ignores SIGTERM."""

    def __init__(self, broker, folder):
        self.port, self.file = free_port(), folder / "pids"
        (folder / "forward.py").write_text(FORWARDER)
        command = f"sleep 0.5; {sys.executable} {folder}/forward.py {self.port} {broker.port} {self.file}; exit 9"
        configure(folder, far={"url": f"http://localhost:{self.port}", "tunnel_command": command})

    def pids(self):
        return list(map(int, self.file.read_text().split()))

    def has_ended(self):
        def runs(pid):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/stat") as stat:
                return stat.read().rpartition(") ")[2][0] != "Z"
        return not any(map(runs, self.pids()))


def test_a_command_waits_for_its_tunnel_and_leaves_the_port_free(broker, binary, tmp_path):
    tunnel = Tunnel(broker, tmp_path)
    for _ in range(2):
        done = run(binary, "snapshot", "--context", "far")
        assert "orders" in done.stdout and "noise" not in done.stdout + done.stderr, done
    eventually(tunnel.has_ended, "the end of the tunnel")


def test_a_tunnel_opens_locked_and_is_started_again(broker, binary, tmp_path):
    tunnel = Tunnel(broker, tmp_path)
    with Console(tmp_path, binary, "--amqp-port", "0") as console:
        console.expect("Listening")
        console.press(":context far\r")
        console.expect("Now on far")
        console.press("2")
        console.expect("orders")
        console.press("p")
        console.expect("far is locked")
        os.kill(tunnel.pids()[0], signal.SIGKILL)
        console.expect("The tunnel is open again")
        assert len(tunnel.pids()) == 2 and listens(tunnel.port) and b"\x1b]0;noise" not in console.written


def test_nothing_is_sent_to_another_broker_that_takes_the_port_of_a_dead_tunnel(broker, new_warren, binary, tmp_path):
    tunnel, other = Tunnel(broker, tmp_path), new_warren("--ephemeral").start()
    other.api("PUT", "queues/%2F/elsewhere", {"durable": True})
    with Console(tmp_path, binary, "--context", "far") as console:
        console.expect("orders")
        os.kill(tunnel.pids()[0], signal.SIGKILL)
        eventually(tunnel.has_ended, "the end of the tunnel")
        forward = [sys.executable, tmp_path / "forward.py", tunnel.port, other.ports["http"][0], tmp_path / "other"]
        with subprocess.Popen(tethered(forward), stdout=subprocess.DEVNULL) as intruder:
            try:
                console.expect("is in use")
                # Two more polls, and one by hand.
                console.press("r", wait=4)
            finally:
                intruder.kill()
        assert b"elsewhere" not in console.written


def test_a_recording_of_many_queues_has_the_fullest_in_full_and_can_be_replayed(broker, binary, tmp_path):
    channel = broker.channel()
    for number in range(600):
        channel.queue_declare(f"idle.{number}", durable=True)
    channel.queue_declare("waiting", durable=True, arguments={"x-max-length": 47114711})
    channel.basic_publish("", "waiting", b"one")
    configure(tmp_path, production={"url": broker.url()})
    file = tmp_path / "incident.gz"
    written = lambda: zlib.decompressobj(wbits=31).decompress(file.read_bytes()) if file.exists() else b""
    command = tethered([binary, "watch", "--record", file, "--context", "production"])
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as recording:
        try:
            eventually(lambda: b"47114711" in written(), "the settings of the full queue")
        finally:
            recording.terminate()
        assert "console: started watching Warren" in recording.stdout.read()
    assert "production" in output(binary, "replay", file, "--report")


def test_a_recording_probes_a_locked_broker_only_once_it_is_unlocked_and_logs_that(broker, binary, tmp_path):
    configure(tmp_path, production={"url": broker.url(), "locked": True})
    record = [binary, "watch", "--record", tmp_path / "incident.gz", "--context", "production", "--probe"]
    probes = lambda: [queue for queue in broker.api("GET", "queues")[1] if "probe" in queue["name"]]
    refused = run(*record)
    assert refused.returncode != 0 and "--unlock production" in refused.stderr and not probes()
    with subprocess.Popen(tethered([*record, "--unlock", "production"]), stdout=subprocess.DEVNULL) as recording:
        eventually(probes, "the queue of the probe")
        recording.terminate()
    assert "probe" in (tmp_path / "warren/actions.jsonl").read_text()


def test_the_report_on_a_healthy_cluster_counts_the_probe_and_invents_no_interruption(cluster, binary, tmp_path):
    configure(tmp_path, staging={"url": cluster.url()})
    file = tmp_path / "incident.gz"
    written = lambda: zlib.decompressobj(wbits=31).decompress(file.read_bytes()) if file.exists() else b""
    command = tethered([binary, "watch", "--record", file, "--context", "staging", "--probe"])
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as recording:
        try:
            eventually(lambda: re.search(rb'"confirmed":[1-9]', written()), "the first confirms of the probe")
        finally:
            recording.terminate()
        assert "interrupted" not in recording.stdout.read()
    report = output(binary, "replay", file, "--report")
    assert "nothing was observed" not in report and re.search(r"own messages, [1-9]\d* were confirmed, 0 lost", report)


@pytest.mark.parametrize("command", ["audit", "check", "snapshot"])
def test_an_unknown_vhost_is_a_usage_error(broker, binary, command):
    result = run(binary, command, "--connect", broker.url(), "--vhost", "nowhere")
    assert result.returncode == 2 and "--vhost" in result.stderr and "nowhere" in result.stderr


def test_a_proxy_opens_locked(binary, tmp_path):
    configure(tmp_path, far={"url": "http://localhost:1", "proxy": "socks5h://localhost:1"})
    with Console(tmp_path, binary, "--context", "far") as console:
        console.expect("locked")


@pytest.mark.parametrize("way", ["q", "SIGINT", "SIGTERM", "SIGHUP", "SIGKILL", "SIGABRT"])
def test_the_tunnel_ends_with_the_console(broker, binary, tmp_path, way):
    tunnel = Tunnel(broker, tmp_path)
    with Console(tmp_path, "prlimit", "--core=0", binary, "--context", "far") as console:
        console.expect("nodes 1/1")
        console.press("q") if way == "q" else console.process.send_signal(getattr(signal, way))
        console.status()
        eventually(tunnel.has_ended, "the end of the tunnel")


def test_a_port_that_is_taken_is_an_error(broker, binary, tmp_path):
    configure(tmp_path, far={"url": broker.url(), "tunnel_command": ["touch", str(tmp_path / "started")]})
    assert f"port 127.0.0.1:{broker.port} is in use" in fails(69, binary, "--context", "far")
    assert re.search(r"far +no tunnel", output(binary, "snapshot", "--panel", "contexts"))
    assert not (tmp_path / "started").exists()


@pytest.mark.parametrize("command, words", [
    (r"printf 'first\n\033[2Jdenied\n' >&2; exit 255", "status 255 ([2Jdenied)"), (["no-such-program", "-N"], "no-such-program")])
def test_a_tunnel_that_fails_is_quoted_without_control_characters(binary, tmp_path, command, words):
    configure(tmp_path, far={"url": f"http://localhost:{free_port()}", "tunnel_command": command})
    errors = fails(69, binary, "--context", "far")
    assert words in errors and "\x1b" not in errors


def test_a_tunnel_gets_no_password_of_any_context(binary, tmp_path, monkeypatch):
    for name in ("WARREN_PASSWORD", "NEAR_SECRET", "FAR_SECRET", "HARMLESS"):
        monkeypatch.setenv(name, name.lower())
    url, command = f"http://localhost:{free_port()}", 'echo "[$WARREN_PASSWORD$NEAR_SECRET$FAR_SECRET$HARMLESS]"; exit 1'
    configure(tmp_path, near={"url": url, "user": "ops", "password_env": "NEAR_SECRET"},
              far={"url": url, "user": "ops", "password_env": "FAR_SECRET", "tunnel_command": command})
    assert "([harmless])" in fails(69, binary, "--context", "far")


# Start and help


def test_the_help_is_short_and_begins_with_a_sentence_and_five_examples(binary):
    lines = output(binary, "--help").splitlines()
    assert len(lines) <= 57 and max(map(len, lines)) <= 80
    assert lines[0].startswith("OVERVIEW: Warren is a terminal console for RabbitMQ") and not lines[1]
    assert all(re.match(r"(USAGE:)? +warren ", line) for line in lines[2:7]) and "demo" in lines[2]
    assert lines.index("COMMANDS FOR YOUR BROKER:") < lines.index("WARREN'S OWN BROKER AND ITS TESTS:")
    serve = output(binary, "serve", "--help")
    assert all(option in serve and option not in "".join(lines) for option in ("--nodes", "--tls-certificate"))
    assert "--data" in serve and "--data" in lines[6]


@pytest.mark.parametrize("typed, offered", [
    ("replay inc", "incident.jsonl.gz"), ("definitions import localhost inc", "incident.jsonl.gz"),
    ("--password-file inc", "incident.jsonl.gz"), ("check --context pro", "production"), ("drill run quo", "quorum")])
def test_bash_completes_files_contexts_and_drills(binary, tmp_path, typed, offered):
    (tmp_path / "incident.jsonl.gz").touch()
    (tmp_path / "warren/config.yaml").write_text('contexts: {production: {url: "http://a"}, staging: {url: "http://b"}}')
    script = """cd "$0" && source <("$1" --generate-completion-script bash)
        COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMP_LINE="$*" COMP_POINT=${#COMP_LINE}
        _warren "$1" "${@: -1}" "${@: -2:1}"
        echo "${COMPREPLY[@]}"
    """
    assert output("bash", "-c", script, tmp_path, binary, *typed.split()).split() == [offered]


def test_the_version_is_the_newest_of_the_changelog(binary):
    changelog = (HERE.parents[2] / "docs/CHANGELOG.md").read_text()
    version = re.search(r"^## (\d\S+)", changelog, re.M)[1]
    assert output(binary, "--version").removesuffix(" (quick build)\n").split() == ["warren", version]


def test_the_version_and_perf_say_so_if_the_build_is_the_quick_one(binary):
    is_quick = "/.build/quick/" in binary
    assert ("quick build" in output(binary, "--version")) == is_quick
    assert ("quick build" in run(binary, "perf", "--uri", "amqp://127.0.0.1:1").stderr) == is_quick


def test_the_help_of_a_mistyped_subcommand_names_the_right_one(binary):
    assert "Did you mean warren serve?" in fails(2, binary, "help", "serv")


def test_bare_warren_shows_its_addresses_the_login_and_the_next_step(binary, tmp_path):
    amqp, http = free_port(), free_port()
    with Console(tmp_path, binary, "--amqp-port", amqp, "--http-port", http) as console:
        console.expect(f"amqp://127.0.0.1:{amqp}", f"http://127.0.0.1:{http}", "guest, password guest", "declares a queue")
        assert listens(amqp) and listens(http)
        console.press("2", "c")
        assert "Listening" not in console.expect("Declare")


@pytest.mark.parametrize("nodes", [1, 3])
def test_an_ipv6_address_stands_in_brackets(binary, nodes):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")
    options = ["--bind", "::1", "--nodes", str(nodes), "--amqp-port", "0", "--http-port", "0"]
    with subprocess.Popen([binary, "serve", "--ephemeral", *options], stdout=subprocess.PIPE, text=True) as broker:
        try:
            line = broker.stdout.readline()
            assert re.fullmatch(r"ready( (amqp|http)=(\[::1\]:\d+,?)+){2}\n", line)
            assert "READY" in output(binary, "snapshot", "http://" + line.split("http=")[1].split(",")[0].strip())
        finally:
            broker.terminate()
    assert "Nodes" in output(binary, *options)
