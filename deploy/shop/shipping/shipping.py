"""Ships each order, through the NATS gateway and without any library of Kaiku."""

import asyncio
import json
import os
from pathlib import Path

import nats


async def main() -> None:
    token = Path(os.environ["NATS_TOKEN_FILE"]).read_text().strip()
    client = await nats.connect(os.environ["NATS_URL"], token=token, max_reconnect_attempts=-1)
    orders = await client.jetstream().pull_subscribe("orders", durable="shipping")
    while True:
        try:
            messages = await orders.fetch(batch=10, timeout=5)
        except TimeoutError:
            continue
        for message in messages:
            order = json.loads(message.data)
            # An order can be delivered twice, so a real service would remember its ID.
            print(f"Shipped {order['quantity']} {order['sku']} for the order {order['id']}", flush=True)
            await message.ack()


asyncio.run(main())
