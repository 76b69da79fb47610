"""A file as users save it reads like a clean one, or the error names its line and the cause."""
import gzip
import json
import shutil
import subprocess

import pytest

from brokers import HERE, eventually, run, tethered
from link import Link
from terminal import Console

BYTE_ORDER_MARK = "\ufeff"
RELEASED = HERE / "olddata/0.6.0"
on_4_3 = pytest.mark.parametrize("release", ["4.3"], indirect=True)


@pytest.fixture
def place(new_place, warren):
    place = new_place(warren)
    place.declare("q", "classic")
    return place


def write(place, name, content):
    file = place.folder / name
    file.write_bytes(content if isinstance(content, bytes) else content.encode())
    return file


def saved(**more):
    return json.dumps({"body": "café", "exchange": "", "queue": "q", "routing_key": "q", "vhost": "/", **more}, ensure_ascii=False)


def restore(place, content):
    return place.messages("restore", write(place, "saved.jsonl", content), "q", "--yes")


# Saved messages

@pytest.mark.main
@pytest.mark.parametrize("content", [f"{BYTE_ORDER_MARK}{saved()}\r\n\r\n  \r\n{saved()}\r\n\r\n", f"\n{saved()}\n{saved()}"])
def test_empty_lines_crlf_and_a_byte_order_mark_change_nothing_in_saved_messages(place, content):
    assert restore(place, content).returncode == 0
    assert [body.decode() for _, _, body in place.take("q")] == ["café"] * 2


@pytest.mark.main
@pytest.mark.parametrize("content, words", [
    (saved(properties={"delivery-mode": 2}), "the key 'delivery-mode' is unknown (did you mean delivery_mode?)"),
    (saved(properties={"headers": {"tenant": 7}}), "headers are a list beside the properties"),
    (saved(header=[]), "the key 'header' is unknown"),
    (saved(headers=[{"type": "int32", "value": 7}]), "a header has no name"),
    (saved(headers=[{"name": "n", "type": "int32", "value": 7, "unit": "s"}]), "the key 'unit' is unknown"),
    (saved(properties={"priority": 300}), "a number does not fit its type"),
    (saved()[:-1] + ', "body": "edited"}', "the key 'body' appears twice"),
    (saved(body_base64="AA=="), "both body and body_base64"),
    (f"[{saved()}]", "one message on each line; use jq -c '.[]'"),
    (json.dumps(json.loads(saved()), indent=2), "one message on each line; use jq -c ."),
    (saved().encode("utf-16"), "is not UTF-8"),
    (saved().encode("latin-1"), "is not UTF-8")])
def test_a_saved_message_that_is_not_understood_is_refused_with_its_line_and_the_cause(place, content, words):
    refused = restore(place, content)
    assert refused.returncode == 2 and "line 1 of" in refused.stderr and words in refused.stderr, refused
    assert place.ready("q") == 0


@pytest.mark.main
def test_only_a_last_line_that_is_cut_off_is_called_truncated(place):
    mistaken = restore(place, f"{saved()}\n{saved(body={'id': 3})}")
    assert "body has the wrong type" in mistaken.stdout and "truncated" not in mistaken.stdout, mistaken
    dry = place.messages("restore", place.folder / "saved.jsonl", "q", "--dry-run")
    assert dry.returncode == 1 and "line 2 of" in dry.stderr, dry
    cut = place.messages("restore", write(place, "cut.jsonl", f"{saved()}\n{saved()}".encode()[:-70]), "q", "--yes")
    assert "truncated" in cut.stdout, cut


@pytest.mark.main
def test_a_damaged_list_of_restored_lines_stops_the_restore_and_is_kept(place):
    marker = write(place, "saved.jsonl.taken", "1-1\nsomething else\n")
    refused = restore(place, f"{saved()}\n{saved()}\n")
    assert refused.returncode != 0 and "saved.jsonl.taken" in refused.stderr, refused
    assert place.ready("q") == 0 and "something else" in marker.read_text()


@pytest.mark.main
@pytest.mark.parametrize("pattern", ["saved.jsonl", "warren/copies/shop/*-safety-*.jsonl"])
def test_the_saved_messages_and_copies_of_0_6_are_restored_whole(place, pattern):
    assert restore(place, next(RELEASED.glob(pattern)).read_bytes()).returncode == 0
    messages = place.take("q")
    assert [body for _, _, body in messages] == [b'{"order": 1}', "Zoë".encode(), b"\x00\x01\xff"]
    for _, properties, _ in messages:
        assert (properties.content_type, properties.delivery_mode, properties.priority) == ("application/json", 2, 3)
        assert (properties.correlation_id, properties.timestamp) == ("c-1", 1_700_000_000)
        assert properties.headers.items() >= {"tenant": 7, "zip": "01234", "raw": b"\xff\x00"}.items()


