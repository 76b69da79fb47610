"""The rules that all commands share, `warren queues`, and the formats of `warren check` for monitoring systems."""
import gzip
import json
import os
import re
import shlex
import subprocess

import pytest

from brokers import PATIENCE, free_port, output, run, tethered
from terminal import Console

# What each command needs besides its broker, with the name of each argument. NEW is a file that does not exist.
READING = {
    "check": ["--for=0"], "audit": [], "snapshot": [], "queues list": [],
    "definitions export": [("FILE", "NEW")], "definitions diff": [("FILE", "definitions.json")]}
CHANGING = {
    "queues edit": [("QUEUE", "orders"), "--max-length=5"], "queues delete": [("QUEUE", "orders")],
    "definitions import": [("FILE", "definitions.json")],
    "queues declare": [("QUEUE", "orders")], "queues purge": [("QUEUE", "orders")],
    "messages save": [("QUEUE", "orders"), ("FILE", "NEW")], "messages restore": [("FILE", "messages.jsonl")],
    "messages publish": [("QUEUE", "orders")], "messages tail": [("QUEUE", "orders")],
    "messages move": [("QUEUE", "orders"), "--to=other"], "messages convert": [("QUEUE", "orders")]}
# These start a broker of their own, need none, or take it in another way. `watch` outlasts failures.
OTHERS = {"console", "demo", "serve", "watch", "replay", "drill list", "drill run", "perf", "help"}


@pytest.fixture
def warren(binary, tmp_path):
    """Runs the program in a directory of its own, with `given` as its standard input."""
    def start(*words, given="", prefix=()):
        variables = {"XDG_CONFIG_HOME": str(tmp_path), "XDG_STATE_HOME": str(tmp_path), "TMPDIR": str(tmp_path / "tmp")}
        return subprocess.run(
            tethered([*prefix, binary, *words]), input=given, capture_output=True, text=isinstance(given, str), timeout=PATIENCE, cwd=tmp_path,
            env={**os.environ, **variables})

    (tmp_path / "tmp").mkdir()
    yield start
    assert not (tmp_path / "-").exists() and not list((tmp_path / "tmp").iterdir())


@pytest.fixture
def broker(new_warren):
    """A broker whose queue `orders` has three messages."""
    broker = new_warren("--ephemeral").start()
    client = broker.client()
    client.declare("orders")
    client.confirms()
    for number in range(3):
        client.publish_and_wait("orders", b"order %d" % number)
    client.close()
    return broker


def ready(broker, queue):
    return broker.api("GET", f"queues/%2F/{queue}")[1].get("messages_ready")


def commands(binary):
    """The words of every command, and whether it has commands below it."""
    def below(command, words):
        for child in command.get("subcommands", []):
            yield " ".join([*words, child["commandName"]]), bool(child.get("subcommands"))
            yield from below(child, [*words, child["commandName"]])

    return dict(below(json.loads(output(binary, "--experimental-dump-help"))["command"], []))


def values(arguments):
    return [each if isinstance(each, str) else each[1] for each in arguments]


