"""A command does what its verb says. Any other harm is avoided, or left out with status 1, unless it is accepted by its name."""
import json

import pika
import pytest

from brokers import eventually, free_port, run, tethered
from link import Tap
from terminal import Console
from test_consequences import poisoned_dead_letter_queue, succeeds

CTRL_D, UP = "\x04", "\x1bOA"
pytestmark = pytest.mark.usefixtures("release")
on_4_3 = pytest.mark.parametrize("product, release", [("rabbitmq", "4.3")], indirect=["release"])
on_warren = pytest.mark.parametrize("product, release", [("warren", "3.10")], indirect=["release"])
on_both = pytest.mark.parametrize("product, release", [("warren", "3.10"), ("rabbitmq", "4.3")], indirect=["release"])


def bodies(place, queue):
    return [body.decode().strip() for _, _, body in place.take(queue)]


def numbered(key, count):
    return [f"{key} {number}" for number in range(count)]


def classic_queues(place, *names):
    for name in names:
        place.declare(name, "classic")


def import_definitions(place, *options, **definitions):
    file = place.folder / "definitions.json"
    file.write_text(json.dumps(definitions))
    return place.warren("definitions", "import", file, *options)


# Looking

@on_4_3
def test_a_look_leaves_poison_messages_in_their_queue_and_no_policy_behind(place):
    poisoned_dead_letter_queue(place)
    succeeds(place, "save", "dead", place.folder / "file")
    assert place.api("GET", "policies") == [] and bodies(place, "dead") == numbered("work", 3)


@pytest.mark.parametrize("product, release", [
    ("warren", "3.10"), ("rabbitmq", "3.10"), ("rabbitmq", "4.3"),
    *(pytest.param("rabbitmq", release, marks=pytest.mark.long) for release in ["3.13", "4.0", "4.2"])], indirect=["release"])
def test_a_look_keeps_the_order_of_a_quorum_queue(place):
    place.declare("orders", "quorum")
    place.publish("orders", 300)
    place.wait("orders", 300)
    succeeds(place, "save", "orders", place.folder / "file")
    assert bodies(place, "orders") == numbered("orders", 300)


@on_4_3
def test_a_browser_puts_messages_back_before_the_consumer_timeout_of_their_queue(place):
    place.policy("hasty", "^jobs$", {"consumer-timeout": 5_000})
    place.declare("jobs", "quorum")
    place.publish("jobs", 3)
    with place.console("jobs") as console:
        console.press("m")
        console.expect("go back after 3")
        console.press("\r")
        eventually(lambda: console.press("", wait=0.05) is None or place.ready("jobs") == 0, "the reading")
        eventually(lambda: console.press("", wait=0.05) is None or place.ready("jobs") == 3, "the requeue")
        console.expect("were put back after 3 seconds")
    assert b"406" not in console.written and bodies(place, "jobs") == numbered("jobs", 3)


# Moving

@on_both
def test_a_message_whose_headers_would_not_fit_stays_and_is_named_and_the_others_move(place):
    classic_queues(place, "dead", "work")
    death = {"count": 1, "reason": "rejected", "queue": "work", "exchange": "", "routing-keys": ["work"]}
    for number in range(5):
        headers = {"x-death": [death], "trace": "x" * (130_930 if number == 2 else 1)}
        place.channel.basic_publish("", "dead", str(number), pika.BasicProperties(headers=headers))
    place.wait("dead", 5)
    for moved in "4 messages moved", "0 messages moved":
        done = place.messages("move", "dead", "--to-origin", "--yes")
        assert done.returncode == 1 and moved in done.stdout and "bytes of headers" in done.stdout, done
    assert (bodies(place, "work"), place.ready("dead")) == (["0", "1", "3", "4"], 1)


