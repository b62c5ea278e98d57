// Uses the features in the READMEs of nats.js against the server in NATS_URL, and reports like "go test -v".
import assert from 'node:assert/strict';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, createInbox, headers, nanos } from '@nats-io/transport-node';

const servers = process.env.NATS_URL;
const patient = { timeout: 20_000 };
let checks = 0;

/** Runs a check with a connection, a topic and a stream name of its own. */
async function check(name, body, options = {}) {
  console.log(`=== RUN ${name}`);
  const nc = await connect({ servers, ...options });
  const jsm = await jetstreamManager(nc, patient);
  const js = jsm.jetstream();
  const topic = `t${++checks}`;
  const stream = topic.toUpperCase();
  const fill = async (count, config = {}) => {
    await jsm.streams.add({ name: stream, subjects: [`${topic}.>`], ...config });
    for (const number of numbers(count)) await js.publish(`${topic}.${number % 2 ? 'odd' : 'even'}`, number);
  };
  const consumer = async (config = {}) => {
    await jsm.consumers.add(stream, { durable_name: 'c', ack_policy: 'explicit', ...config });
    return js.consumers.get(stream, 'c');
  };
  const deadline = new Promise((_, reject) => setTimeout(reject, 60_000, new Error('the check has not ended')).unref());
  try {
    await Promise.race([body({ nc, js, jsm, topic, stream, fill, consumer }), deadline]);
    console.log(`--- PASS: ${name}`);
  } catch (error) {
    console.log(String(error));
  }
  await nc.close();
}

function numbers(count) {
  return Array.from({ length: count }, (_, index) => String(index + 1));
}

/** Returns the texts of the first messages, or of all if there are fewer. */
async function take(messages, count = Infinity) {
  const texts = [];
  for await (const message of messages) {
    message.ack?.();
    if (texts.push(message.string()) === count) break;
  }
  return texts;
}

await check('core/wildcards', async ({ nc, topic }) => {
  const subscriptions = [nc.subscribe(`${topic}.*.b`), nc.subscribe(`${topic}.>`)];
  ['a', 'a.b'].forEach((subject) => nc.publish(`${topic}.${subject}`, subject));
  assert.deepEqual([await take(subscriptions[0], 1), await take(subscriptions[1], 2)], [['a.b'], ['a', 'a.b']]);
});

await check('core/all_subjects', async ({ nc, topic }) => {
  const all = nc.subscribe('>');
  nc.publish(topic, 'seen');
  assert.deepEqual(await take(all, 1), ['seen']);
});

await check('core/request_with_headers', async ({ nc, topic }) => {
  nc.subscribe(topic, { callback: (_, request) => request.respond(request.headers.values('Tag').join(), { headers: headers(404, 'Gone') }) });
  const tags = headers();
  ['a', 'b'].forEach((tag) => tags.append('Tag', tag));
  const reply = await nc.request(topic, '', { ...patient, headers: tags });
  assert.deepEqual([reply.string(), reply.headers.status], ['a,b', '404 Gone']);
});

await check('core/status_of_a_message', async ({ nc, topic }) => {
  const received = nc.subscribe(topic)[Symbol.asyncIterator]().next();
  nc.publish(topic, '', { headers: headers(500, 'Failed') });
  assert.equal((await received).value.headers.status, '500 Failed');
});

await check('core/many_replies', async ({ nc, topic }) => {
  numbers(3).forEach((number) => nc.subscribe(topic, { callback: (_, request) => request.respond(number) }));
  const replies = await nc.requestMany(topic, '', { strategy: 'count', maxMessages: 3, maxWait: patient.timeout });
  assert.deepEqual((await take(replies)).sort(), numbers(3));
});

await check('core/no_responders', async ({ nc, topic }) => {
  await assert.rejects(nc.request(topic, '', patient), (error) => error.isNoResponders());
});

await check('core/queue_group', async ({ nc, topic }) => {
  const workers = numbers(3).map(() => nc.subscribe(topic, { queue: 'workers' }));
  numbers(100).forEach((number) => nc.publish(topic, number));
  await nc.flush();
  assert.equal(workers.reduce((sum, worker) => sum + worker.getReceived(), 0), 100);
});

await check('core/automatic_unsubscription_and_drain', async ({ nc, topic }) => {
  const [limited, drained] = [nc.subscribe(topic, { max: 2 }), nc.subscribe(topic)];
  const texts = Promise.all([take(limited), take(drained)]);
  numbers(5).forEach((number) => nc.publish(topic, number));
  await drained.drain();
  assert.deepEqual(await texts, [numbers(2), numbers(5)]);
});

await check('core/no_echo', async ({ nc, js, topic, fill }) => {
  await fill(0);
  const own = [nc.subscribe(`${topic}.>`), nc.subscribe(`${topic}.>`, { queue: 'workers' })];
  await nc.flush();
  await js.publish(`${topic}.a`, 'own');
  const other = await connect({ servers });
  await other.request(`${topic}.a`, 'foreign', patient);
  await other.close();
  assert.deepEqual(await Promise.all(own.map((one) => take(one, 1))), [['foreign'], ['foreign']]);
}, { noEcho: true });

