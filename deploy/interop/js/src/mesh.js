import { setTimeout as sleep } from 'node:timers/promises'
import { createGossip } from './gossip.js'
import { createNode } from './node.js'

const TOPIC = 'bench'
const PEERS = 20
const WINDOW = 32
const PATIENCE_MS = 10_000

/** Starts the peers of a measurement of gossipsub, and connects them as edges such as 0-7 say. */
export async function createMesh (options, policy, edges) {
  const nodes = []
  let latencies = []
  let wake = () => {}
  while (nodes.length < PEERS) {
    const node = await createNode(options, options.listen, { pubsub: createGossip({ ...options, policy }) })
    node.services.pubsub.addEventListener('message', ({ detail }) => {
      latencies.push(Number(process.hrtime.bigint() - Buffer.from(detail.data.subarray(0, 8)).readBigUInt64BE()))
      wake(true)
    })
    node.services.pubsub.subscribe(TOPIC)
    nodes.push(node)
  }
  for (const [from, to] of edges.map((edge) => edge.split('-'))) {
    await nodes[from].dial(nodes[to].getMultiaddrs())
  }
  await sleep(3_000)

  /** Whether so many messages have reached all, before nothing comes any more. */
  async function heard (messages) {
    const silence = setTimeout(() => { wake(false) }, PATIENCE_MS)
    while (latencies.length < messages * (PEERS - 1) && await new Promise((resolve) => { wake = resolve })) {
      silence.refresh()
    }
    clearTimeout(silence)
    return latencies.length >= messages * (PEERS - 1)
  }

  /** The peers publish in turn: at a rate a second, or for 0 as fast as all take it. */
  return async function spread (bytes, count, rate) {
    latencies = []
    const startMillis = performance.now()
    for (let i = 0; i < count; i++) {
      if (rate > 0) {
        await sleep(Math.max(0, startMillis + i * 1000 / rate - performance.now()))
      } else if (!await heard(i + 1 - WINDOW)) {
        break
      }
      const data = Buffer.alloc(bytes)
      data.writeBigUInt64BE(process.hrtime.bigint())
      await nodes[i % PEERS].services.pubsub.publish(TOPIC, data)
    }
    await heard(count)
    return { deliveries: latencies.length, eachNanos: rate > 0 ? latencies : [] }
  }
}