@on_4_3
def test_a_body_that_the_target_refuses_stays_and_is_named_and_the_others_move(place, new_place, warren):
    old = new_place(warren)
    old.declare("jobs", "classic")
    place.declare("jobs", "classic")
    for number in range(5):
        old.channel.basic_publish("", "jobs", str(number).ljust(17 << 20 if number == 2 else 1))
    old.wait("jobs", 5)
    done = old.messages("move", "jobs", "--to", f"{place.vhost}:jobs", "--yes")
    assert done.returncode == 1 and "4 messages moved" in done.stdout and "message 3, with a body" in done.stdout, done
    assert (bodies(place, "jobs"), old.ready("jobs")) == (["0", "1", "3", "4"], 1)


@on_warren
@pytest.mark.parametrize("only", [
    "!total>1k", "!total>1,000", "!error='timeout'", "!error=“timeout”", "!error==timeout", "!error=timeout\t!total>1", "!eror=timeout"])
def test_a_negated_condition_that_is_mistyped_or_names_no_field_moves_nothing(place, only):
    classic_queues(place, "old", "new")
    for _ in range(3):
        place.channel.basic_publish("", "old", '{"total": 5000}', pika.BasicProperties(headers={"error": "timeout"}))
    place.wait("old", 3)
    done = place.messages("move", "old", "--to", "new", "--only", only, "--yes")
    assert (place.ready("new"), place.ready("old")) == (0, 3), done


@on_both
def test_tasks_that_are_sent_back_can_still_be_retried_through_their_exchange_and_key(place):
    place.declare("dead", "classic")
    place.declare("tasks", "classic", dead_letter_exchange="", dead_letter_routing_key="dead")
    place.declare("audit", "classic")
    for queue in "tasks", "audit":
        place.bind(queue, "shop")
    place.publish("task.mail", 3, "shop", headers={"lang": "py", "task": "mail", "id": "1", "retries": 0})
    place.read("tasks", 3, then="reject")
    place.wait("dead", 3)
    succeeds(place, "move", "dead", "--to-origin")
    for method, _, body in place.take("tasks"):
        place.channel.basic_publish(method.exchange, method.routing_key, body)
    place.wait("tasks", 3)
    assert place.ready("audit") == 3


@on_4_3
def test_a_user_who_may_not_measure_a_limited_target_is_told_which_permission_is_missing(place):
    place.declare("old", "classic")
    place.declare("new", "classic", max_length=10)
    place.publish("old", 3)
    place.log_in_as_operator()
    place.api("PUT", "permissions", f"/{place.vhost}", {"configure": "^$", "write": "^amq.default$", "read": "^old$"})
    done = place.messages("move", "old", "--to", "new", "--yes")
    assert done.returncode != 0 and "permission for new" in done.stdout + done.stderr and place.ready("old") == 3, done


@on_warren
def test_a_move_at_a_rate_does_not_keep_large_messages_in_memory(place):
    classic_queues(place, "old", "new")
    place.publish("old", 100)
    place.publish("old", 200, size=1_000_000)
    measure = "import resource, subprocess, sys; subprocess.run(sys.argv[1:]); print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)"
    done = place.messages("move", "old", "--to", "new", "--rate", "100", "--yes", before=["python3", "-c", measure])
    assert place.ready("new") == 300 and int(done.stdout.split()[-1]) < 130_000, done


@on_warren
def test_a_limit_that_is_set_during_a_move_drops_no_message_without_a_copy(place):
    classic_queues(place, "old", "new")
    place.publish("old", 300)
    publishes = []

    def limit_after_100(method):
        publishes.extend([method] * (method == (60, 40)))
        if len(publishes) == 100:
            place.policy("limit", "^new$", {"max-length": 120})

    with Tap(place.broker.ports["amqp"][0], limit_after_100) as tap:
        done = place.messages("move", "old", "--to", "new", "--yes", "--amqp", tap.uri)
    (copy,) = place.folder.glob("warren/copies/*/*")
    copied = {json.loads(line)["body"] for line in copy.read_text().splitlines()}
    assert done.returncode == 1 and str(copy) in done.stdout and place.ready("new") == 120, done
    assert copied | {*bodies(place, "old"), *bodies(place, "new")} == set(numbered("old", 300))


