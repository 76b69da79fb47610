"""`warren messages publish` and `warren messages tail`, the publish form and `decode_command`, seen by another client."""
import base64
import contextlib
import io
import json
import signal
import subprocess

import pika
import pytest

from brokers import PATIENCE, eventually

on_both = pytest.mark.parametrize("product", ["warren", "rabbitmq"], ids=["warren", "4.3"])


@pytest.fixture
def product():
    return "warren"


@pytest.fixture
def release():
    return "4.3"


@pytest.fixture
def shop(place):
    """The queue `q` is bound to the exchange `shop` with `order.*`."""
    place.declare("q", "classic")
    place.bind("q", "shop", "order.*")
    return place


def publish(place, *words, given=b""):
    done = subprocess.run(place.command("publish", *words), input=given, capture_output=True, timeout=PATIENCE, check=False)
    return done.returncode, (done.stdout + done.stderr).decode()


def bodies(place, queue="q"):
    return [body for _, _, body in place.take(queue)]


@contextlib.contextmanager
def running(place, *words):
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    with subprocess.Popen(place.command(*words), bufsize=0, **pipes) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def tailing(place, *words):
    with running(place, "tail", *words) as process:
        while b"tailing" not in (line := process.stderr.readline()):
            assert line, "the tail did not begin"
        yield process


def ending(process):
    """The exit code, the printed messages and the standard error."""
    printed, errors = process.communicate(timeout=PATIENCE)
    return process.returncode, [json.loads(line) for line in printed.splitlines()], errors.decode()


def bound_queues(place):
    return {binding["destination"] for binding in place.api("GET", "exchanges", "/shop/bindings/source")}


@on_both
def test_a_message_arrives_with_every_property_and_header(shop):
    texts = {"content_encoding": "identity", "expiration": "600000", "message_id": "007", "type": "a b", "user_id": "guest", "app_id": "shop"}
    numbers = {"priority": 3, "timestamp": 1800000000}
    options = [f"--property={name}={value}" for name, value in {**texts, **numbers}.items()]
    options += ["--reply-to=answers", "--correlation-id=12", "--content-type=text/plain"]
    options += ["--header=zip=01234", "--header=count=7", "--header=note=two words", '--header=tags=["a",true]']
    assert publish(shop, "--exchange=shop", "--key=order.eu", "héllo", *options) == (0, "publish to shop: 1 message published\n")
    (method, properties, body), = shop.take("q")
    assert (method.exchange, method.routing_key, body.decode()) == ("shop", "order.eu", "héllo")
    assert {name: value for name, value in vars(properties).items() if value is not None} == {
        **texts, **numbers, "reply_to": "answers", "correlation_id": "12", "content_type": "text/plain", "delivery_mode": 2,
        "headers": {"zip": "01234", "count": 7, "note": "two words", "tags": ["a", True]}}


@pytest.mark.main
def test_bodies_come_from_a_file_or_standard_input_byte_for_byte(shop):
    binary = bytes(range(256)) * 1000
    (shop.folder / "body").write_bytes(binary)
    assert publish(shop, "q", "--file", shop.folder / "body", "--count=2")[0] == publish(shop, "q", given=binary)[0] == 0
    assert bodies(shop) == [binary] * 3
    assert publish(shop, "q", "--lines", given=b"\xef\xbb\xbfa\n\n\xff\r\nlast")[0] == 0
    assert publish(shop, "q", "--lines", "--count=2", "--rate=100", given=b"1\n2\n3\n")[0] == 0
    assert bodies(shop) == [b"a", b"", b"\xff", b"last", b"1", b"2"]
    log = (shop.folder / "warren/actions.jsonl").read_text()
    assert [record.get("count") for record in map(json.loads, log.splitlines())] == [None, 2, None, 1, None, 4, None, 2]


def test_a_line_is_published_before_the_next_is_written(shop):
    with running(shop, "publish", "q", "--lines") as process:
        process.stdin.write(b"first\n")
        shop.wait("q", 1)
        process.send_signal(signal.SIGINT)
        assert process.wait(PATIENCE) == 130 and b"1 message published; it was stopped" in process.stdout.read()


