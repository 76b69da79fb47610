"""Where RabbitMQ 4.4.2 differs from 4.3. A proxy makes the answers of a 4.3 look like those of that release."""
import contextlib
import json
import re
import time

import pika
import pytest

from brokers import eventually, run
from link import Link, Tap
from terminal import Console

BASIC_GET, BASIC_GET_OK, BASIC_GET_EMPTY = (60, 70), (60, 71), (60, 72)
EVERYTHING = dict.fromkeys(["configure", "write", "read"], ".*")
pytestmark = pytest.mark.parametrize("release", ["4.3"], indirect=True)


class Imitation(Link):
    """`queues` has fields that replace those of a queue, by its name."""

    def __init__(self, broker):
        super().__init__(broker.ports["http"][0], edit=self.imitate)
        self.queues = {}

    def imitate(self, path, text):
        def edit(fields):
            if "password_hash" in fields and "/definitions" not in path:
                fields["has_password"] = bool(fields.pop("password_hash"))
            return fields | self.queues.get(str(fields.get("name")), {})

        text = re.sub(r'"4\.3\.\d+"', '"4.4.2"', text)
        with contextlib.suppress(json.JSONDecodeError):
            return json.dumps(json.loads(text, object_hook=edit))
        return text


@pytest.fixture
def imitation(rabbitmq):
    with Imitation(rabbitmq) as proxy:
        yield proxy


@pytest.fixture
def place(new_place, rabbitmq, imitation):
    """A vhost, and a user of the same name with the password "secret"."""
    place = new_place(rabbitmq)
    place.configure(url=imitation.url)
    place.api("PUT", "users", body={"password": "secret", "tags": "management"})
    return place


def can_log_in(place):
    return place.broker.api("GET", "whoami", login=f"{place.vhost}:secret")[0] == 200


def tags(place):
    return sorted(place.api("GET", "users")["tags"])


def import_definitions(place, *options, **definitions):
    file = place.folder / "definitions.json"
    file.write_text(json.dumps(definitions))
    return place.warren("definitions", "import", file, "--yes", *options)


def test_a_user_who_gets_a_tag_keeps_the_password(place):
    with Console(place.folder, place.binary, "--context", place.vhost) as console:
        console.expect("4.4.2")
        console.press(":users\r", f"/{place.vhost} !guest\r")
        console.expect("management")
        console.press("e")
        console.expect("tags")
        console.press("\t\t\t", " monitoring", "", "\r")
        console.expect("accepted")
    assert tags(place) == ["management", "monitoring"] and can_log_in(place)


def test_an_imported_user_without_a_hash_keeps_the_password(place, imitation):
    file = place.folder / "users.json"
    file.write_text(json.dumps({"users": [{"name": place.vhost, "tags": ["monitoring"], "has_password": True}]}))
    done = run(place.binary, "definitions", "import", imitation.url, file, "--passwords", "--yes")
    assert tags(place) == ["monitoring"] and can_log_in(place), done


def test_only_a_changed_permission_of_a_connected_user_must_be_accepted(place):
    def grant(*options, **patterns):
        return import_definitions(place, *options, permissions=[{"user": place.vhost, "vhost": place.vhost, **EVERYTHING, **patterns}])

    def configure_pattern():
        return place.api("GET", "permissions", f"/{place.vhost}")["configure"]

    assert grant(configure="^own").returncode == 0
    with pika.BlockingConnection(pika.URLParameters(place.uri.replace("guest:guest", f"{place.vhost}:secret"))) as connection:
        connection.channel().queue_declare("own", exclusive=True)
        eventually(lambda: len(place.api("GET", "vhosts", "/connections")) == 2, "the connection in the statistics")
        assert grant(configure="^own").returncode == 0
        refused = grant()
        assert refused.returncode == 1 and "--accept closed-connections" in refused.stderr, refused
        assert configure_pattern() == "^own"
        assert grant("--accept", "closed-connections", "--accept", "lost-messages").returncode == 0
        assert configure_pattern() == ".*"


def test_a_limit_that_would_drop_scheduled_messages_is_left_out(place, imitation):
    place.declare("later", "quorum")
    imitation.queues["later"] = {"messages": 1_000, "messages_ready": 0, "messages_unacknowledged": 0, "messages_delayed": 1_000}
    refused = import_definitions(place, policies=[{"vhost": place.vhost, "name": "limit", "pattern": "later", "definition": {"max-length": 10}}])
    assert refused.returncode == 1 and "990 messages" in refused.stderr and place.api("GET", "policies") == [], refused


def test_dead_letters_that_wait_for_their_delivery_time_are_named(place, imitation):
    place.declare("dead", "quorum")
    imitation.queues["dead"] = {"messages": 5, "messages_ready": 0, "messages_unacknowledged": 0, "messages_delayed": 5}
    done = place.messages("move", "dead", "--to-origin", "--yes")
    assert done.returncode == 1 and re.search(r"\b5\b.*delay", done.stdout), done


def test_less_than_32_mib_of_replies_are_asked_for_at_once(place):
    place.channel.queue_declare("brief", durable=True, auto_delete=True)
    place.declare("kept", "classic")
    place.publish("brief", 20, size=2 << 20)
    open_gets = [0]

    def count(method):
        if method in (BASIC_GET, BASIC_GET_OK, BASIC_GET_EMPTY):
            open_gets.append(open_gets[-1] + (1 if method == BASIC_GET else -1))
            time.sleep(0.001)

    with Tap(place.broker.ports["amqp"][0], count) as tap:
        done = place.messages("move", "brief", "--to", "kept", "--yes", "--amqp", tap.uri)
    assert done.returncode == 0 and place.ready("kept") == 20 and 0 < 2 * max(open_gets) < 32, done


def test_a_move_warns_of_nothing(place):
    for queue in "old", "new":
        place.declare(queue, "quorum")
    place.publish("old", 3)
    done = place.messages("move", "old", "--to", "new", "--yes")
    assert (done.returncode, done.stderr, place.ready("new")) == (0, "", 3), done