@on_warren
def test_the_browser_moves_at_a_rate_and_keeps_a_copy_of_what_it_deletes(place):
    classic_queues(place, "old", "new")
    place.publish("old", 3)
    with place.console("old") as console:
        console.press("m", "", "\r")
        console.expect("holds 3")
        console.press("\r", "M")
        console.expect("per second")
        console.press("\x1b", CTRL_D)
        console.expect("[ ]", "copy")
        console.press(UP, " ")
        console.expect("[x]")
        console.press("y")
        (copy,) = eventually(lambda: console.press("") is None or list(place.folder.glob("warren/copies/*/*")), "the copy")
        console.expect("message 2 in old")
    assert [json.loads(line)["body"] for line in copy.read_text().splitlines()] == ["old 0"]


# Purges and copies

@on_4_3
def test_a_purge_leaves_the_dead_letters_that_a_queue_keeps_for_a_missing_target(place):
    place.declare("orders", "quorum", dead_letter_exchange="later", dead_letter_strategy="at-least-once", overflow="reject-publish")
    place.publish("orders", 30)
    for _ in range(20):
        place.channel.basic_reject(eventually(lambda: place.channel.basic_get("orders")[0], "a message").delivery_tag, requeue=False)
    assert place.warren("queues", "purge", "orders", "--yes").returncode == 0
    place.wait_for_statistics("orders", 0)
    eventually(lambda: place.api("GET", "queues", "/orders")["messages"] == 20, "the dead letters in the statistics")


@on_warren
def test_in_a_container_without_a_volume_work_that_needs_a_copy_is_refused(place):
    classic_queues(place, "old", "plain")
    place.declare("brief", "classic", message_ttl=60_000)
    place.publish("old", 3)
    state = place.folder / "state"
    state.mkdir()
    # The mounts of a new namespace make the state a part of "/", or a volume.
    def warren(*words, has_volume=False):
        variables = {**place.environment, "WARREN_COPIES_NEED_VOLUME": 1, "XDG_STATE_HOME": state}
        command = tethered([place.binary, *words, "--yes", "--context", place.vhost], variables)
        mount = f"mount -t tmpfs volume {state} && " if has_volume else ""
        return run("unshare", "--map-root-user", "--mount", "sh", "-c", mount + 'exec "$@"', "sh", *command)

    if state.stat().st_dev != place.folder.parents[-1].stat().st_dev or run("unshare", "--map-root-user", "--mount", "true").returncode:
        pytest.skip("this needs a temporary folder on the root file system, and mount namespaces")
    for words in ["queues", "purge", "old", "--keep-copy"], ["messages", "move", "old", "--to", "brief"]:
        refused = warren(*words)
        assert refused.returncode != 0 and "mount a volume" in refused.stdout + refused.stderr and place.ready("old") == 3, refused
    assert warren("messages", "move", "old", "--to", "plain", "--count", "1").returncode == 0
    assert warren("queues", "purge", "old", "--keep-copy", has_volume=True).returncode == 0 and place.ready("old") == 0


# Declaring and importing

@on_both
def test_a_queue_whose_dead_letter_queue_is_set_by_policy_can_be_declared_by_its_application(place):
    done = place.warren("queues", "declare", "work", "--type", "quorum", "--dead-letter-queue", "--by-policy", "--yes")
    assert done.returncode == 0, done
    place.declare("work", "quorum")
    place.publish("work", 1)
    place.read("work", 1, then="reject")
    place.wait("work.dlq", 1)


@on_warren
def test_the_form_names_the_arguments_that_applications_must_send(place):
    place.declare("first", "classic")
    with Console(place.folder, place.binary, "--context", place.vhost) as console:
        console.press("2")
        console.expect("first")
        console.press("c", "work\t\t \t ")
        console.expect("Creates work.dlq", "x-dead-letter-exchange", "by policy")