@on_both
def test_unroutable_and_refused_messages_are_counted_and_fail_the_command(shop):
    code, text = publish(shop, "--exchange=shop", "--key=refund", "x", "--count=3")
    assert code == 1 and "0 messages published; 3 unroutable" in text
    shop.declare("full", "classic", max_length=3, overflow="reject-publish")
    code, text = publish(shop, "full", "--lines", "--yes", given=b"1\n2\n3\n4\n5\n")
    assert code == 1 and "3 messages published; 2 refused by the broker, beginning with message 4" in text
    assert bodies(shop, "full") == [b"1", b"2", b"3"]
    code, text = publish(shop, "q", "x", "--property=user_id=another")
    assert code == 1 and "0 messages published" in text and "406" in text


def test_lines_push_messages_out_of_a_queue_only_if_that_is_accepted(shop):
    shop.declare("short", "classic", max_length=3)
    assert publish(shop, "short", "--lines", given=b"1\n2\n")[0] == 0
    code, text = publish(shop, "short", "--lines", "--yes", given=b"3\n4\n5\n")
    assert code == 1 and "drops 2 messages" in text and shop.ready("short") == 2
    assert publish(shop, "short", "--lines", "--yes", "--accept=lost-messages", given=b"3\n4\n5\n")[0] == 0
    assert bodies(shop, "short") == [b"3", b"4", b"5"]


def test_mistakes_a_dry_run_and_the_lock_publish_nothing(shop):
    mistakes = {
        "Did you mean reply_to?": ["q", "x", "--property=replyto=a"], "not name=value": ["q", "x", "--header=a"],
        "cannot be read": ["q", "--file", shop.folder], "leave out the body": ["q", "x", "--lines"],
        "does not exist": ["--exchange=gone", "x"], "at most 255 bytes": ["--exchange=shop", "--key", "k" * 256, "x"],
        "--rate must be": ["q", "x", "--rate=0"], "not UTF-8": ["q", "a\udcffb"]}
    for reason, words in mistakes.items():
        code, text = publish(shop, *words)
        assert code == 2 and reason in text, text
    assert publish(shop, "q", "x", "--dry-run")[0] == 0
    shop.configure(locked=True)
    assert publish(shop, "q", "x")[0] == shop.messages("tail", "q").returncode == 77
    assert shop.ready("q") == 0


@on_both
def test_an_rpc_service_is_called_from_the_shell(shop):
    with running(shop, "publish", "q", "--lines", "--wait-for-reply", "--timeout=10m") as process:
        process.stdin.write(b"one\ntwo\n")
        shop.wait("q", 2)
        requests = shop.take("q")
        for _, request, body in requests:
            shop.channel.basic_publish("", request.reply_to, body.upper(), pika.BasicProperties(correlation_id=request.correlation_id))
        code, replies, _ = ending(process)
    assert code == 0 and len({request.correlation_id for _, request, _ in requests}) == 2
    assert [(reply["properties"]["correlation_id"], reply["body"]) for reply in replies] == [
        (request.correlation_id, body.decode().upper()) for _, request, body in requests]
    code, text = publish(shop, "q", "nobody listens", "--wait-for-reply", "--timeout=1s")
    assert code == 1 and "no reply came in time for 1 request" in text


@on_both
def test_the_tail_of_an_exchange_can_be_restored(shop):
    large = b"\x00\x1b[2J" * 40_000
    with tailing(shop, "--exchange=shop", "--count=2001") as tail:
        shop.publish("refund.eu", 1, "shop")
        shop.channel.basic_publish("shop", "order.eu", large, pika.BasicProperties(headers={"title": "\x9b2J"}))
        shop.wait("q", 1)
        shop.publish("order.us", 2000, "shop")
        printed, errors = tail.communicate(timeout=PATIENCE)
    assert tail.returncode == 0 and b"2,001 messages printed, 0 skipped" in errors and printed.isascii()
    assert base64.b64decode(json.loads(printed.splitlines()[0])["body_base64"]) == large
    file = shop.folder / "tail.jsonl"
    file.write_bytes(printed)
    assert "QUEUE is missing" in shop.messages("restore", file, "--yes").stderr
    shop.declare("copy", "classic")
    assert shop.messages("restore", file, "copy", "--yes").returncode == 0
    assert bodies(shop, "copy") == bodies(shop)


