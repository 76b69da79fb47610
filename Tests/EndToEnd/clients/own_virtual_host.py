"""A plugin of pytest. It sends the suites of py-amqp and kombu to the broker and the virtual host in AMQP_URL.

They read the port from the environment but always use the virtual host `/`. What they leave there would change the next
run.
"""

import os
import urllib.parse

import amqp

URL = urllib.parse.urlparse(os.environ["AMQP_URL"])
os.environ.update(RABBITMQ_HOST=URL.hostname, RABBITMQ_5672_TCP=str(URL.port))
connect = amqp.Connection.connect


def connect_to_own_virtual_host(connection, *arguments, **options):
    # Other connections belong to tests with a mocked socket.
    if connection.host == f"{URL.hostname}:{URL.port}":
        connection.virtual_host = URL.path[1:]
    return connect(connection, *arguments, **options)


amqp.Connection.connect = connect_to_own_virtual_host
