// Prints what the official JavaScript client observes, which must not depend on the server at the URL in the argument.
import { AckPolicy, jetstream, jetstreamManager } from '@nats-io/jetstream'
import { connect, headers, nanos } from '@nats-io/transport-node'

const timeout = 20_000
const client = await connect({ servers: process.argv[2], timeout })
const errorOf = (request) => request.then(() => 'none', (error) => error.name)

async function take (messages, count) {
  const taken = []
  for await (const message of messages) {
    if (taken.push(message) === count) break
  }
  return taken
}

async function core () {
  const placed = client.subscribe('js.*.placed')
  const limited = client.subscribe('js.>', { max: 1 })
  const tags = headers()
  tags.append('X-Tag', 'a')
  tags.append('X-Tag', 'b')
  client.publish('js.eu.paid', 'first')
  client.publish('js.eu.placed', 'second', { headers: tags })
  await client.flush()
  const [message] = await take(placed, 1)
  console.log('wildcard', message.subject, message.string(), message.headers.keys(), message.headers.values('X-Tag'))
  console.log('limit', (await take(limited, 2)).map((one) => one.string()))

  client.subscribe('jsecho', { callback: (_, request) => request.respond(`re ${request.string()}`) })
  console.log('request', (await client.request('jsecho', 'tea', { timeout })).string())
  console.log('no responders', await client.request('jsnone', '', { timeout }).catch((error) => error.isNoResponders()))
}

async function queueGroup () {
  const handled = []
  const workers = [1, 2].map(() => client.subscribe('jsjobs.*', { queue: 'workers', callback: (_, job) => handled.push(job.string()) }))
  await client.flush()
  for (let job = 0; job < 100; job++) client.publish('jsjobs.new', String(job))
  await Promise.all(workers.map((worker) => worker.drain()))
  console.log('drained queue group', handled.length, new Set(handled).size)
}

async function acknowledge (consumer) {
  const messages = await take(await consumer.fetch({ max_messages: 5 }), 5)
  messages.forEach((one) => console.log('pulled', one.subject, one.seq, one.info.pending, one.headers.get('Nats-Msg-Id')))
  await messages[0].ackAck()
  messages[1].working()
  messages[1].ack()
  messages[2].term('unwanted')
  messages[3].nak(100)
  for (let i = 0; i < 2; i++) {
    const again = await consumer.next()
    console.log('again', again.seq, again.info.deliveryCount, await again.ackAck())
  }
  console.log('empty', await consumer.next({ expires: 1_000 }), (await consumer.info()).num_pending)
}

async function streams () {
  const manager = await jetstreamManager(client, { timeout })
  const js = jetstream(client, { timeout })
  const stream = { name: 'JSORDERS', subjects: ['jsorders.>'] }
  await manager.streams.add(stream)
  console.log('stream', (await manager.streams.add(stream)).config.subjects)
  for (let i = 1; i <= 5; i++) console.log('published', (await js.publish('jsorders.placed', String(i), { msgID: `id${i}` })).seq)
  await manager.consumers.add('JSORDERS', { durable_name: 'billing', ack_policy: AckPolicy.Explicit, ack_wait: nanos(3_000) })
  const consumer = await js.consumers.get('JSORDERS', 'billing')
  await acknowledge(consumer)

  await Promise.all(Array.from({ length: 600 }, () => js.publish('jsorders.paid', 'x')))
  const seen = new Set()
  for await (const message of await consumer.consume()) {
    message.ack()
    if (seen.add(message.seq).size === 600) break
  }
  console.log('consumed', Math.min(...seen), Math.max(...seen))
  const ordered = await js.consumers.get('JSORDERS', { opt_start_seq: 3 })
  console.log('ordered', (await take(await ordered.consume(), 603)).every((one, i) => one.seq === i + 3 && one.info.pending === 602 - i))
  console.log('state', (await manager.streams.info('JSORDERS')).state.last_seq)
  console.log('duplicate', (await js.publish('jsorders.placed', '', { msgID: 'id1' })).duplicate)
  console.log('deleted', await manager.consumers.delete('JSORDERS', 'billing'), await errorOf(consumer.info()))
  console.log('deleted', await manager.streams.delete('JSORDERS'), await errorOf(manager.streams.info('JSORDERS')))
}

await core()
await queueGroup()
await streams()
await client.drain()
