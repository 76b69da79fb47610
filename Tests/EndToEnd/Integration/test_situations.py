"""`warren check` on realistic applications, troubled and healthy, which the programs in `situations` keep going.

With WARREN_UPDATE_RECORDINGS=1, what the check has read becomes the fixtures in Tests/Insight/DiagnosisTests/Recordings.
"""
import contextlib
import gzip
import json
import os
import subprocess
import sys
import time

import pytest

from brokers import HERE, run, tethered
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
}
PLUGINS = "prometheus mqtt stream stream_management shovel shovel_management federation federation_management".split()
# The diagnosis reads none of these, and they change with every sample.
UNUSED = {"memory", "recv_oct", "capabilities", "information", "platform", "message_bytes", "message_bytes_persistent"}


@contextlib.contextmanager
def applications(broker, folder, programs):
    """Runs programs with their arguments, and gives the expectations of them all."""
    with contextlib.ExitStack() as stack:
        situations = []
        for program, arguments in programs.items():
            file = folder / f"{program}.json"
            command = [sys.executable, HERE / f"situations/{program}.py", broker.ports["amqp"][0], broker.ports["http"][0]]
            process = stack.enter_context(subprocess.Popen(
                tethered([*command, "--expect", file, *arguments], {"PYTHONPATH": os.pathsep.join(sys.path)}),
                stdout=subprocess.PIPE, text=True))
            stack.callback(process.terminate)
            assert process.stdout.readline() == "ready\n"
            situations += json.loads(file.read_text())["situations"]
        yield situations


def compact(value):
    if isinstance(value, list):
        return [compact(item) for item in value]
    if not isinstance(value, dict):
        return round(value, 2) if isinstance(value, float) else value
    rates = {key for key, item in value.items() if isinstance(item, dict) and list(item) == ["rate"]}
    unused = UNUSED | rates - {"publish_details", "ack_details", "connection_created_details"}
    return {key: compact(item) for key, item in value.items() if key not in unused}


def save(name, situations, readings):
    """The first line has the expectations, and each other line one step of the diagnosis."""
    expected = [{"name": each["name"], "kind": KINDS.get(each["name"]), "objects": each["objects"]} for each in situations]
    steps = [compact(json.loads(line)) for line in readings.read_text().splitlines()]
    text = "".join(json.dumps(line, sort_keys=True, separators=(",", ":")) + "\n" for line in [expected, *steps])
    (HERE.parents[1] / f"Insight/DiagnosisTests/Recordings/{name}.jsonl.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


def check(name, binary, broker, folder, programs, after, seconds):
    readings = folder / "readings"
    readings.touch()
    with applications(broker, folder, programs) as situations:
        time.sleep(after)
        done = run(
            binary, "check", broker.url(), "--for", seconds, "--format", "json", "--readings", readings, seconds=seconds + 60,
            env={**os.environ, "XDG_CONFIG_HOME": str(folder), "XDG_STATE_HOME": str(folder)})
    assert done.returncode == 1, done
    problems = json.loads(done.stdout)["problems"]
    found = {each["name"]: [alarm["kind"] for alarm in alarms_about(each, problems)] for each in situations}
    assert found == {name: [KINDS[name]] if name in KINDS else [] for name in found}
    if os.environ.get("WARREN_UPDATE_RECORDINGS"):
        save(name, situations, readings)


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
    check("warren", binary, new_warren("--ephemeral").start(), tmp_path, programs, after=0, seconds=300)
