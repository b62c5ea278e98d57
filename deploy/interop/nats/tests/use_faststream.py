"""Uses each feature that FastStream documents for NATS and that needs no store, with default settings.

The package has no tests. This prints "ok NAME" for each feature that works with the server at a URL.
"""

import asyncio
import sys
import traceback

from faststream import AckPolicy, Path
from faststream.nats import (
    JStream,
    NatsBroker,
    NatsMessage,
    NatsResponse,
    NatsRouter,
    PullSub,
)
from nats.js.api import ConsumerConfig, DeliverPolicy

TIMEOUT = 20
FEATURES = []


def feature(function):
    FEATURES.append(function)
    return function


def collect(broker, *arguments, **options):
    received = asyncio.Queue()

    @broker.subscriber(*arguments, **options)
    async def handle(body):
        await received.put(body)

    return received


async def take(received, count):
    return [await asyncio.wait_for(received.get(), TIMEOUT) for _ in range(count)]


async def round_trip(broker, received, subject, count=3, **options):
    await broker.start()
    await broker.connection.flush()
    for number in range(count):
        await broker.publish(number, subject, **options)
    assert sorted(await take(received, count)) == list(range(count))


@feature
async def direct_subject(broker):
    await round_trip(broker, collect(broker, "direct"), "direct")


@feature
async def queue_group(broker):
    await round_trip(broker, collect(broker, "jobs", queue="workers", max_workers=2), "jobs")


@feature
async def pattern_with_path(broker):
    levels = asyncio.Queue()

    @broker.subscriber("logs.{level}")
    async def handle(_body, level: str = Path()):
        await levels.put(level)

    await broker.start()
    await broker.publish("disk full", "logs.error")
    assert await take(levels, 1) == ["error"]


@feature
async def router_and_publisher(broker):
    router = NatsRouter(prefix="routed.")

    @router.publisher("out")
    @router.subscriber("in")
    async def forward(number: int):
        return number

    received = collect(router, "out")
    broker.include_router(router)
    await round_trip(broker, received, "routed.in")


@feature
async def request_with_headers(broker):
    @broker.subscriber("double")
    async def double(number: int):
        return NatsResponse(2 * number, headers={"Unit": "kg"})

    await broker.start()
    reply = await broker.request(21, "double", timeout=TIMEOUT, correlation_id="c")
    assert (await reply.decode(), reply.headers["Unit"], reply.correlation_id) == (42, "kg", "c")


@feature
async def reply_to(broker):
    @broker.subscriber("ask")
    async def echo(number: int):
        return number

    await round_trip(broker, collect(broker, "answers"), "ask", reply_to="answers")


@feature
async def push_consumer(broker):
    await round_trip(broker, collect(broker, "pushed", stream="any-name"), "pushed", stream="any-name")


@feature
async def stream_with_several_subjects(broker):
    stream = JStream("several")
    first, second = collect(broker, "first.*", stream=stream), collect(broker, "second", stream=stream, deliver_policy="new")
    await round_trip(broker, first, "first.a")
    await broker.publish("b", "second", stream="several")
    assert await take(second, 1) == ["b"]


@feature
async def durable_push_consumer_with_queue(broker):
    await round_trip(broker, collect(broker, "shared", queue="team", stream="SHARED", max_workers=2), "shared")


@feature
async def flow_control_and_heartbeats(broker):
    received = collect(broker, "paced", stream="PACED", durable="paced", flow_control=True, idle_heartbeat=1)
    await round_trip(broker, received, "paced", count=500)


@feature
async def ordered_consumer(broker):
    await round_trip(broker, collect(broker, "sorted", stream="SORTED", ordered_consumer=True, ack_policy=AckPolicy.MANUAL), "sorted")


@feature
async def pull_consumer(broker):
    await round_trip(broker, collect(broker, "pulled", stream="PULLED", pull_sub=PullSub(batch_size=10, timeout=1)), "pulled")


@feature
async def pull_batches(broker):
    batches = collect(broker, "batched", stream="BATCHED", durable="batched", pull_sub=PullSub(1, batch=True))
    await broker.start()
    await broker.publish("a", "batched", stream="BATCHED")
    assert await take(batches, 1) == [["a"]]


@feature
async def filter_subjects(broker):
    config = ConsumerConfig(filter_subjects=["filtered.a"], deliver_policy=DeliverPolicy.ALL)
    received = collect(broker, config=config, stream=JStream("FILTERED", subjects=["filtered.*"]))
    await broker.start()
    for name in "ba":
        await broker.publish(name, f"filtered.{name}", stream="FILTERED")
    assert await take(received, 1) == ["a"]


@feature
async def manual_acknowledgements(broker):
    attempts = asyncio.Queue()

    @broker.subscriber("retried", stream="RETRIED", ack_policy=AckPolicy.MANUAL)
    async def handle(_body, message: NatsMessage):
        attempt = message.raw_message.metadata.num_delivered
        await message.in_progress()
        await (message.nack(delay=0.1) if attempt == 1 else message.ack_sync())
        await attempts.put(attempt)

    await broker.start()
    await broker.publish("a", "retried", stream="RETRIED")
    assert await take(attempts, 2) == [1, 2]


@feature
async def get_one(broker):
    subscriber = broker.subscriber("single", stream="SINGLE")
    await broker.start()
    await broker.publish("a", "single", stream="SINGLE")
    assert await (await subscriber.get_one(timeout=TIMEOUT)).decode() == "a"


@feature
async def request_through_a_stream(broker):
    @broker.subscriber("stored-request", stream="REQUESTS")
    async def double(number: int):
        return 2 * number

    await broker.start()
    assert await (await broker.request(21, "stored-request", stream="REQUESTS", timeout=TIMEOUT)).decode() == 42


async def main():
    failures = 0
    for one in FEATURES:
        broker = NatsBroker(sys.argv[1], logger=None)
        try:
            await asyncio.wait_for(one(broker), 3 * TIMEOUT)
            print("ok", one.__name__)
        except Exception:  # noqa: BLE001 - any failure is a result
            failures += 1
            print(one.__name__, traceback.format_exc(limit=-2))
        finally:
            await broker.stop()
    return failures


if __name__ == "__main__":
    sys.exit(1 if asyncio.run(main()) else 0)