# Definitions

@pytest.mark.main
@pytest.mark.parametrize("content, words", [
    (b'{\n"queues": [\n{"name": "a"}\n{"name": "b"}\n]\n}\n', ["d.json:4", "not JSON"]),
    (b'{"queues": [\n{"name": "caf\xe9"}]}', ["d.json:2", "not UTF-8"]),
    (b'{"queues": [{"name": "a"}', ["ends too early"]),
    (b'{"queues": [],\n"queues": [{"name": "a"}]}', ["d.json:2", "queues: this key appears twice"]),
    (b'{"queues": [{"name": 7}]}', ["queues.0.name"]),
    (b'{"queues": ' + b"[" * 100_000, ["nested more than 40 deep"])], ids=["comma", "latin-1", "cut", "twice", "type", "nesting"])
def test_an_error_in_definitions_names_its_place_and_cause(place, content, words):
    refused = run(place.binary, "audit", "--file", write(place, "d.json", content))
    assert refused.returncode == 2 and all(word in refused.stderr for word in words), refused


@pytest.mark.main
def test_unknown_keys_of_users_and_vhosts_are_named(place):
    definitions = {
        "users": [{"name": "u", "Password": "secret"}], "vhosts": [{"name": "v", "metadata": {"default-queue-type": "quorum"}}],
        "queues": [{"name": "q", "vhost": "v"}]}
    file = write(place, "d.json", BYTE_ORDER_MARK + json.dumps(definitions))
    for done in (run(place.binary, "definitions", "diff", place.broker.url(), file), run(place.binary, "audit", "--file", file)):
        assert "Password in users, default-queue-type in vhosts" in done.stdout + done.stderr, done


@pytest.mark.main
def test_an_import_leaves_out_a_user_whose_hash_warren_cannot_check(place, new_warren):
    broker = new_warren("--ephemeral").start()
    algorithm = "rabbit_password_hashing_pbkdf2_sha256"
    users = [{"name": "new", "password_hash": "AAAA", "hashing_algorithm": algorithm, "tags": []}, {"name": "old", "password": "p", "tags": []}]
    done = run(*tethered([place.binary], place.environment), "definitions", "import", broker.url(), write(place, "d.json", json.dumps({"users": users})), "--yes")
    assert done.returncode == 1 and any("new" in line and algorithm in line for line in done.stdout.splitlines()), done
    assert [broker.api("GET", f"users/{name}")[0] for name in ("new", "old")] == [404, 200]


@on_4_3
@pytest.mark.parametrize("is_of_one_vhost", [False, True])
def test_a_backup_brings_back_the_protection_of_a_vhost_from_deletion(new_place, rabbitmq, is_of_one_vhost):
    place = new_place(rabbitmq)
    protection = f"vhosts/{place.vhost}/deletion/protection"
    assert rabbitmq.api("POST", protection, {})[0] < 300
    exported = json.loads(run(place.binary, "definitions", "export", rabbitmq.url(), "-", *["--vhost", place.vhost] * is_of_one_vhost).stdout)
    if not is_of_one_vhost:
        exported = {"vhosts": [vhost for vhost in exported["vhosts"] if vhost["name"] == place.vhost]}
    file = write(place, "d.json", json.dumps(exported))
    rabbitmq.api("DELETE", protection)
    differences = place.warren("definitions", "diff", file, "--vhost", place.vhost)
    assert differences.returncode == 1 and "deletion protection" in differences.stdout, differences
    imported = place.warren("definitions", "import", file, "--yes")
    is_protected = rabbitmq.api("GET", f"vhosts/{place.vhost}")[1]["protected_from_deletion"]
    rabbitmq.api("DELETE", protection)
    assert imported.returncode == 0 and is_protected, imported


@pytest.mark.main
def test_an_ignore_file_may_begin_with_a_byte_order_mark(place):
    place.declare("lossy", "classic", max_length=5)
    assert place.warren("audit", "--fail-on", "note").returncode == 1
    assert place.warren("audit", "--fail-on", "note", "--ignore", write(place, "ignore", f"{BYTE_ORDER_MARK}* *\r\n")).returncode == 0


# Recordings and the history

@pytest.mark.main
def test_the_history_of_a_context_is_reported(place):
    place.warren("check", "--for", "1")
    report = place.warren("replay")
    assert report.returncode == 0 and place.vhost in report.stdout.splitlines()[0], report


@pytest.mark.main
def test_an_unpacked_recording_reads_the_same_with_crlf_empty_lines_and_no_last_newline(place):
    lines = gzip.decompress((RELEASED / "recording.jsonl.gz").read_bytes()).decode().splitlines()
    clean = run(place.binary, "replay", RELEASED / "recording.jsonl.gz")
    edited = run(place.binary, "replay", write(place, "edited.jsonl", BYTE_ORDER_MARK + "\r\n\r\n".join(lines)))
    assert "warren3@localhost was crashed" in clean.stdout and edited.stdout == clean.stdout, edited


