"""Programs that are made for RabbitMQ, on Warren."""
import pytest

from amqp import DELIVER, publish
from brokers import output
from rabbitmq_release import Release


@pytest.mark.parametrize("nodes", [1, 3])
@pytest.mark.parametrize("release", ["4.3"], indirect=True)
def test_rabbitmqadmin_2_lists_nodes_and_consumers(new_warren, release, nodes):
    broker, files = new_warren("--ephemeral", "--nodes", nodes).start(), Release(release)
    admin = [*files.command(files.one("usr/bin/rabbitmqadmin")), "--host", "127.0.0.1", "--port", broker.ports["http"][0]]
    listed = output(*admin, "--non-interactive", "list", "nodes")
    for node in range(nodes):
        assert broker.node_name(node) in listed

    client = broker.client()
    client.declare("orders", durable=False)
    client.prefetch(7)
    client.consume("orders")
    client.send(publish("orders", b"order"))
    client.wait(DELIVER)
    consumers = output(*admin, "--non-interactive", "list", "consumers")
    assert "orders" in consumers and "1800000" in consumers
