"""`warren check` on realistic applications, troubled and healthy, which the programs in `situations` keep going.

With WARREN_UPDATE_RECORDINGS=1, what the check has read becomes the fixtures in Tests/Insight/DiagnosisTests/Recordings.
"""
import contextlib
import gzip
import json
import os
import statistics
import subprocess
import sys
import time

import pytest

from applications import Application
from brokers import HERE, output, run, tethered
from situations.score import alarms_about

pytestmark = pytest.mark.long

# The kind of problem that each troubled situation must be given.
KINDS = {
    "slow_consumers": "slow-consumers", "consumers_gone": "no-consumer", "one_of_four_stuck": "stuck-consumer",
    "hoarding_consumer": "hoarding-consumer", "poison_message": "redelivery-loop", "consumer_timeout_near": "consumer-timeout",
    "abandoned_queue": "no-consumer", "endless_retries": "endless-retries", "dead_letter_queue_filling": "dead-letters-arriving",
    "dead_letters_lost": "dead-letters-lost", "delay_queue_blocked": "blocked-delay", "unroutable_messages": "unroutable",
    "messages_expire_unread": "messages-expire", "publisher_silent": "silent-publisher",
    "connection_per_message": "connection-churn", "channel_leak": "channel-leak", "reconnect_loop": "connection-churn",
    "vhost_limit_reached": "limit-reached", "billing.invoice-generation": "slow-consumers",
    "mqtt_client_id_clash": "client-id-clash", "link_credit_used_up": "no-credit",
    "stream_drops_as_duplicates": "stream-duplicates", "federation_link_down": "federation-down",
    "dead_letters_held_back": "dead-letters-kept-back", "policy_displaced": "no-consumer",
    "low_priority_starves": "slow-consumers", "full_queue_nacks_fan_out": "no-consumer",
    "transaction_left_open": "open-transaction", "reply_queue_leak": "queue-leak",
    "single_active_consumer_timed_out": "no-consumer", "long_job_misses_heartbeats": "missed-heartbeats",
    "short_job_misses_heartbeats": "missed-heartbeats", "old_password": "logins-refused", "binding_lost": "lost-binding",
    "queue_expires_before_retry": "queue-expires", "dead_letter_queue_full": "dead-letters-kept-back",
    "celery_pool_waits": "stuck-consumer", "celery_wrong_queue": "no-consumer", "celery_job_comes_back": "redelivery-loop",
    "celery_results_unread": "no-consumer", "dramatiq_retries_used_up": "dead-letters-arriving",
    "dramatiq_database_down": "endless-retries", "faststream_handler_raises": "dead-letters-lost",
    "faststream_handlers_wait": "stuck-consumer", "fedora_restart_loop": "redelivery-loop", "rstream_reader_waits": "stream-lag",
    # It is healthy, but the API shows the same as for a wrong routing key. The warning says that it may be intended.
    "fedora_unwanted_topics": "unroutable",
}
PLUGINS = "prometheus mqtt stream stream_management shovel shovel_management federation federation_management".split()
# The diagnosis reads none of these, and they change with every sample.
UNUSED = {"memory", "recv_oct", "capabilities", "information", "platform", "message_bytes", "message_bytes_persistent"}


@contextlib.contextmanager
def applications(broker, folder, programs, python=sys.executable):
    """Runs programs of `situations` with their arguments, and gives the expectations of them all."""
    with contextlib.ExitStack() as stack:
        situations = []
        for program, arguments in programs.items():
            file = folder / f"{os.path.basename(program)}.json"
            command = [python, HERE / f"situations/{program}.py", broker.ports["amqp"][0], broker.ports["http"][0]]
            process = stack.enter_context(subprocess.Popen(
                tethered([*command, "--expect", file, *arguments], {"PYTHONPATH": os.pathsep.join(sys.path)} if python == sys.executable else {}),
                stdout=subprocess.PIPE, text=True))
            stack.callback(process.terminate)
            assert process.stdout.readline() == "ready\n"
            situations += json.loads(file.read_text())["situations"]
        yield situations


