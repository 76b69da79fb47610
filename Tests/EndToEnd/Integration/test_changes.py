"""What `warren queues` and the other changing commands print, log and exit with, in a dry run and in a real one."""
import contextlib
import json
import shlex
import socket
import struct
import threading

import pika
import pytest

from brokers import eventually, free_port, run, tethered
from link import Link
from terminal import Console
from test_consequences import on

pytestmark = pytest.mark.usefixtures("release")


def both_runs(place, *words):
    """A dry run and then the real one, which must exit alike."""
    dry, real = (place.warren(*words, "--yes", *option) for option in (["--dry-run"], []))
    assert dry.returncode == real.returncode, (dry, real)
    return dry, real


def logged(place):
    return [json.loads(line) for line in (place.folder / "warren/actions.jsonl").read_text().splitlines()]


def fill(place, queue, count, kind="classic", **arguments):
    place.declare(queue, kind, **arguments)
    place.publish(queue, count)


@on("4.3")
def test_an_empty_queue_does_not_stop_a_purge_with_a_copy(place):
    fill(place, "empty", 0)
    fill(place, "full", 30)
    _, real = both_runs(place, "queues", "purge", "empty", "full", "--keep-copy")
    assert real.returncode == 0 and place.ready("full") == 0, real


@on("4.3")
@pytest.mark.parametrize("kind, reason", [("classic", "exclusive consumer"), ("quorum", "single active consumer")])
def test_a_copy_that_would_get_no_message_is_refused_beforehand(place, kind, reason):
    fill(place, "jobs", 5, kind, **({"single_active_consumer": True} if kind == "quorum" else {}))
    place.channel.basic_qos(prefetch_count=1)
    place.channel.basic_consume("jobs", lambda *_: None, exclusive=kind == "classic")
    eventually(lambda: (queue := place.api("GET", "queues", "/jobs")).get("consumer_details") and queue.get("messages_ready"), "the statistics")
    dry, _ = both_runs(place, "queues", "purge", "jobs", "--keep-copy")
    assert dry.returncode == 1 and reason in dry.stderr and place.ready("jobs") == 4, dry


@on("3.13", "4.3")
@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_a_purge_reports_and_logs_the_true_count(place, kind):
    fill(place, "idle", 0, kind)
    eventually(lambda: "messages" in place.api("GET", "queues", "/idle"), "the statistics")
    place.publish("idle", 500)
    done = place.warren("queues", "purge", "idle", "--yes")
    assert done.stdout == "purge idle: 500 messages deleted\n" and "statistics up to" in done.stderr, done
    assert logged(place)[-1]["count"] == 500
    assert kind == "quorum" or "500 ready will be deleted" in done.stderr


@on()
@pytest.mark.parametrize("leads_to", ["nothing", "another broker"])
def test_without_a_proven_amqp_address_the_count_is_called_an_estimate(place, new_warren, leads_to):
    other = new_warren("--ephemeral").start()
    other.api("PUT", f"vhosts/{place.vhost}", {})
    with pika.BlockingConnection(pika.URLParameters(other.uri(place.vhost))) as connection:
        channel = connection.channel()
        channel.queue_declare("jobs", durable=True)
        channel.basic_publish("", "jobs", b"not meant")
        fill(place, "jobs", 7)
        port = free_port() if leads_to == "nothing" else other.ports["amqp"][0]
        done = place.warren("queues", "purge", "jobs", "--yes", "--amqp", f"amqp://127.0.0.1:{port}")
        assert channel.queue_declare("jobs", passive=True).method.message_count == 1
    assert "about 7 messages deleted (an estimate" in done.stdout and place.ready("jobs") == 0, done
    assert logged(place)[-1]["estimatedCount"] == 7 and "count" not in logged(place)[-1]


