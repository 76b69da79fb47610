"""nameko uses confirms by default. After a nack it retries on new connections, and then raises."""
import eventlet

eventlet.monkey_patch()

from kombu import Exchange, Queue
from nameko.containers import ServiceContainer
from nameko.messaging import Publisher, consume
from nameko.testing.services import dummy, entrypoint_hook

from orders import IS_SAFE, MODE, URI, WORK_SECONDS, orders, report, reporting

OPTIONS = {"mandatory": True, "retry": False} if IS_SAFE else {}


class Shop:
    name = "shop"
    publish = Publisher(exchange=Exchange("shop", "topic"), **OPTIONS)

    @dummy
    def sell(self):
        for order in orders():
            with reporting(order):
                self.publish(order, routing_key="order.placed")


class Shipping:
    name = "shipping"

    @consume(Queue("orders", no_declare=True))
    def ship(self, order):
        report("received", order)
        eventlet.sleep(WORK_SECONDS)


container = ServiceContainer(Shipping if MODE == "worker" else Shop, {"AMQP_URI": URI, "max_workers": 1})
container.start()
if MODE == "worker":
    container.wait()
else:
    with entrypoint_hook(container, "sell", timeout=None) as sell:
        sell()
