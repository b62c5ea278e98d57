/** The commands that `listen` reads from stdin. */
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { burst, publish } from '../../../js/src/gossip.js'
import { emit } from '../../../js/src/output.js'
import { drainStalled, echo, flood, reset } from './streams.js'

/** @import { Node } from './node.js' */

/**
 * The syntax of each command, a pattern that captures its arguments, and its action.
 *
 * @type {[string, RegExp, (node: Node, ...args: string[]) => unknown][]}
 */
const COMMANDS = [
  ['publish TOPIC TEXT', /^publish (\S+) ?(.*)$/, async (node, topic, text) => {
    emit('published', { topic, bytes: await publish(node.services.pubsub, topic, text) })
  }],
  ['burst TOPIC COUNT PREFIX [RATE]', /^burst (\S+) (\d+) (\S+)(?: ([1-9]\d*))?$/, async (node, topic, count, prefix, rate = '200') => {
    const failed = await burst(node.services.pubsub, topic, Number(count), prefix, Number(rate))
    emit('burst', { topic, count: Number(count), failed })
  }],
  ['dial ADDR [SECONDS]', /^dial (\S+)(?: (\d+))?$/, async (node, address, seconds) => {
    const signal = seconds === undefined ? undefined : AbortSignal.timeout(Number(seconds) * 1000)
    emit('dialed', { peerId: (await node.dial(multiaddr(address), { signal })).remotePeer, address })
  }],
  ['hangup PEERID', /^hangup (\S+)$/, async (node, peerId) => {
    await node.hangUp(peerIdFromString(peerId))
    emit('hungup', { peerId })
  }],
  ['peers', /^peers$/, (node) => {
    const router = /** @type {any} */ (node.services.pubsub) // Its interface omits getMeshPeers.
    emit('peers', {
      connected: node.getPeers(),
      mesh: Object.fromEntries(node.services.pubsub.getTopics().map((topic) => [topic, router.getMeshPeers(topic)])),
      connections: node.getConnections().map(({ remoteAddr }) => remoteAddr)
    })
  }],
  ['first ADDR', /^first (\S+)$/, async (node, address) => {
    const startMillis = performance.now()
    const connection = await node.dial(multiaddr(address), { force: true })
    const connectMillis = Math.round(performance.now() - startMillis)
    await echo(connection, 1)
    emit('answered', { peerId: connection.remotePeer, connectMillis, millis: Math.round(performance.now() - startMillis) })
  }],
  ['echo PEERID BYTES', /^echo (\S+) (\d+)$/, async (node, peerId, bytes) => {
    const connection = connectionTo(node, peerId)
    emit('echoed', { peerId, address: connection.remoteAddr, ...await echo(connection, Number(bytes)) })
  }],
  ['reset PEERID PROTOCOL', /^reset (\S+) (\S+)$/, async (node, peerId, protocol) => {
    await reset(connectionTo(node, peerId), protocol)
    emit('reset', { peerId })
  }],
  ['flood PEERID PROTOCOL BYTES', /^flood (\S+) (\S+) (\d+)$/, async (node, peerId, protocol, bytes) => {
    await flood(connectionTo(node, peerId), protocol, Number(bytes))
    emit('flooded', { peerId, bytes: Number(bytes) })
  }],
  ['drain', /^drain$/, async () => {
    emit('drained', { bytes: await drainStalled() })
  }]
]

/**
 * Runs a command and prints its response.
 *
 * @param {Node} node
 * @param {string} line
 */
export async function run (node, line) {
  for (const [, pattern, action] of COMMANDS) {
    const match = pattern.exec(line)
    if (match !== null) {
      return action(node, ...match.slice(1))
    }
  }
  throw new Error(`unknown command: use ${COMMANDS.map(([syntax]) => syntax).join(', ')} or quit`)
}

/**
 * Returns the newest connection to a peer, and a direct one if there is any.
 *
 * @param {Node} node
 * @param {string} peerId
 */
function connectionTo (node, peerId) {
  const connections = node.getConnections(peerIdFromString(peerId))
  const connection = connections.findLast(({ direct }) => direct) ?? connections.at(-1)
  if (connection === undefined) {
    throw new Error(`there is no connection to ${peerId}`)
  }
  return connection
}