@contextlib.contextmanager
def losing_the_answer_to_a_purge(port):
    """Relays one AMQP connection, and cuts it in place of queue.purge-ok. Yields its port."""
    purge_ok = struct.pack("!IHH", 8, 50, 31)

    def copy(source, target):
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and purge_ok not in data:
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def relay():
        with listener.accept()[0] as client, socket.create_connection(("127.0.0.1", port)) as broker:
            threading.Thread(target=copy, args=(client, broker), daemon=True).start()
            copy(broker, client)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=relay, daemon=True).start()
        yield listener.getsockname()[1]


@on()
@pytest.mark.parametrize("protocol", ["AMQP", "HTTP"])
def test_a_purge_whose_outcome_is_unknown_is_not_repeated_and_the_rest_is_named(place, protocol):
    for queue in "first", "second":
        fill(place, queue, 3)
    ports = place.broker.ports
    amqp = losing_the_answer_to_a_purge(ports["amqp"][0]) if protocol == "AMQP" else contextlib.nullcontext(free_port())
    with amqp as port, Link(ports["http"][0], route=lambda path: 504 if path.endswith("/contents") else path) as link:
        place.configure(url=link.url)
        done = place.warren("queues", "purge", "first", "second", "--yes", "--amqp", f"amqp://127.0.0.1:{port}")
    assert done.returncode == 69 and "purge first: result unknown" in done.stderr and "not begun: purge second" in done.stderr, done
    assert sum(request.startswith("DELETE") for request in link.requests) == (protocol == "HTTP")
    assert [entry["outcome"] for entry in logged(place)] == ["requested", "unknown"] and place.ready("second") == 3


@on("3.13", "4.3")
def test_a_deployment_can_declare_its_queues_again(place):
    for words in ["orders", "--type", "quorum", "--dead-letter-queue"], ["plain"], ["now", "--message-ttl", "0"]:
        first, second = (both_runs(place, "queues", "declare", *words)[1] for _ in range(2))
        assert (first.returncode, second.returncode) == (0, 0) and "already exists with these settings" in second.stdout, (first, second)

    place.declare("jobs", "classic", max_length=100)
    dry, _ = both_runs(place, "queues", "declare", "jobs", "--max-length", "100")
    assert dry.returncode == 1 and 'x-overflow is unset instead of "reject-publish"' in dry.stderr and not dry.stdout, dry

    done = place.warren("queues", "declare", "capped", "--max-length", "100")
    assert "must declare it with x-max-length=100 x-overflow=reject-publish" in done.stdout, done


@on("4.3")
def test_a_dry_run_knows_the_permissions_of_an_administrator_and_says_so_if_it_cannot(place):
    fill(place, "jobs", 3)
    place.log_in_as_operator(tags="administrator")
    place.api("PUT", "permissions", f"/{place.vhost}", {"configure": "^$", "write": ".*", "read": "^other$"})
    for words in ["queues", "purge", "jobs"], ["queues", "declare", "new"]:
        dry, _ = both_runs(place, *words)
        assert dry.returncode == 77 and "permission" in dry.stderr, dry
    place.log_in_as_operator(tags="management")
    assert "may still refuse" in place.warren("queues", "purge", "jobs", "--dry-run").stderr


@on()
def test_an_action_log_that_cannot_be_written_is_named_with_a_way_to_go_on(place):
    fill(place, "jobs", 3)
    place.environment["XDG_STATE_HOME"] = "/dev/null/state"
    _, real = both_runs(place, "queues", "purge", "jobs")
    assert real.returncode == 74 and "/dev/null/state/warren/actions.jsonl" in real.stderr and "XDG_STATE_HOME" in real.stderr, real
    assert place.ready("jobs") == 3


