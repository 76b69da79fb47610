"""`warren serve` with TLS, and clients for it."""
import signal
import socket
import ssl

import pika

from amqp import PATIENCE
from brokers import api, eventually, run
from certificates import Certificates


def read_to_end(connection):
    received = bytearray()
    while piece := connection.recv(1 << 16):
        received += piece
    return bytes(received)


class Served:
    """A folder with an authority and the certificates `server` and `alice`. Brokers and sockets end with the stack."""

    def __init__(self, binary, new_warren, folder, stack):
        self.binary, self.new_warren, self.stack = binary, new_warren, stack
        self.files = Certificates(folder)
        self.files.make("authority", "/O=Tests/CN=Authority", "authority")
        self.files.make("server", "/CN=localhost", "server")
        self.files.make("alice", "/C=DE/O=Example/CN=alice")
        with open(self.files.path("password"), "w") as file:
            file.write("open sesame\n")

    def run_in_folder(self, *command):
        return run(*command, cwd=self.files.folder)

    def serve(self, *options):
        self.broker = self.new_warren("--ephemeral", *options).start(cwd=self.files.folder)
        self.ports = self.broker.ports
        self.stack.callback(self.stop, self.broker)

    def stop(self, broker):
        assert broker.stop() == 0, broker.log()

    def expect_log(self, text):
        eventually(lambda: text in self.broker.log(), f"'{text}' in the log")

    def reload(self, answer):
        self.broker.process.send_signal(signal.SIGHUP)
        self.expect_log(answer)

    def context(self, certificate=None, version=None):
        context = ssl.create_default_context(cafile=self.files.path("authority.pem"))
        if certificate:
            context.load_cert_chain(self.files.path(f"{certificate}.pem"), self.files.path(f"{certificate}.key"))
        if version:
            context.maximum_version = version
        return context

    def socket(self, kind, context=None, node=0, **options):
        """A socket to a port, with TLS if there is a context."""
        connection = socket.create_connection(("127.0.0.1", self.ports[kind][node]), PATIENCE)
        if context:
            connection = context.wrap_socket(connection, server_hostname="localhost", **options)
        return self.stack.enter_context(connection)

    def pika(self, certificate=None, version=None, external=False, node=0):
        login = pika.credentials.ExternalCredentials() if external else pika.PlainCredentials("guest", "guest")
        return pika.BlockingConnection(pika.ConnectionParameters(
            "127.0.0.1", self.ports["amqp/ssl"][node], credentials=login, socket_timeout=PATIENCE, stack_timeout=PATIENCE,
            ssl_options=pika.SSLOptions(self.context(certificate, version), "localhost")))

    def https(self, path, body=None, node=0, certificate=None):
        """Status and JSON of the answer to a GET, or with a body to a POST."""
        url = f"https://localhost:{self.ports['https'][node]}/api/{path}"
        return api("POST" if body else "GET", url, body, context=self.context(certificate))
