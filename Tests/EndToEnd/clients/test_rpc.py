"""Remote procedure calls over direct reply-to, with kombu. compare.py runs this on both brokers."""

import os

import kombu

REPLIES = kombu.Queue("amq.rabbitmq.reply-to", no_declare=True)
REQUESTS = kombu.Queue("squares")
ANSWER_SECONDS = 30


class Client:
    def __init__(self, connection):
        self.connection = connection
        self.answers = {}
        connection.Consumer(REPLIES, callbacks=[self.receive], no_ack=True).consume()

    def ask(self, number):
        self.connection.Producer().publish(
            number, routing_key=REQUESTS.name, reply_to=REPLIES.name, correlation_id=str(number))

    def receive(self, square, message):
        self.answers[int(message.properties["correlation_id"])] = square


def test_each_client_gets_its_own_answers_without_a_queue():
    url = os.environ["AMQP_URL"]
    with kombu.Connection(url) as server, kombu.Connection(url) as one, kombu.Connection(url) as other:
        served = []

        def serve(number, message):
            server.Producer().publish(
                number * number, routing_key=message.properties["reply_to"],
                correlation_id=message.properties["correlation_id"])
            message.ack()
            served.append(number)

        # py-amqp takes the next delivery inside `publish`, so the prefetch limits how deep `serve` is nested.
        server.Consumer(REQUESTS, callbacks=[serve], prefetch_count=10).consume()
        clients = [Client(one), Client(other)]
        for number in range(200):
            clients[number % 2].ask(number)
        while len(served) < 200:
            server.drain_events(timeout=ANSWER_SECONDS)
        for first, client in enumerate(clients):
            while len(client.answers) < 100:
                client.connection.drain_events(timeout=ANSWER_SECONDS)
            assert client.answers == {number: number * number for number in range(first, 200, 2)}
