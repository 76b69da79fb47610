"""Actions on messages where a release of RabbitMQ, a rolling upgrade, a token or another protocol changes their effect."""
import queue

import pika
import pytest

from brokers import eventually, free_port

pytestmark = pytest.mark.long


def on(*releases):
    return pytest.mark.parametrize("release", releases, indirect=True)


def fill(place, name, count, body=b"x", **properties):
    place.channel.confirm_delivery()
    for _ in range(count):
        place.channel.basic_publish("", name, body, pika.BasicProperties(delivery_mode=2, **properties))


def copies(place):
    return list(place.folder.glob("warren/copies/*/*"))


@on("3.13")
def test_a_look_at_a_queue_with_a_negative_delivery_limit_drops_nothing(new_place, rabbitmq):
    place = new_place(rabbitmq)
    place.declare("jobs", "quorum", delivery_limit=-1)
    fill(place, "jobs", 50)
    look = place.messages("save", "jobs", place.folder / "file", "--yes")
    assert look.returncode == 1 and "the rest was not read" in look.stdout, look
    place.wait("jobs", 50)


@on("4.2")
def test_during_an_upgrade_a_look_through_the_new_node_knows_that_it_counts(new_rabbitmq, new_place, release):
    cluster = new_rabbitmq("4.2,4.3", "--nodes", "2").start()
    cluster.ports = {name: ports[::-1] for name, ports in cluster.ports.items()}
    assert cluster.api("GET", "overview")[1]["rabbitmq_version"].startswith("4.3")
    place = new_place(cluster)
    place.declare("jobs", "quorum", delivery_limit=1)
    fill(place, "jobs", 5)
    looks = [place.messages("save", "jobs", place.folder / f"file-{number}", "--yes") for number in range(2)]
    assert [look.returncode for look in looks] == [0, 1] and "the rest was not read" in looks[1].stdout, looks
    place.wait("jobs", 5)


@on("4.3")
def test_delayed_retry_is_named_before_a_look_and_delayed_messages_need_room(new_place, rabbitmq):
    place = new_place(rabbitmq)
    place.declare("work", "quorum", max_length=10, delayed_retry_type="all", delayed_retry_min=600_000)
    place.declare("more", "classic")
    for name in "work", "more":
        fill(place, name, 10)
    look = place.messages("save", "work", place.folder / "file", "--yes")
    assert "No consumer gets a message for up to 10 minutes" in look.stderr and place.ready("work") == 0
    assert "work is full" in place.messages("move", "more", "--to", "work", "--yes").stdout
    place.wait("more", 10)


@on("4.3")
def test_dead_letters_that_wait_for_their_target_need_room(new_place, rabbitmq):
    place = new_place(rabbitmq)
    place.declare("work", "quorum", max_length=10, overflow="reject-publish", dead_letter_exchange="missing", dead_letter_strategy="at-least-once")
    place.declare("more", "classic")
    for name in "work", "more":
        fill(place, name, 10)
    place.read("work", 10, then="reject")
    moved = place.messages("move", "more", "--to", "work", "--yes")
    assert moved.returncode == 1, moved
    eventually(lambda: place.ready("more") + place.ready("work") == 10, "all ten in one queue or the other")


@on("3.13", "4.2", "4.3")
def test_messages_that_fitted_under_a_limit_of_bytes_fit_again(new_place, rabbitmq):
    place = new_place(rabbitmq)
    place.declare("orders", "quorum", max_length_bytes=20_000, overflow="reject-publish")
    fill(place, "orders", 175, b"x" * 100)
    for words in ["save", "orders", place.folder / "file", "--take"], ["restore", place.folder / "file"]:
        assert (done := place.messages(*words, "--yes")).returncode == 0, done
    place.wait("orders", 175)


@on("4.3")
def test_held_messages_outlast_the_token_of_their_connection(rabbitmq_with_tokens, new_place):
    """The broker closes a connection whose token has expired, and counts that as a failed delivery."""
    broker, token_command = rabbitmq_with_tokens
    place, seconds = new_place(broker), 15
    place.configure(token_command=[*token_command, str(seconds)])
    place.declare("jobs", "quorum")
    fill(place, "jobs", 3)
    with place.console("jobs") as console:
        console.press("m", "", "\r")
        console.expect("holds 3")
        console.press("", wait=2.5 * seconds)
        assert place.ready("jobs") == 0
        console.press("\x1b")
        console.expect("3 messages put back")
    place.wait("jobs", 3)
    assert "x-delivery-count" not in place.channel.basic_get("jobs")[1].headers