await check('streams/find_update_and_delete', async ({ jsm, topic, stream, fill }) => {
  await fill(2);
  await jsm.streams.update(stream, { subjects: [`${topic}.>`, `more-${topic}`] });
  assert.equal(await jsm.streams.find(`more-${topic}`), stream);
  assert.equal((await jsm.streams.getMessage(stream, { seq: 2 })).string(), '2');
  await jsm.streams.delete(stream);
  await assert.rejects(jsm.streams.info(stream), /stream not found/);
});

await check('streams/purge', async ({ jsm, stream, fill }) => {
  await fill(5);
  assert.equal((await jsm.streams.purge(stream, { keep: 2 })).purged, 3);
});

await check('streams/delete_a_message', async ({ jsm, stream, fill }) => {
  await fill(1);
  assert.equal(await jsm.streams.deleteMessage(stream, 1), true);
});

await check('publish/duplicate', async ({ js, topic, fill }) => {
  await fill(0);
  const publish = () => js.publish(`${topic}.a`, '', { msgID: 'a' });
  assert.deepEqual([await publish(), await publish()].map((ack) => [ack.seq, ack.duplicate]), [[1, false], [1, true]]);
});

await check('publish/expected_stream', async ({ js, topic, fill }) => {
  await fill(0);
  await assert.rejects(js.publish(`${topic}.a`, '', { expect: { streamName: 'OTHER' } }), /expected stream does not match/);
});

await check('publish/expected_sequence', async ({ js, topic, fill }) => {
  await fill(1);
  assert.equal((await js.publish(`${topic}.a`, '', { expect: { lastSequence: 1 } })).seq, 2);
});

await check('publish/reply_subject_of_a_subscriber', async ({ nc, topic, fill }) => {
  await fill(0);
  const inbox = createInbox();
  const received = nc.subscribe(`${topic}.>`)[Symbol.asyncIterator]().next();
  nc.publish(`${topic}.a`, '', { reply: inbox });
  assert.equal((await received).value.reply, inbox);
});

await check('consumers/next_and_acknowledgements', async ({ fill, consumer }) => {
  await fill(2);
  const c = await consumer({ max_ack_pending: 1 });
  const seen = [];
  for (const settle of ['nak', 'term', 'ackAck']) {
    const message = await c.next();
    seen.push([message.seq, message.info.deliveryCount]);
    message.working();
    await message[settle]();
  }
  assert.deepEqual(seen, [[1, 1], [1, 2], [2, 1]]);
});

await check('consumers/fetch_with_a_filter', async ({ topic, fill, consumer }) => {
  await fill(6);
  const c = await consumer({ filter_subject: `${topic}.even` });
  assert.deepEqual(await take(await c.fetch({ max_messages: 3 })), ['2', '4', '6']);
});

await check('consumers/consume_by_bytes', async ({ fill, consumer }) => {
  await fill(50);
  assert.deepEqual(await take(await (await consumer()).consume({ max_bytes: 1024 }), 50), numbers(50));
});

await check('consumers/heartbeats_and_deletion', async ({ fill, consumer }) => {
  await fill(0);
  const c = await consumer();
  const messages = await c.consume({ idle_heartbeat: 500, expires: 30_000, callback: () => {} });
  for await (const { type } of messages.status()) {
    if (type === 'heartbeat') await c.delete();
    if (type === 'consumer_deleted') return messages.stop();
  }
  assert.fail('the consumer has ended without a status');
});

await check('consumers/ordered', async ({ js, stream, fill }) => {
  await fill(5);
  assert.deepEqual(await take(await (await js.consumers.get(stream, { opt_start_seq: 3 })).consume(), 3), ['3', '4', '5']);
});

await check('consumers/push', async ({ js, jsm, stream, fill }) => {
  await fill(3);
  await jsm.consumers.add(stream, { durable_name: 'c', deliver_subject: createInbox(), flow_control: true, idle_heartbeat: nanos(5_000) });
  assert.deepEqual(await take(await (await js.consumers.getPushConsumer(stream, 'c')).consume(), 3), numbers(3));
});

await check('consumers/no_acknowledgements', async ({ fill, consumer }) => {
  await fill(1);
  const message = await (await consumer({ ack_policy: 'none' })).next();
  await assert.rejects(message.ackAck(), (error) => error.isNoResponders());
});

await check('consumers/invalid_options', async ({ topic, fill, consumer }) => {
  await fill(0);
  await assert.rejects(consumer({ name: 'other' }), { code: 10017 });
  await assert.rejects(consumer({ filter_subjects: [`${topic}.a`, `${topic}.*`] }), { code: 10138 });
  await assert.rejects(consumer({ deliver_subject: `${topic}.a` }), { code: 10081 });
  await assert.rejects(consumer({ max_deliver: 1, backoff: [nanos(1), nanos(2)] }), { code: 10116 });
});
