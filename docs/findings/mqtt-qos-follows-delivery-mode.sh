#!/usr/bin/env bash
# An MQTT subscriber that asked for QoS 1 gets what pika publishes with QoS 0, on RabbitMQ 4.3.
#
# Guess: AMQP knows no QoS, so the subscriber's decides: 1.
# Seen with RabbitMQ 4.3.6, pika 1.3.2 and paho-mqtt 2.2.0: the delivery mode of the AMQP message decides. Without one,
# which is what pika sends unless told otherwise, the subscriber has nothing to acknowledge.
#
#     no delivery mode: QoS 0
#     persistent: QoS 1
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
# The plugin would listen on all addresses.
mqtt=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
echo "[{rabbitmq_mqtt, [{tcp_listeners, [{\"127.0.0.1\", $mqtt}]}]}]." >"$folder/advanced.config"
broker --plugins rabbitmq_mqtt --data "$folder"
packages pika==1.3.2 paho-mqtt==2.2.0

"$python" - "$amqp" "$mqtt" <<'PYTHON'
import queue
import sys

import paho.mqtt.client
import pika

events = queue.Queue()
subscriber = paho.mqtt.client.Client(paho.mqtt.client.CallbackAPIVersion.VERSION2, "reader")
subscriber.username_pw_set("guest", "guest")
subscriber.on_connect = lambda client, *_: client.subscribe("weather/#", qos=1)
subscriber.on_subscribe = lambda *_: events.put("subscribed")
subscriber.on_message = lambda client, _, message: events.put((message.payload.decode(), message.qos))
subscriber.connect("127.0.0.1", int(sys.argv[2]))
subscriber.loop_start()
events.get(timeout=20)

channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]))).channel()
received = {}
for text, mode in (("no delivery mode", None), ("persistent", 2)):
    channel.basic_publish("amq.topic", "weather.oslo", text.encode(), pika.BasicProperties(delivery_mode=mode))
    name, qos = events.get(timeout=20)
    received[name] = qos
    print(f"{name}: QoS {qos}")
subscriber.disconnect()
if received != {"no delivery mode": 0, "persistent": 1}:
    sys.exit("CHANGED: the message without a delivery mode should have QoS 0, the persistent one QoS 1")
PYTHON
