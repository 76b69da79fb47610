"""Faults of the past: the management API, names and the log."""
import http.client
import json
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

from amqp import PATIENCE, QUEUE_DECLARE_OK, Closed, declare, method, short_string, table
from brokers import authorization, eventually

# An e with an acute accent as one character, and as a letter and an accent. For RabbitMQ names are bytes.
TWINS = "caf\u00e9", "cafe\u0301"


def test_queues_whose_names_look_alike_are_two(new_warren):
    client = new_warren().start().client()
    for name in TWINS:
        client.declare(name)
    client.confirms()
    client.publish_and_wait(TWINS[0], b"for the first")
    assert client.get(TWINS[1]) is None


def test_virtual_hosts_whose_names_look_alike_are_two(new_warren):
    broker = new_warren().start()
    for name in TWINS:
        broker.api("PUT", "vhosts/" + urllib.parse.quote(name), {})
    assert {vhost["name"] for vhost in broker.api("GET", "vhosts")[1]} == {"/", *TWINS}


def test_a_publish_over_http_whose_properties_exceed_a_frame_is_refused_and_blocks_no_queue(cluster):
    client = cluster.client(0)
    client.declare("orders")
    texts = "content_type", "content_encoding", "correlation_id", "reply_to", "message_id", "type", "app_id", "cluster_id"
    properties = {**dict.fromkeys(texts, "x" * 255), "headers": {"note": "x" * 129900}}
    message = {"properties": properties, "routing_key": "orders", "payload": "order", "payload_encoding": "string"}
    assert cluster.api("POST", "exchanges/%2F/amq.default/publish", message)[0] != 200
    client.confirms()
    client.publish_and_wait("orders", b"ordinary")
    assert cluster.client(1).get("orders").body == b"ordinary"


def test_a_client_that_is_refused_while_it_still_sends_hears_why(new_warren):
    """These connections end with the answer."""
    broker = new_warren().start()
    assert broker.http("PUT", "queues/%2F/q", bytes(20_000_000), login="guest:x")[0] == 401
    assert broker.http("PUT", "queues/%2F/q", bytes(40_000_000))[0] == 413
    assert broker.http("PUT", "queues/%2F/q", bytes(20_000))[0] == 400


def test_pages_of_other_sites_are_refused_while_curl_and_the_named_user_work(new_warren, tmp_path):
    (tmp_path / "password").write_text("first line\nsecond line\n")
    broker = new_warren("--http-host", "mq.example.com", "--user", "ops", "--password-file", tmp_path / "password").start()

    def put(name, headers={}, login="guest:guest"):
        """The status, and whether the queue is there."""
        connection = http.client.HTTPConnection("127.0.0.1", broker.ports["http"][0], timeout=PATIENCE)
        connection.request("PUT", f"/api/queues/%2F/{name}", "{}", {"Authorization": authorization(login), **headers})
        return connection.getresponse().status, broker.http("GET", f"queues/%2F/{name}")[0] == 200

    page = {"Origin": "https://other.example"}
    assert put("form", {**page, "Content-Type": "text/plain"}) == (403, False)
    assert put("json", {**page, "Content-Type": "application/json"}) == (201, True)
    assert put("unknown-host", {"Host": "other.example"}) == (421, False)
    assert put("known-host", {"Host": "mq.example.com:15672"}) == (201, True)
    assert put("curl", {"Content-Type": "application/x-www-form-urlencoded"}) == (201, True)
    assert put("user", login="ops:first line") == (201, True)
    assert put("other-password", login="ops:second line") == (401, False)


def test_a_broker_goes_on_when_20000_consumers_leave_while_one_of_their_queues_is_listed(new_warren):
    def consume(queue, tag):
        return method((60, 20), b"\0\0" + short_string(queue) + short_string(tag) + b"\x08" + table({}))

    def ask():
        while not stop.is_set():
            answers.append(broker.http("GET", "queues/%2F/few")[0])

    broker, stop, answers = new_warren().start(), threading.Event(), []
    client = broker.client()
    client.declare("many")
    client.declare("few")
    for start in range(0, 20_000, 1000):
        client.send(b"".join(consume("many", f"c{number}") for number in range(start, start + 1000)))
    client.send(consume("few", "last"))
    client.ready("few")
    with ThreadPoolExecutor(4) as pool:
        try:
            askers = [pool.submit(ask) for _ in range(4)]
            eventually(lambda: len(answers) >= 100, "the first answers")
            client.close()
            eventually(lambda: not any(queue["consumers"] for queue in broker.api("GET", "queues")[1]), "the end of the consumers")
        finally:
            stop.set()
            for asker in askers:
                asker.result()
    assert broker.is_running()


@pytest.mark.release
def test_a_list_of_20000_queues_takes_at_most_three_times_the_processor_time_of_python(new_warren):
    broker, count = new_warren().start(), 20_000
    client = broker.client()
    client.send(b"".join(declare(f"queue-{number}", durable=False) for number in range(count)))
    for _ in range(count):
        client.wait(QUEUE_DECLARE_OK)
    memory, cpu_s = broker.memory(), broker.cpu_s()
    _, answer = broker.http("GET", "queues")
    broker_s, grown = broker.cpu_s() - cpu_s, broker.memory() - memory

    queues, start = json.loads(answer), time.process_time()
    json.dumps(queues)
    python_s = time.process_time() - start
    print(f"{len(answer) // 1_000_000} MB of JSON: {broker_s:.1f} s and {grown} MB more memory; Python {python_s:.1f} s")
    assert broker_s <= 3 * python_s


def test_the_log_names_each_kind_of_event_counts_repeats_and_has_no_password_or_control_character(new_warren):
    broker, secret = new_warren().start(), "hunter2-secret"
    for _ in range(3):
        assert broker.http("GET", "overview", login=f"mallory\x1b[2J:{secret}")[0] == 401
    client = broker.client()
    for _ in range(40):
        with pytest.raises(Closed):
            client.declare("missing", passive=True)
        client.open_channel()
    broker.stop()
    log = broker.log()
    assert "refused to log in 'mallory" in log
    assert "(2 more times)" in log or "(once more)" in log
    assert "NOT_FOUND - no queue 'missing'" in log
    assert log.count("\n") < 20
    assert secret not in log and "\x1b" not in log