@on_both
def test_a_limit_that_refuses_publishes_drops_nothing_of_the_backlog(place):
    place.declare("jobs", "classic")
    place.publish("jobs", 100)
    policy = {"vhost": place.vhost, "name": "limit", "pattern": "^jobs$", "definition": {"max-length": 10, "overflow": "reject-publish"}}
    done = import_definitions(place, "--yes", policies=[policy])
    assert done.returncode == 0 and place.api("GET", "policies", "/limit")["definition"] == policy["definition"], done
    assert bodies(place, "jobs") == numbered("jobs", 100)


@on_warren
def test_an_import_and_its_dry_run_leave_out_a_policy_that_drops_messages_until_that_is_accepted(place):
    place.declare("jobs", "classic")
    place.publish("jobs", 50)
    definitions = {"queues": [{"vhost": place.vhost, "name": "new", "durable": True}],
                   "policies": [{"vhost": place.vhost, "name": "limit", "pattern": "^jobs$", "definition": {"max-length": 10}}]}
    for options in ["--dry-run"], ["--yes"], ["--yes", "--accept", "lost-messages=another"]:
        refused = import_definitions(place, *options, **definitions)
        assert refused.returncode == 1 and "add --accept lost-messages=jobs" in refused.stderr and place.ready("jobs") == 50, refused
    assert place.ready("new") == 0
    assert import_definitions(place, "--yes", "--accept", "lost-messages=jobs", **definitions).returncode == 0
    place.wait("jobs", 10)


@on_4_3
def test_an_import_starts_no_shovel_whose_uri_names_a_host(place, new_place):
    production = new_place(place.broker)
    production.declare("orders", "classic")
    production.publish("orders", 5)
    shovel = {"src-uri": production.uri, "src-queue": "orders", "dest-uri": f"amqp:///{place.vhost}", "dest-queue": "inbox"}
    parameters = [{"vhost": place.vhost, "component": "shovel", "name": "feed", "value": shovel}]
    refused = import_definitions(place, "--yes", parameters=parameters)
    assert refused.returncode == 1 and "--accept other-brokers" in refused.stderr, refused
    assert place.api("GET", "parameters/shovel") == [] and production.ready("orders") == 5
    import_definitions(place, "--yes", "--accept", "other-brokers", parameters=parameters)
    production.wait("orders", 0)


@on_warren
def test_an_import_changes_only_the_vhost_of_its_context(place, new_place):
    other = new_place(place.broker)
    import_definitions(place, "--yes", queues=[{"vhost": each.vhost, "name": "new", "durable": True} for each in (place, other)])
    assert [len(each.api("GET", "queues")) for each in (place, other)] == [1, 0]


@on_4_3
def test_a_converted_queue_keeps_a_message_however_often_it_fails(place):
    place.declare("jobs", "classic")
    place.publish("jobs", 1)
    succeeds(place, "convert", "jobs")
    for _ in range(25):
        place.channel.basic_reject(eventually(lambda: place.channel.basic_get("jobs")[0], "the message", seconds=10).delivery_tag)
    place.wait("jobs", 1)


# Other commands

def test_the_broker_of_a_plain_console_keeps_its_messages_and_a_second_one_is_refused(binary, tmp_path):
    port = free_port()
    command = [binary, "--amqp-port", port, "--http-port", "0"]

    def channel():
        return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port)).channel()

    with Console(tmp_path, *command) as console:
        console.expect("Listening")
        first = channel()
        first.queue_declare("orders", durable=True)
        first.confirm_delivery()
        first.basic_publish("", "orders", b"kept", pika.BasicProperties(delivery_mode=2))
        with Console(tmp_path, binary, "--amqp-port", "0", "--http-port", "0") as second:
            assert second.status() == 69 and b"--ephemeral" in second.written, second.written
    with Console(tmp_path, *command) as console:
        console.expect("Listening")
        assert channel().basic_get("orders")[2] == b"kept"


