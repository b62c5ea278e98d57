"""Prints what the official Python client observes, which must not depend on the server at the URL in the argument."""

import asyncio
import sys

import nats
from nats.js import api

TIMEOUT = 20


async def error_of(request):
    try:
        return await request
    except nats.errors.Error as error:
        return type(error).__name__


async def core(client):
    placed = await client.subscribe("py.*.placed")
    await client.publish("py.eu.paid", b"first")
    await client.publish("py.eu.placed", b"second", headers={"X-Tag": "a"})
    await client.flush()
    message = await placed.next_msg(TIMEOUT)
    print("wildcard", message.subject, message.data, message.headers)

    async def echo(request):
        await request.respond(b"re " + request.data)

    await client.subscribe("pyecho", cb=echo)
    print("request", (await client.request("pyecho", b"tea", TIMEOUT)).data)
    print("no responders", await error_of(client.request("pynone", timeout=TIMEOUT)))


async def queue_group(client):
    handled = []

    async def work(job):
        handled.append(job.data)

    workers = [await client.subscribe("pyjobs.*", "workers", work) for _ in range(2)]
    await client.flush()
    expected = client.stats["in_msgs"] + 100
    for job in range(100):
        await client.publish("pyjobs.new", str(job).encode())
    # This client sends the PING of a drain ahead of its UNSUB, and at Kaiku a PING alone does not wait for queue groups.
    deadline = asyncio.get_running_loop().time() + TIMEOUT
    while client.stats["in_msgs"] < expected and asyncio.get_running_loop().time() < deadline:
        await asyncio.sleep(0.01)
    for worker in workers:
        await worker.drain()
    print("drained queue group", len(handled), len(set(handled)))


async def acknowledge(js):
    consumer = await js.pull_subscribe("pyorders.>", "billing", config=api.ConsumerConfig(ack_wait=3))
    messages = await consumer.fetch(5, TIMEOUT)
    for message in messages:
        print("pulled", message.subject, message.metadata.sequence, message.metadata.num_pending, message.headers)
    await messages[0].ack_sync(TIMEOUT)
    await messages[1].in_progress()
    await messages[1].ack()
    await messages[2].term()
    await messages[3].nak(delay=0.1)
    for _ in range(2):
        [again] = await consumer.fetch(1, TIMEOUT)
        print("again", again.metadata.sequence.stream, again.metadata.num_delivered)
        await again.ack_sync(TIMEOUT)
    try:
        await consumer.fetch(10, 1)
    except TimeoutError:
        print("empty", (await consumer.consumer_info()).num_pending)


async def jetstream(js):
    await js.add_stream(name="PYORDERS", subjects=["pyorders.>"])
    config = (await js.add_stream(name="PYORDERS", subjects=["pyorders.>"])).config
    print("stream", config.name, config.subjects)
    for i in range(1, 6):
        print("published", (await js.publish("pyorders.placed", str(i).encode(), headers={"Nats-Msg-Id": f"id{i}"})).seq)
    await acknowledge(js)

    # This is more than a window of flow control.
    for _ in range(10):
        await js.publish("pyorders.paid", bytes(500_000))
    ordered = await js.subscribe("pyorders.>", ordered_consumer=True)
    for _ in range(15):
        message = await ordered.next_msg(TIMEOUT)
        print("ordered", message.metadata.sequence, message.metadata.num_pending, len(message.data))
    state = (await js.stream_info("PYORDERS")).state
    print("state", state.messages, state.last_seq)
    print("duplicate", (await js.publish("pyorders.placed", headers={"Nats-Msg-Id": "id1"})).duplicate)
    print("deleted", await js.delete_consumer("PYORDERS", "billing"), await error_of(js.consumer_info("PYORDERS", "billing")))
    print("deleted", await js.delete_stream("PYORDERS"), await error_of(js.stream_info("PYORDERS")))


async def main():
    async with await nats.connect(sys.argv[1], connect_timeout=TIMEOUT) as client:
        await core(client)
        await queue_group(client)
        await jetstream(client.jetstream(timeout=TIMEOUT))


asyncio.run(main())