@pytest.mark.main
def test_the_tail_of_a_queue_shows_what_its_bindings_bring_and_takes_nothing(shop):
    shop.declare("other", "classic")
    shop.bind("other", "shop", "refund.*")
    shop.channel.queue_bind("q", "amq.headers", arguments={"tenant": "eu"})
    with tailing(shop, "q") as tail:
        shop.publish("order.eu", 1, "shop")
        shop.publish("refund.eu", 1, "shop")
        shop.publish("q", 1)
        shop.publish("european", 1, "amq.headers", headers={"tenant": "eu"})
        shop.publish("american", 1, "amq.headers", headers={"tenant": "us"})
        seen = [json.loads(tail.stdout.readline()) for _ in range(2)]
        tail.send_signal(signal.SIGINT)
        code, rest, errors = ending(tail)
    assert [(message["queue"], message["body"]) for message in seen + rest] == [("q", "order.eu 0"), ("q", "european 0")]
    assert code == 130 and "the default exchange" in errors and "2 messages printed, 0 skipped" in errors
    assert shop.ready("q") == 3 and bound_queues(shop) == {"q", "other"}
    assert shop.messages("tail", "q", "--for=1s").returncode == 0


@on_both
@pytest.mark.parametrize("end", ["closed pipe", "signal"])
def test_the_end_of_a_tail_causes_no_nack_even_if_nobody_reads_it(shop, end):
    shop.channel.confirm_delivery()
    with tailing(shop, "--exchange=shop") as tail:
        # More than a pipe holds.
        shop.publish("order.eu", 200, "shop", size=1000)
        tail.stdout.close() if end == "closed pipe" else tail.terminate()
        # A nack raises an exception.
        eventually(lambda: shop.channel.basic_publish("shop", "order.eu", "busy") or tail.poll() is not None, "the end of the tail")
        assert tail.returncode == (0 if end == "closed pipe" else 143) and b"printed" in tail.stderr.read()
    assert bound_queues(shop) == {"q"}


def test_a_tail_counts_every_message_that_its_slow_reader_misses(shop):
    shop.policy("short", "^q$", {"max-length": 1})
    with tailing(shop, "--exchange=shop") as tail:
        def backlog():
            return sum(queue["messages"] for queue in shop.api("GET", "queues") if queue["name"] != "q")

        # The tail's buffer has 128 MiB.
        for _ in range(20):
            shop.publish("order.eu", 1, "shop", size=10 << 20)
            eventually(lambda: backlog() == 0, "the delivery")
        lines = io.BufferedReader(tail.stdout)
        # With the second line, the tail has emptied its buffer.
        printed = [len(lines.readline()) for _ in range(2)]
        shop.publish("order.last", 1, "shop")
        while b"order.last" not in (line := lines.readline()):
            assert line
            printed.append(len(line))
        tail.terminate()
        errors = tail.stderr.read().decode()
    assert len(printed) < 20 and f"{len(printed) + 1} messages printed, {20 - len(printed)} skipped" in errors, errors


def test_the_publish_form_sets_properties(shop):
    with shop.console("q") as console:
        console.press("P", "\tbody\t\t\t\t", "answers\t12\t", "priority=3 message_id=7", "\r")
        shop.wait("q", 1)
    (_, properties, _), = shop.take("q")
    assert (properties.reply_to, properties.correlation_id, properties.priority, properties.message_id) == ("answers", "12", 3, "7")
    assert not properties.headers


def test_the_console_tails_a_queue_and_decodes_only_the_open_message(shop):
    runs = shop.folder / "runs"
    script = 'echo run >> "$0"; printf "%s is " "$WARREN_MESSAGE_TYPE"; base64'
    shop.configure(decode_command=["sh", "-c", script, str(runs)])
    with shop.console("q") as console:
        console.press("\x14")
        console.expect("Tail q")
        console.press("\r")
        console.expect("following")
        for _ in range(2):
            shop.channel.basic_publish("shop", "order.eu", b"\x00\xff\x01", pika.BasicProperties(type="Order;$(true)"))
        console.expect("2 received")
        assert not runs.exists()
        console.press("\r")
        console.expect("Order;$(true) is AP8B")
    assert runs.read_text() == "run\n" and bodies(shop) == [b"\x00\xff\x01"] * 2
