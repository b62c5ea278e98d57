/** Joins a Kaiku event bus from a web page. Events are JSON. Copy this file and calls.js into your own project. */
import { noise } from '@chainsafe/libp2p-noise'
import { yamux } from '@chainsafe/libp2p-yamux'
import { gossipsub } from '@libp2p/gossipsub'
import { identify } from '@libp2p/identify'
import { ping } from '@libp2p/ping'
import { webRTCDirect } from '@libp2p/webrtc'
import { webSockets } from '@libp2p/websockets'
import { webTransport } from '@libp2p/webtransport'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { call, CallError, describe } from './calls.js'

/** @import { Connection } from '@libp2p/interface' */
/** @import { Message, SignedMessage } from '@libp2p/gossipsub' */

/** The transports that a page can use, in order of preference. */
const TRANSPORTS = [
  { name: 'WebTransport', pattern: /\/webtransport\// },
  { name: 'WebRTC Direct', pattern: /\/webrtc-direct\// },
  { name: 'WebSocket', pattern: /\/wss?\// }
]

const TIMEOUT_MS = 30_000
const MIN_RETRY_MS = 500
const MAX_RETRY_MS = 15_000

const NOT_CONNECTED = 'there is no connection to the bus'

/**
 * Starts a peer that stays connected to one of the seeds.
 *
 * @param {string} seedsUrl returns a JSON array of multiaddrs, each with its PeerId
 * @param {(status: { transport?: string, error?: Error }) => void} onStatus receives the transport of each new connection, and
 *     the error whenever there is no connection
 */
export async function joinBus (seedsUrl, onStatus) {
  const peer = await createLibp2p({
    // Without iceServers, js-libp2p would contact the STUN servers of third parties.
    transports: [webTransport(), webRTCDirect({ rtcConfiguration: { iceServers: [] } }), webSockets()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    // By default, a page may dial neither private addresses nor /ws. Remove this line if your seeds are public and secure.
    connectionGater: { denyDialMultiaddr: () => false },
    services: { identify: identify(), ping: ping(), pubsub: gossipsub({ msgIdFn: authorAndSequence }) }
  })
  const { pubsub } = peer.services

  /** @type {Connection | undefined} The connection to the seed, once it is ready for events. */
  let connection

  const isConnected = () => connection?.status === 'open'

  async function connect () {
    // WebTransport addresses expire with their certificates, so each attempt fetches the current ones.
    const seeds = await fetchSeeds(seedsUrl)
    let error = new Error(`${seedsUrl} lists no WebTransport, WebRTC Direct or WebSocket address`)
    for (const { name, pattern } of TRANSPORTS) {
      for (const seed of seeds.filter((seed) => pattern.test(seed))) {
        try {
          connection = await awaitGossip(await peer.dial(multiaddr(seed)))
          return name
        } catch (cause) {
          error = new Error(`cannot connect to ${seed.replace(/\/(certhash|p2p)\/.*/, '')}: ${describe(cause)}`, { cause })
        }
      }
    }
    throw error
  }

  /**
   * Waits until gossipsub can send on a connection, because it drops events until then.
   *
   * @param {Connection} dialed
   */
  async function awaitGossip (dialed) {
    const { streamsOutbound } = /** @type {any} */ (pubsub) // Its interface omits this field.
    await waitFor(() => dialed.status !== 'open' || streamsOutbound.has(dialed.remotePeer.toString()))
    const stream = dialed.streams.find(({ direction, protocol }) => direction === 'outbound' && protocol.startsWith('/meshsub/'))
    if (dialed.status !== 'open' || stream === undefined) {
      const error = new Error('the seed has not accepted this page')
      dialed.abort(error)
      throw error
    }
    // Gossipsub does not reopen this substream, and js-libp2p notices the end of a WebTransport session only at its next ping.
    stream.addEventListener('close', () => { dialed.abort(new Error('the substream of gossipsub has closed')) })
    return dialed
  }

  /** @param {number} retryMs the longest pause after a failure */
  async function keepConnected (retryMs) {
    try {
      onStatus({ transport: await connect() })
      const startMs = performance.now()
      if (isConnected()) {
        await new Promise((resolve) => { connection?.addEventListener('close', resolve) })
      }
      // The pauses keep growing while a seed accepts the page and then drops it, as at its connection limit.
      if (performance.now() - startMs > MAX_RETRY_MS) {
        retryMs = MIN_RETRY_MS
      }
      onStatus({ error: new Error('the connection was lost') })
    } catch (error) {
      onStatus({ error: /** @type {Error} */ (error) })
    }
    // The random pause keeps all pages from returning to a restarted backend at the same moment.
    setTimeout(keepConnected, retryMs * (1 + Math.random()) / 2, Math.min(2 * retryMs, MAX_RETRY_MS))
  }

  keepConnected(MIN_RETRY_MS)

  return {
    /** The PeerId of this page, which services see as the publisher or caller. It is new each time the page is loaded. */
    id: peer.peerId.toString(),

    /**
     * Passes the events of a topic to a handler, with the PeerId of their publisher. The page's own events are not passed,
     * and others are missed while there is no connection.
     *
     * @param {string} topic
     * @param {(event: any, from: string) => void} handler
     */
    subscribe (topic, handler) {
      pubsub.addEventListener('message', ({ detail }) => {
        if (detail.topic === topic && detail.type === 'signed') {
          handler(JSON.parse(new TextDecoder().decode(detail.data)), detail.from.toString())
        }
      })
      pubsub.subscribe(topic)
    },

    /**
     * Sends an event, without an acknowledgement. Waits up to 30 s for a seed that subscribes to the topic.
     *
     * @param {string} topic
     * @param {unknown} event
     */
    async publish (topic, event) {
      const data = new TextEncoder().encode(JSON.stringify(event))
      if (!await waitFor(() => isConnected() && pubsub.getSubscribers(topic).length > 0)) {
        throw new Error(isConnected() ? `the seed does not subscribe to ${topic}` : NOT_CONNECTED)
      }
      await pubsub.publish(topic, data)
    },

    /**
     * Sends a request to a responder of the seed, and returns its response. Fails with a {@link CallError}.
     *
     * @param {string} subject
     * @param {unknown} request
     */
    async request (subject, request) {
      if (!await waitFor(isConnected)) {
        throw new CallError('UNAVAILABLE', NOT_CONNECTED)
      }
      return call(/** @type {Connection} */ (connection), subject, request, TIMEOUT_MS)
    }
  }
}

/**
 * @param {string} url
 * @returns {Promise<string[]>}
 */
async function fetchSeeds (url) {
  try {
    const response = await fetch(url, { cache: 'no-store', signal: AbortSignal.timeout(TIMEOUT_MS) })
    if (!response.ok) {
      throw new Error(`HTTP ${response.status}`)
    }
    const seeds = await response.json()
    if (!Array.isArray(seeds)) {
      throw new Error('it is not a JSON array')
    }
    return seeds
  } catch (cause) {
    throw new Error(`cannot load ${url}: ${describe(cause)}`, { cause })
  }
}

/**
 * Returns whether a condition holds before the timeout.
 *
 * @param {() => boolean} condition
 */
async function waitFor (condition) {
  const timeout = AbortSignal.timeout(TIMEOUT_MS)
  while (!condition()) {
    if (timeout.aborted) {
      return false
    }
    await new Promise((resolve) => { setTimeout(resolve, 50) })
  }
  return true
}

/**
 * Returns the message ID that Kaiku and go-libp2p use. With js-libp2p's default, gossip would not recognise their messages.
 *
 * @param {Message} message
 */
function authorAndSequence (message) {
  const { from, sequenceNumber } = /** @type {SignedMessage} */ (message)
  const author = from.toMultihash().bytes
  const id = new Uint8Array(author.length + 8)
  id.set(author)
  new DataView(id.buffer).setBigUint64(author.length, sequenceNumber)
  return id
}