@pytest.mark.main
def test_every_command_follows_the_same_rules(binary, warren, broker, tmp_path):
    everything = commands(binary)
    assert {name for name, is_group in everything.items() if not is_group} == {*READING, *CHANGING, *OTHERS}
    assert warren("definitions", "export", broker.url(), "definitions.json").returncode == 0
    assert warren("messages", "save", broker.url(), "orders", "messages.jsonl", "--yes").returncode == 0

    for name in everything.keys() - {"help"}:
        text = warren(*name.split(), "--help").stdout
        example = re.match(r"EXAMPLES?:\n  # .+\n  (warren .+)\n", text)
        assert example and example[1].startswith(f"warren {name}"), text
        for option in re.findall(r" (--[a-z-]+)", example[1]):
            words = [word for word in shlex.split(example[1])[1:3] if word.isalpha()]
            assert f"  {option}" in warren(*words, "--help").stdout, (name, option)
        uses_amqp = name.startswith("messages ") or name in ("console", "watch", "queues edit", "queues purge", "queues delete")
        assert ("  --amqp " in text) == uses_amqp, name
        assert ("  --metrics " in text) == (name in ("console", "watch", "check", "snapshot")), name
        assert everything[name] or ("  --log-file " in text and "  --log-level " in text), name
        if "  --fail-on" in text:
            assert "values: note, warning, critical, never" in " ".join(text.split()), name
    assert "--refresh" not in warren("replay", "--help").stdout

    (tmp_path / "password").write_text("wrong")
    nobody = f"http://127.0.0.1:{free_port()}"
    for name, arguments in {**READING, **CHANGING}.items():
        def status(*more, arguments=arguments):
            done = warren(*name.split(), *more, *values(arguments))
            return done.returncode, done.stderr

        assert status(nobody)[0] == 69, name
        # A file of definitions has nothing in that vhost, which is a usage error too.
        assert status(broker.url(), "--vhost=gone", *["--yes"] * (name in CHANGING))[0] == 2, name
        if name in CHANGING:
            code, error = status()
            assert code == 2 and "ADDRESS is missing" in error, (name, error)
        else:
            assert "it reads the broker at http://127.0.0.1:15672" in " ".join(warren(*name.split(), "--help").stdout.split()), name
        named = [each for each in arguments if not isinstance(each, str)]
        if named:
            code, error = status(broker.url(), arguments=[each for each in arguments if each != named[-1]])
            assert code == 2 and f"{named[-1][0]} is missing" in error, (name, error)
        if named and named[-1][0] == "FILE":
            unusable = "password" if named[-1][1] == "NEW" else "nothing-there"
            assert status(broker.url(), *["--yes"] * (name in CHANGING), arguments=[*named[:-1], unusable])[0] == 2, name
    assert warren("watch", "--record", "night.gz", broker.url(), "--vhost=gone").returncode == 2
    assert "ADDRESS is missing" in warren("watch", "--probe").stderr
    assert warren("watch", "--record", "password", broker.url()).returncode == warren("replay", "nothing-there").returncode == 2
    assert ready(broker, "orders") == 3


@pytest.mark.parametrize(
    "line, reason",
    [
        ("serve --sync never", "'always' and 'os'"),
        ("serve --nodes 9", "--nodes 9: use 1 to 7"),
        ("replay --context shop --vhost billing", "Unknown option '--vhost'"),
    ],
)
def test_a_mistake_in_a_shared_option_points_to_the_help_of_its_own_command(warren, line, reason):
    done = warren(*line.split())
    assert done.returncode == 2 and reason in done.stderr, done
    assert done.stderr.endswith(f"See 'warren {line.split()[0]} --help'.\n"), done


def test_every_command_that_only_reads_takes_the_same_broker_by_default(warren, tmp_path):
    """In a network of its own, so that no real broker on that port is asked."""
    if run("unshare", "-rn", "true").returncode != 0:
        pytest.skip("this user cannot create a network namespace")
    for name, arguments in READING.items():
        done = warren(*name.split(), *values(arguments), prefix=["unshare", "-rn"])
        assert done.returncode == 69 and "http://127.0.0.1:15672 cannot be reached" in done.stderr, (name, done)


def test_a_file_with_only_a_mirroring_policy_gets_an_upgrade_checklist(warren):
    policy = {"vhost": "/", "name": "ha-all", "pattern": "", "definition": {"ha-mode": "all"}}
    definitions = json.dumps({"rabbit_version": "3.13.7", "vhosts": [{"name": "/"}], "policies": [policy]})
    done = warren("audit", "--file", "-", "--upgrade-to", "4.3", given=definitions)
    assert done.returncode == 1 and "ha-all" in done.stdout, done


