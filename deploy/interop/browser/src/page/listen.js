import { multiaddr } from '@multiformats/multiaddr'
import { joinTopics } from '../../../js/src/gossip.js'
import { emit, emitError, identified } from '../../../js/src/output.js'
import { createNode } from './node.js'
import { serve } from './streams.js'

const SEED_TIMEOUT_MS = 30_000
const SEED_RETRY_MS = 500

/**
 * Starts a node that serves the connections that it dials, and those that arrive through the relay of `--via`.
 *
 * @param {import('../options.js').Options} options
 */
export async function listen (options) {
  const node = await createNode(options)
  await serve(node)
  await node.start()
  emit('ready', { peerId: node.peerId, addresses: node.getMultiaddrs(), browser: navigator.userAgent })
  node.addEventListener('peer:connect', ({ detail }) => { emit('connected', { peerId: detail }) })
  node.addEventListener('peer:disconnect', ({ detail }) => { emit('disconnected', { peerId: detail }) })
  node.addEventListener('peer:identify', ({ detail }) => { emit('identified', identified(detail)) })
  if (options.via !== undefined) {
    emit('reserved', { peerId: multiaddr(options.via).getComponents().at(-1)?.value })
  }
  joinTopics(node.services.pubsub, options.topics)
  for (const seed of options.seeds) {
    dialSeed(node, seed).catch((err) => { emitError(`seed ${seed}`, err) })
  }
  return node
}

/**
 * @param {import('./node.js').Node} node
 * @param {string} seed
 */
async function dialSeed (node, seed) {
  const address = multiaddr(seed)
  const deadlineMillis = performance.now() + SEED_TIMEOUT_MS
  for (;;) {
    try {
      return await node.dial(address)
    } catch (err) {
      if (performance.now() > deadlineMillis) {
        throw err
      }
      await new Promise((resolve) => { setTimeout(resolve, SEED_RETRY_MS) })
    }
  }
}