def purge_on_small_disk(place, *options, before="true"):
    """Purges `big` with Warren's files on a disk of 2 MiB. Returns the result, the free bytes and the number of saved messages."""
    disk = place.folder / "small"
    disk.mkdir(exist_ok=True)
    mount = f"mount -t tmpfs -o size=2m small {disk}"
    if run("unshare", "-rm", "sh", "-c", mount).returncode != 0:
        pytest.skip("this user may not mount a file system in a namespace")
    purge = tethered([place.binary, "queues", "purge", "big", "--yes", *options, "--context", place.vhost], place.environment | {"XDG_STATE_HOME": disk})
    script = f"{mount}; cd {disk}; {before}; {shlex.join(purge)}; status=$?; df -B1 --output=avail .; cat warren/copies/*/* | wc -l; exit $status"
    done = run("unshare", "-rm", "sh", "-c", script)
    return done, *map(int, done.stdout.split()[-2:])


@on("4.3")
def test_a_copy_that_cannot_fit_and_a_full_disk_are_refused_beforehand(place):
    for _ in range(2):
        fill(place, "big", 6_000)
    for dry_run in ["--dry-run"], []:
        done, _, saved = purge_on_small_disk(place, "--keep-copy", *dry_run)
        assert done.returncode == 74 and "too full" in done.stderr and saved == 0, done
        done, _, _ = purge_on_small_disk(place, *dry_run, before="cat /dev/zero >rest")
        assert done.returncode == 74 and "XDG_STATE_HOME" in done.stderr, done
    assert place.ready("big") == 12_000


@on("4.3")
def test_a_copy_that_is_larger_than_its_estimate_stops_before_the_disk_is_full(place):
    place.declare("big", "classic")
    place.publish("big", 3_000, headers={"trace": "x" * 1_500})
    done, free, saved = purge_on_small_disk(place, "--keep-copy")
    assert done.returncode == 74 and free > 150_000, done
    place.wait("big", 3_000 - saved)


@pytest.mark.long
@pytest.mark.parametrize("release", ["4.3"], indirect=True)
def test_no_command_changes_definitions_without_a_majority(new_rabbitmq, release, new_place):
    broker = new_rabbitmq(release, "--nodes", "3").start()
    place = new_place(broker)
    fill(place, "jobs", 3)
    (place.folder / "file").write_text(json.dumps({"queues": [{"vhost": place.vhost, "name": "new", "durable": True}]}))
    for node in 1, 2:
        broker.hurt(node, "crash")
    eventually(lambda: sum(node["running"] for node in broker.api("GET", "nodes")[1]) == 1, "the loss of the majority")
    results = [both_runs(place, *words)[1] for words in (["queues", "declare", "new"], ["messages", "convert", "jobs"])]
    results.append(place.warren("definitions", "import", place.folder / "file", "--yes"))
    purge = place.warren("queues", "purge", "jobs", "--yes")
    broker.start_nodes([1, 2])
    assert all(done.returncode == 1 and "no majority: 1 of 3" in done.stderr for done in results), results
    assert purge.returncode == 0 and "3 messages deleted" in purge.stdout, purge


@on("4.3", warren=False)
def test_a_look_without_a_copy_keeps_dead_letters_that_failed_more_often_than_their_new_queue_allows(place):
    place.declare("dead", "quorum")
    place.declare("other", "classic")
    fill(place, "work", 1, "quorum", delivery_limit=-1, dead_letter_exchange="", dead_letter_routing_key="dead")
    for requeue in [True] * 24 + [False]:
        place.channel.basic_reject(eventually(lambda: place.channel.basic_get("work")[0], "the message").delivery_tag, requeue)
    place.wait("dead", 1)
    done = place.messages("move", "dead", "--to", "other", "--only", "key=none", "--no-copy", "--yes")
    assert done.returncode == 0, done
    assert place.ready("dead") == 1


def test_an_empty_stream_can_be_deleted(rabbitmq, new_place):
    place = new_place(rabbitmq)
    place.declare("events", "stream")
    place.wait_for_statistics("events", 0)
    result = place.warren("queues", "delete", "events", "--yes")
    assert result.returncode == 0 and place.api("GET", "queues") == [], result