@pytest.fixture
def protocols(new_rabbitmq, new_place, other_clients):
    """A place on a RabbitMQ 4.3 that speaks MQTT and the stream protocol too."""
    ports = {"mqtt": free_port(), "stream": free_port()}
    settings = [f"mqtt.listeners.tcp.1 = 127.0.0.1:{ports['mqtt']}", f"stream.listeners.tcp.1 = 127.0.0.1:{ports['stream']}",
                "stream.advertised_host = 127.0.0.1", f"stream.advertised_port = {ports['stream']}"]
    broker = new_rabbitmq("4.3", "--plugins", "rabbitmq_mqtt,rabbitmq_stream,rabbitmq_stream_management", *(f"--config={line}" for line in settings)).start()
    broker.ports.update({name: [port] for name, port in ports.items()})
    return new_place(broker)


@on("4.3")
def test_the_fields_that_an_amqp_1_0_message_loses_are_named_and_no_others_are_lost(protocols, release):
    import proton
    import proton.utils
    place = protocols
    for name in "orders", "later", "plain":
        place.declare(name, "quorum")
    client = proton.utils.BlockingConnection(place.broker.uri("").rstrip("/"), allowed_mechs="PLAIN", virtual_host=f"vhost:{place.vhost}")
    sent = proton.Message(body=b"order", inferred=True, durable=True, subject="paid", content_type="text/plain", reply_to="me",
                          group_id="g", properties={"tenant": "a"})
    client.create_sender("/queues/orders").send(sent)
    eventually(lambda: "loses subject, to" in place.messages("move", "orders", "--to", "later").stderr, "the warning")
    assert "AMQP 1.0" not in place.messages("move", "plain", "--to", "later").stderr
    assert place.messages("move", "orders", "--to", "later", "--yes").returncode == 1 and place.ready("orders") == 1
    assert place.messages("move", "orders", "--to", "later", "--yes", "--allow-conversion").returncode == 0
    got = client.create_receiver("/queues/later").receive(timeout=60)
    assert got.subject is None
    assert (bytes(got.body), got.content_type, got.reply_to, got.group_id, got.properties) == (b"order", "text/plain", "/queues/me", "g", {"tenant": "a"})
    client.close()


@on("4.3")
def test_an_mqtt_device_gets_a_restored_command_under_its_topic(protocols, release):
    import paho.mqtt.client as mqtt
    place, received = protocols, queue.Queue()

    def connect(name):
        client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, name, clean_session=False)
        client.username_pw_set(f"{place.vhost}:guest", "guest")
        client.on_message = lambda _, __, message: received.put((message.topic, message.payload))
        client.connect("127.0.0.1", place.broker.ports["mqtt"][0])
        client.loop_start()
        eventually(client.is_connected, "the MQTT connection")
        return client

    device, subscription = connect("pump"), "mqtt-subscription-pumpqos1"
    device.subscribe("plant/pump/#", qos=1)
    eventually(lambda: any(each["source"] == "amq.topic" for each in place.broker.api("GET", f"bindings/{place.vhost}")[1]), "the subscription")
    device.disconnect()
    # Another queue gets the same topic, and must not get the command twice.
    place.declare("audit", "classic")
    place.channel.queue_bind("audit", "amq.topic", "#")
    sender = connect("office")
    sender.publish("plant/pump/stop", b"now", qos=1).wait_for_publish(60)
    saved = place.messages("save", subscription, place.folder / "file", "--take", "--yes")
    assert saved.returncode == 1 and "published over MQTT. Each loses its expiry time" in saved.stderr, saved
    saved = place.messages("save", subscription, place.folder / "file", "--take", "--yes", "--allow-conversion")
    assert "1 message saved" in saved.stdout, saved
    assert place.messages("restore", place.folder / "file", "--yes").returncode == 0
    device = connect("pump")
    assert received.get(timeout=60) == ("plant/pump/stop", b"now") and place.ready("audit") == 1
    for client in device, sender:
        client.disconnect()