def test_perf_takes_its_login_from_the_environment_and_sends_it_to_another_machine_only_encrypted(new_warren, binary, tmp_path):
    (tmp_path / "password").write_text("secret")
    port = new_warren("--user", "ops", "--password-file", tmp_path / "password").start().ports["amqp"][0]

    def perf(uri):
        # The address 0.0.0.0 is not loopback by name, but Linux connects it to this machine.
        words = [binary, "perf", "--duration", "0.2", "--unlock", "0.0.0.0", "--uri", uri]
        return run(*tethered(words, {"WARREN_USER": "ops", "WARREN_PASSWORD": "secret"}))

    assert perf(f"amqp://127.0.0.1:{port}").returncode == 0
    with Tap(port, lambda _: None) as tap:
        refused = perf(tap.uri.replace("127.0.0.1", "0.0.0.0"))
    assert refused.returncode != 0 and "--insecure" in refused.stderr and not tap.received, refused


def test_a_drill_that_cannot_test_its_claim_fails(warren, binary):
    done = run(binary, "drill", "run", "end-to-end", "--duration", "2", "--uri", warren.uri())
    assert done.returncode == 69, done


@on_4_3
@pytest.mark.parametrize("destination, queues", [
    ({"dest-exchange": "void"}, []),
    ({"dest-queue": "small"}, []),
    ({"dest-queue": "new"}, [{"name": "new", "durable": True, "arguments": {"x-max-length": 5}}])])
def test_an_import_starts_no_shovel_that_would_drop_the_messages_of_its_source(place, destination, queues):
    place.declare("orders", "classic")
    place.declare("small", "classic", max_length=5)
    place.channel.exchange_declare("void", "fanout", durable=True)
    place.publish("orders", 50)
    place.wait_for_statistics("orders", 50)
    local = f"amqp:///{place.vhost}"
    shovel = {"src-uri": local, "src-queue": "orders", "dest-uri": local, **destination}
    refused = import_definitions(
        place, "--yes", queues=[{"vhost": place.vhost, **queue} for queue in queues],
        parameters=[{"vhost": place.vhost, "component": "shovel", "name": "feed", "value": shovel}])
    assert refused.returncode == 1 and "--accept lost-messages=" in refused.stderr, refused
    assert "starts at once" not in refused.stderr and ("Imported." in refused.stdout) == bool(queues), refused
    assert place.api("GET", "parameters/shovel") == [] and place.ready("orders") == 50


@on_both
def test_the_dead_letter_queue_of_a_queue_with_messages_is_not_deleted_by_y_alone(place):
    place.declare("letters", "classic")
    place.declare("work", "classic", dead_letter_exchange="", dead_letter_routing_key="letters")
    place.publish("work", 5)
    place.wait_for_statistics("work", 5)
    with place.console("letters") as console:
        console.press(CTRL_D)
        console.expect("[ ]", "The dead letters of work will reach no queue.")
        console.press("y", "")
        assert place.ready("letters") == 0


@on_both
def test_a_dry_run_gives_the_count_and_fails_if_the_target_has_no_room(place):
    place.declare("source", "classic")
    place.declare("small", "classic", max_length=10)
    place.publish("source", 30)
    place.publish("small", 5)
    dry = place.messages("move", "source", "--to", "small", "--dry-run")
    assert dry.returncode == 1 and "All ready messages (30 now) to small." in dry.stdout, dry
    assert "small has room for at most 5 more" in dry.stdout
    filtered = place.messages("move", "source", "--to", "small", "--dry-run", "--only", "source 1")
    assert filtered.returncode == 0 and "All ready" not in filtered.stdout, filtered
    assert "its messages (30 now)" in place.messages("convert", "source", "--dry-run").stdout


@on_warren
def test_a_move_without_a_copy_is_refused_with_its_option_beside_a_limit_that_cannot_be_lifted(place):
    place.declare("work", "quorum", delivery_limit=0, expires=3_600_000)
    place.declare("other", "quorum", message_ttl=3_600_000)
    place.publish("work", 3)
    refused = place.messages("move", "work", "--to", "other", "--no-copy", "--yes")
    assert refused.returncode == 1 and "No copy is kept" in refused.stderr and "--accept lost-messages=work" in refused.stderr, refused
    assert place.ready("work") == 3