def compact(value, unused=UNUSED):
    if isinstance(value, list):
        return [compact(item, unused) for item in value]
    if not isinstance(value, dict):
        return round(value, 2) if isinstance(value, float) else value
    rates = {key for key, item in value.items() if isinstance(item, dict) and list(item) == ["rate"]}
    dropped = unused | rates - {"publish_details", "ack_details", "connection_created_details"}
    return {key: compact(item, unused) for key, item in value.items() if key not in dropped}


def thinned(steps, every):
    """Keeps of each list one reading in so many seconds, and as few evaluations, but always the last one."""
    kept_at = {}
    for step in steps:
        (verb, fields), = step.items()
        (kind, content), = fields["_0"].items() if verb == "record" else [(verb, {})]
        is_repeated = verb == "evaluate" or isinstance(content.get("_0"), list) and kind != "overdue" or kind == "overview"
        if not is_repeated or fields["at"] - kept_at.get(kind, -every) >= every or step is steps[-1]:
            kept_at[kind] = fields.get("at")
            yield step


def save(name, expected, readings, every=0, unused=UNUSED):
    """The first line has the expectations, and each other line one step of the diagnosis."""
    if not os.environ.get("WARREN_UPDATE_RECORDINGS"):
        return
    steps = [compact(step, unused) for step in thinned([json.loads(line) for line in readings.read_text().splitlines()], every)]
    text = "".join(json.dumps(line, sort_keys=True, separators=(",", ":")) + "\n" for line in [expected, *steps])
    (HERE.parents[1] / f"Insight/DiagnosisTests/Recordings/{name}.jsonl.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


def observe(binary, broker, readings, seconds, *options):
    """The problems that a check finds. It writes what it has read to a file."""
    readings.touch()
    home = str(readings.parent)
    done = run(
        binary, "check", broker.url(), "--for", seconds, "--format", "json", "--readings", readings, *options, seconds=seconds + 90,
        env={**os.environ, "XDG_CONFIG_HOME": home, "XDG_STATE_HOME": home})
    assert done.returncode in (0, 1), done
    return json.loads(done.stdout)["problems"]


def judge(name, situations, problems, readings, every=0, kinds=KINDS):
    save(name, [{"name": each["name"], "kind": kinds.get(each["name"]), "objects": each["objects"]} for each in situations], readings, every)
    found = {each["name"]: [alarm["kind"] for alarm in alarms_about(each, problems)] for each in situations}
    assert found == {name: [kinds[name]] if name in kinds else [] for name in found}


def check(name, binary, broker, folder, programs, after, seconds, every=0, kinds=KINDS):
    with applications(broker, folder, programs) as situations:
        time.sleep(after)
        problems = observe(binary, broker, folder / "readings", seconds)
    judge(name, situations, problems, folder / "readings", every, kinds)


@pytest.mark.parametrize("release", ["3.13", "4.3"], indirect=True)
def test_a_new_check_names_each_cause_and_raises_no_false_alarm(binary, new_rabbitmq, other_clients, release, tmp_path):
    # Only `field` needs the other plugins, and two brokers cannot both have the port of MQTT.
    plugins = PLUGINS if release == "4.3" else ["prometheus"]
    broker = new_rabbitmq(release, "--plugins", ",".join(f"rabbitmq_{name}" for name in plugins)).start()
    programs = {"company": [], **({"field": []} if release == "4.3" else {}), "situations": []}
    check(f"rabbitmq-{release}", binary, broker, tmp_path, programs, after=240, seconds=60)


def test_on_warren_which_keeps_no_samples_a_check_of_five_minutes_does_the_same(binary, new_warren, tmp_path):
    # Warren has no consumer timeout.
    programs = {"company": [], "situations": ["--without", "consumer_timeout_near"]}
    # Its API also has its log, which says why a client keeps reconnecting.
    kinds = {**KINDS, "reconnect_loop": "client-refused"}
    check("warren", binary, new_warren("--ephemeral").start(), tmp_path, programs, after=0, seconds=300, kinds=kinds)


def test_a_console_that_was_open_all_along_names_the_trouble_from_bug_reports(binary, new_rabbitmq, tmp_path):
    check("reports", binary, new_rabbitmq("4.3").start(), tmp_path, {"reports": []}, after=0, seconds=260, every=9)


def test_a_plain_check_tells_trouble_from_health_on_real_frameworks(binary, new_rabbitmq, tmp_path):
    """Symfony Messenger takes part if its Debian packages are installed: see frameworks/run.py."""
    environment = HERE.parents[2] / ".build/python-frameworks"
    output(sys.executable, "-m", "venv", environment)
    output(environment / "bin/pip", "install", "--quiet", "-r", HERE / "frameworks/requirements.txt", seconds=900)
    broker = new_rabbitmq("4.3", "--plugins", "rabbitmq_stream,rabbitmq_stream_management").start()
    with applications(broker, tmp_path, {"../frameworks/run": []}, python=environment / "bin/python") as situations:
        time.sleep(300)
        problems = observe(binary, broker, tmp_path / "readings", seconds=16)
    judge("frameworks", situations, problems, tmp_path / "readings")


@pytest.mark.parametrize("release, nodes", [("3.13", 1), ("4.3", 3)], indirect=["release"])
def test_without_statistics_the_metrics_give_the_diagnosis_and_the_rates(binary, new_rabbitmq, release, nodes, tmp_path):
    broker = new_rabbitmq(
        release, "--nodes", str(nodes), "--plugins", "rabbitmq_prometheus", "--config", "management_agent.disable_metrics_collector = true").start()
    metrics = [f"--metrics=http://127.0.0.1:{port}" for port in broker.ports["prometheus"]]
    readings = tmp_path / "readings"
    with applications(broker, tmp_path, {"situations": []}) as situations:
        counted = Application(broker, "counted", 0, nodes - 1, [nodes // 2], {"x-queue-type": "quorum"})
        problems = observe(binary, broker, readings, 200, *metrics)
        counted.is_running = False
    # The metrics name no connection, so the stuck consumer is reported for its queue, and the leak of channels is not found.
    for each in situations:
        if each["name"] == "one_of_four_stuck":
            each["objects"] = [{"type": "queue", "vhost": each["objects"][0]["vhost"], "name": "payments.capture-requests"}]
    judged = [each for each in situations if each["name"] != "channel_leak"]
    if release == "3.13":
        # There, 200 s are not always enough for these two. Neither may be given another kind of trouble.
        borderline = {"slow_consumers": {"slow-consumers"}, "consumer_timeout_near": {"consumer-timeout", "stuck-consumer"}}
        for each in judged:
            if each["name"] in borderline:
                assert {alarm["kind"] for alarm in alarms_about(each, problems)} <= borderline[each["name"]]
        judged = [each for each in judged if each["name"] not in borderline]
    judge(f"metrics-{release}", judged, problems, readings, every=9)

    lists = [step["record"]["_0"].get("queues") for step in map(json.loads, readings.read_text().splitlines()) if "record" in step]
    samples = [queue["message_stats"] for each in filter(None, lists) for queue in each["_0"] if queue["name"] == "counted" and "message_stats" in queue]
    for counter, times in ("publish", counted.confirms), ("ack", counted.deliveries):
        true_rate = (len(times) - 1) / (max(times.values()) - min(times.values()))
        rate = statistics.median(sample[f"{counter}_details"]["rate"] for sample in samples)
        print(f"{counter}: {rate:.2f}/s, and the client counted {true_rate:.2f}/s")
        assert rate == pytest.approx(true_rate, rel=0.1)