@pytest.mark.main
def test_a_dash_is_standard_input_or_output(binary, warren, broker, tmp_path):
    definitions = warren("definitions", "export", broker.url(), "-").stdout
    assert [queue["name"] for queue in json.loads(definitions)["queues"]] == ["orders"]
    assert warren("definitions", "diff", broker.url(), "-", given=definitions).returncode == 0
    assert "orders" in warren("audit", "--file", "-", "--format", "json", given=definitions).stdout
    assert warren("queues", "list", broker.url(), "--user", "guest", "--password-file", "-", given="guest\n").returncode == 0

    saved = warren("messages", "save", broker.url(), "orders", "-", "--yes")
    assert len([json.loads(line) for line in saved.stdout.splitlines()]) == 3 and "3 messages saved" in saved.stderr, saved
    for count in (6, 9):
        assert warren("messages", "restore", broker.url(), "-", "--yes", given=saved.stdout).returncode == 0
        assert ready(broker, "orders") == count
    taken = warren("messages", "save", broker.url(), "orders", "-", "--take", "--yes")
    assert taken.returncode == 2 and "--take requires a file" in taken.stderr and ready(broker, "orders") == 9
    assert warren("serve", "--data", "-").returncode == warren("--record", "-").returncode == 2

    environment = {"XDG_STATE_HOME": str(tmp_path)}
    with subprocess.Popen(tethered([binary, "watch", "--record", "-", broker.url()], environment), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as recorder:
        assert any(b"started watching" in line for line in recorder.stderr)
        recorder.terminate()
        recording = recorder.stdout.read()
    assert gzip.decompress(recording) and warren("replay", "-", given=recording).stdout.startswith(b"# ")


@pytest.mark.main
def test_queues_are_listed_with_the_filter_of_the_console(warren, broker):
    assert warren("queues", "declare", broker.url(), "mail", "orders.eu").returncode == 0

    def names(text):
        return [line.split()[0] for line in warren("queues", "list", broker.url(), "--filter", text).stdout.splitlines()[1:]]

    assert names("") == ["orders", "mail", "orders.eu"]
    assert names("ord* ready=0") == ["orders.eu"] and names("!orders") == ["mail"]
    listed = json.loads(warren("queues", "list", broker.url(), "--filter", "ready>0", "--format", "json").stdout)
    assert [queue["name"] for queue in listed["queues"]] == ["orders"]
    wrong = warren("queues", "list", broker.url(), "--filter", "redy>0")
    assert wrong.returncode == 2 and "--filter" in wrong.stderr and not wrong.stdout


@pytest.mark.main
def test_a_queue_is_declared_as_by_the_form(warren, broker):
    words = ["queues", "declare", broker.url(), "jobs", "--type", "quorum", "--dead-letter-queue", "--max-length", "5"]
    assert "Creates jobs.dlq" in warren(*words, "--dry-run").stdout and broker.api("GET", "queues/%2F/jobs")[0] == 404
    assert warren(*words).stdout.startswith("declare jobs: accepted; applications must declare it with ")
    arguments = broker.api("GET", "queues/%2F/jobs")[1]["arguments"]
    assert arguments["x-overflow"] == "reject-publish" and arguments["x-dead-letter-routing-key"] == "jobs.dlq"
    for options, reason in [(["--type=quorum", "--transient"], "always durable"), (["--type=fast"], "only these types: classic, quorum"),
                            (["--argument=x-max-lenght=5"], "Did you mean x-max-length")]:
        done = warren("queues", "declare", broker.url(), "other", *options)
        assert done.returncode == 2 and reason in done.stderr, done
    differs = warren("queues", "declare", broker.url(), "orders", "--max-length=1")
    assert differs.returncode == 1 and "x-max-length is unset instead of 1" in differs.stderr, differs


@pytest.mark.main
def test_a_purge_takes_exact_names_asks_first_and_is_logged(warren, broker, tmp_path):
    purge = ["queues", "purge", broker.url()]
    assert "3 ready will be deleted" in warren(*purge, "orders", "--dry-run").stdout
    unasked = warren(*purge, "orders")
    assert unasked.returncode == 1 and "add --yes" in unasked.stderr
    for names in (["ord*"], ["order"], ["orders", "missing"]):
        assert warren(*purge, *names, "--yes").returncode == 2
    (tmp_path / "warren").mkdir(exist_ok=True)
    (tmp_path / "warren/config.yaml").write_text(f"contexts:\n  production:\n    url: {broker.url()}\n    locked: true\n")
    locked = ["queues", "purge", "--context", "production", "orders", "--yes"]
    assert warren(*locked).returncode == 77 and warren(*locked, "--dry-run").returncode == 0
    assert ready(broker, "orders") == 3 and not (tmp_path / "warren/actions.jsonl").exists()

    done = warren(*locked, "--unlock", "production", "--keep-copy")
    assert done.returncode == 0 and ready(broker, "orders") == 0, done
    [copy] = (tmp_path / "warren/copies/production").glob("*.jsonl")
    assert warren("messages", "restore", broker.url(), copy, "--yes").returncode == 0
    assert warren(*purge, "orders", "--yes").stdout == "purge orders: 3 messages deleted\n" and ready(broker, "orders") == 0
    log = [json.loads(line) for line in (tmp_path / "warren/actions.jsonl").read_text().splitlines()]
    assert [entry["outcome"] for entry in log if entry["action"] == "purge"] == ["requested", "accepted"] * 2


def test_at_a_terminal_a_purge_waits_for_a_yes(binary, broker, tmp_path):
    for answer, left in [("n", 3), ("y", 0)]:
        with Console(tmp_path, binary, "queues", "purge", broker.url(), "orders") as terminal:
            terminal.read_until("3 ready will be deleted")
            terminal.answer("Continue?", answer)
            assert terminal.status() == (1 if left else 0)
        assert ready(broker, "orders") == left


def fill_vhost(broker, vhost):
    """Gives the broker one warning, about a vhost with this name."""
    path = "".join(f"%{byte:02X}" for byte in vhost.encode())
    broker.api("PUT", f"vhosts/{path}")
    broker.api("PUT", f"vhost-limits/{path}/max-queues", {"value": 1})
    broker.api("PUT", f"queues/{path}/only", {"durable": True})


def test_the_format_for_nagios_has_its_first_line_and_its_exit_codes(warren, broker):
    def check(*words):
        done = warren("check", *words, "--format", "nagios", "--for", "1")
        return done.returncode, done.stdout.splitlines()[0]

    broker.api("DELETE", "queues/%2F/orders")
    assert check(broker.url()) == (0, "WARREN OK - no problems | critical=0;;;0 warning=0;;;0 note=0;;;0")
    fill_vhost(broker, "a|b")
    status, line = check(broker.url())
    assert status == 1 and re.fullmatch(r"WARREN WARNING - 1 warning; vhost a¦b: [^|]+\| critical=0;;;0 warning=1;;;0 note=0;;;0", line)
    assert check(broker.url(), "--fail-on", "critical")[0] == 0
    status, line = check(f"http://127.0.0.1:{free_port()}")
    assert status == 2 and line.startswith("WARREN CRITICAL - ")
    for mistake in (["--vhost", "gone"], ["--fail-on", "often"], ["--no-such-option"]):
        status, line = check(broker.url(), *mistake)
        assert status == 3 and line.startswith("WARREN UNKNOWN - "), mistake


def metrics(warren, broker):
    """The metrics of a broker with an awkward name in a problem, and those of a dead one."""
    fill_vhost(broker, 'a"b\\c')
    return [warren("check", url, "--format", "prometheus", "--for", "1") for url in (broker.url(), f"http://127.0.0.1:{free_port()}")]


def test_the_format_for_prometheus_has_no_counts_for_a_broker_that_was_not_read(warren, broker):
    broker.api("DELETE", "queues/%2F/orders")
    alive, dead = metrics(warren, broker)
    label = f'broker="{broker.url()}"'
    assert alive.returncode == 1 and f'warren_problems{{{label},severity="warning"}} 1\n' in alive.stdout, alive
    assert r'object="vhost",vhost="",name="a\"b\\c",muted="false"} 1' in alive.stdout
    assert dead.returncode == 69 and re.search(r"^warren_check_success\S+ 0$", dead.stdout, re.M) and "warren_problem" not in dead.stdout


@pytest.mark.long
def test_promtool_accepts_the_format_for_prometheus(warren, broker, promtool):
    for done in metrics(warren, broker):
        checked = subprocess.run([promtool, "check", "metrics"], input=done.stdout, capture_output=True, text=True)
        assert done.stdout and checked.returncode == 0, checked


@pytest.mark.main
@pytest.mark.parametrize("verify, warnings", [("verify_none", 1), ("verify_peer", 0)])
def test_a_uri_that_accepts_any_certificate_gets_one_warning(warren, broker, verify, warnings):
    uri = f"amqps://127.0.0.1:{free_port()}?verify={verify}"
    for words in ["perf", "--uri"], ["drill", "run", "acks", "--uri"], ["messages", "save", broker.url(), "orders", "copy", "--amqp"]:
        assert warren(*words, uri).stderr.count("accepts any certificate") == warnings, words
