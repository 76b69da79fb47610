"""FastStream uses confirms and `mandatory` by default, but ignores a return."""
import asyncio

from faststream import FastStream
from faststream.rabbit import Channel, RabbitBroker, RabbitExchange, RabbitQueue

from orders import IS_SAFE, MODE, URI, WORK_SECONDS, orders, report, reporting


async def publish():
    options = {"default_channel": Channel(on_return_raises=True)} if IS_SAFE else {}
    async with RabbitBroker(URI, logger=None, **options) as broker:
        for order in orders():
            with reporting(order):
                await broker.publish(order, exchange=RabbitExchange("shop", declare=False), routing_key="order.placed", persist=True)


async def work():
    broker = RabbitBroker(URI, logger=None, default_channel=Channel(prefetch_count=1))

    @broker.subscriber(RabbitQueue("orders", declare=False))
    async def ship(order: str):
        report("received", order)
        await asyncio.sleep(WORK_SECONDS)

    await FastStream(broker, logger=None).run()


asyncio.run(work() if MODE == "worker" else publish())