@pytest.mark.main
def test_a_recording_with_an_overlong_line_is_refused(place):
    refused = run(place.binary, "replay", write(place, "long.gz", gzip.compress(b"x" * (65 << 20), compresslevel=1)))
    assert refused.returncode == 2 and "line 1 is longer than" in refused.stderr, refused


@pytest.mark.main
def test_a_check_starts_with_the_state_of_0_6_and_a_mute_that_it_does_not_know(place):
    shutil.copytree(RELEASED / "warren", place.folder / "warren", dirs_exist_ok=True)
    (place.folder / "warren/config.yaml").write_text(f"contexts: {{shop: {{url: '{place.broker.url()}', vhost: {place.vhost}}}}}")
    preferences = place.folder / "warren/console.json"
    preferences.write_text(preferences.read_text().replace("wait-limit-exceeded", "from-the-future"))
    checked = run(*tethered([place.binary, "check", "--context", "shop", "--for", "0", "--fail-on", "never"], place.environment))
    assert checked.returncode == 0, checked
    preferences.write_text("{oops}")
    refused = run(*tethered([place.binary, "check", "--context", "shop", "--for", "0"], place.environment))
    assert refused.returncode == 2 and "console.json:1" in refused.stderr, refused


# Addresses, forms and commands

@pytest.mark.main
@pytest.mark.parametrize("form", ["{}/api", "{}/api/", "{}/#/queues", "{} ", "{}/#/nodes/rabbit@host"])
def test_an_address_that_was_copied_from_a_browser_works(place, form):
    for address in (place.broker.url(), place.broker.url().removeprefix("http://")):
        listed = run(place.binary, "queues", "list", form.format(address), "--vhost", place.vhost)
        assert listed.returncode == 0, listed


@pytest.mark.main
def test_a_uri_that_ends_in_a_slash_is_explained(place):
    refused = run(place.binary, "perf", "--uri", place.broker.uri(""))
    assert refused.returncode == 2 and "a URI that ends in / names the empty vhost" in refused.stderr, refused


@pytest.mark.main
def test_a_password_in_an_amqp_address_gets_a_warning(place):
    done = place.messages("save", "q", "-", "--yes", "--amqp", place.uri)
    assert "shows in process lists" in done.stderr, done


@pytest.mark.main
def test_a_missing_configuration_is_named_with_a_file_of_a_similar_name(place):
    configuration = place.folder / "warren/config.yaml"
    configuration.rename(configuration.with_suffix(".yml"))
    refused = place.warren("queues", "list")
    assert all(words in refused.stderr for words in ("does not exist", "config.yml", str(configuration))), refused


@pytest.mark.main
def test_the_publish_form_keeps_headers_as_they_were_typed(place):
    with place.console("q") as console:
        console.press("P", "\tbody\t\t\t", "zip=01234 tel=+4930123 count=7", "\r")
        place.wait("q", 1)
    assert place.take("q")[0][1].headers == {"zip": "01234", "tel": "+4930123", "count": 7}


@pytest.mark.main
def test_the_notify_command_inherits_no_password(place):
    variables = place.folder / "variables"
    command = ["sh", "-c", f"env >{variables}.new && mv {variables}.new {variables}"]
    contexts = {"c": {"url": place.broker.url(), "vhost": place.vhost, "max_wait": {"q": "1s"}, "refresh": 0.5}}
    write(place, "warren/config.yaml", json.dumps({"notify": {"command": command}, "contexts": contexts}))
    place.publish("q", 1)
    secrets = {"WARREN_FROM_PASSWORD": "s3cret", "HTTPS_PROXY": "http://ops:s3cret@proxy.example:3128"}
    with subprocess.Popen(tethered([place.binary, "watch", "--context", "c"], {**place.environment, **secrets})) as watcher:
        try:
            eventually(variables.exists, "the notification")
        finally:
            watcher.terminate()
    assert "s3cret" not in variables.read_text() and "HTTPS_PROXY=http://proxy.example:3128\n" in variables.read_text()


def test_a_read_only_console_sends_only_get_to_a_cluster(cluster, binary, tmp_path):
    cluster.channel().queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
    with Link(cluster.ports["http"][0]) as link, Console(tmp_path, binary, link.url, "--read-only") as console:
        console.press("7")
        console.expect("orders")
        console.press(" ")
        eventually(lambda: console.press("") is None or sum("/timeline" in request for request in link.requests) > 5, "the timeline")
    assert {request.split()[0] for request in link.requests} == {"GET"}
