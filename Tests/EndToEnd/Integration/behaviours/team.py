"""Users for behaviours. Each has a name of the behaviour's own, and is deleted afterwards."""

import pika
from pika import exceptions

from bench import refusal

PASSWORD = "secret"


class Member:
    """A user who works in the behaviour's virtual host. `may` is configure, write and read; None for no permission."""

    def __init__(self, bench, suffix="u", tags="", may=(".*", ".*", ".*")):
        self.bench = bench
        self.name = bench.user(suffix)
        self.vhost = bench.parameters.virtual_host
        assert bench.api("PUT", f"/api/users/{self.name}", {"password": PASSWORD, "tags": tags})[0] == 201
        if may:
            self.permit(*may)

    def permit(self, configure, write, read):
        body = {"configure": configure, "write": write, "read": read}
        return self.bench.api("PUT", f"/api/permissions/{self.vhost}/{self.name}", body)

    def permit_topics(self, exchange, write, read):
        body = {"exchange": exchange, "write": write, "read": read}
        return self.bench.api("PUT", f"/api/topic-permissions/{self.vhost}/{self.name}", body)

    def connection(self):
        return self.bench.connection(credentials=pika.PlainCredentials(self.name, PASSWORD))

    def api(self, method, path, body=None):
        return self.bench.api(method, path, body, login=f"{self.name}:{PASSWORD}")


def attempt(connection, action):
    """What becomes of an action on a new channel with confirms: "ok", or how the broker refused it."""
    channel = connection.channel()
    channel.confirm_delivery()
    outcome = refusal(lambda: action(channel))
    if "result" not in outcome:
        return outcome
    channel.close()
    return "ok"


def login(bench, name, password=PASSWORD):
    """What becomes of a new connection: "ok", or how the broker refused it."""
    try:
        bench.connection(credentials=pika.PlainCredentials(name, password))
        return "ok"
    except (exceptions.ProbableAuthenticationError, exceptions.ProbableAccessDeniedError) as error:
        return str(error)
