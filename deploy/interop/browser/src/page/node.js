import { noise } from '@chainsafe/libp2p-noise'
import { yamux } from '@chainsafe/libp2p-yamux'
import { circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import { generateKeyPair, generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { gossipsub } from '@libp2p/gossipsub'
import { identify, identifyPush } from '@libp2p/identify'
import { ping } from '@libp2p/ping'
import { webRTC, webRTCDirect } from '@libp2p/webrtc'
import { webSockets } from '@libp2p/websockets'
import { webTransport } from '@libp2p/webtransport'
import { createLibp2p } from 'libp2p'

/** @typedef {Awaited<ReturnType<typeof createNode>>} Node */

/** Long enough for a busy machine. The library's defaults are 5 to 10 s. */
const TIMEOUT_MS = 45_000

/**
 * Creates a node with every transport that a page has. It is not started.
 *
 * @param {import('../options.js').Options} options
 */
export async function createNode (options) {
  // Without an explicit list, js-libp2p uses public STUN servers.
  const iceServers = options.stun === undefined ? [] : [{ urls: `stun:${options.stun}` }]
  return createLibp2p({
    start: false,
    privateKey: await privateKey(options.keySeed),
    addresses: { listen: options.via === undefined ? [] : [`${options.via}/p2p-circuit`, '/webrtc'] },
    transports: [
      webTransport(),
      webSockets(),
      webRTC({ rtcConfiguration: { iceServers } }),
      webRTCDirect({ rtcConfiguration: { iceServers: [] } }),
      circuitRelayTransport({ reservationCompletionTimeout: TIMEOUT_MS })
    ],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    connectionGater: { denyDialMultiaddr: () => false }, // In a browser, the default denies private addresses and /ws.
    connectionManager: {
      dialTimeout: TIMEOUT_MS,
      addressDialTimeout: TIMEOUT_MS,
      inboundUpgradeTimeout: TIMEOUT_MS,
      inboundStreamProtocolNegotiationTimeout: TIMEOUT_MS,
      outboundStreamProtocolNegotiationTimeout: TIMEOUT_MS
    },
    connectionMonitor: { enabled: false },
    services: {
      identify: identify({ timeout: TIMEOUT_MS }),
      identifyPush: identifyPush(),
      ping: ping({ timeout: TIMEOUT_MS }),
      pubsub: gossipsub({ msgIdFn: authorAndSequence })
    }
  })
}

/**
 * Returns a new key, or the Ed25519 key whose secret is the SHA-256 of the seed.
 *
 * @param {string | undefined} seed
 */
async function privateKey (seed) {
  if (seed === undefined) {
    return generateKeyPair('Ed25519')
  }
  return generateKeyPairFromSeed('Ed25519', new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(seed))))
}

/**
 * Returns the message ID that the other peers use. The library's default starts with the public key instead.
 *
 * @param {import('@libp2p/gossipsub').Message} message
 */
function authorAndSequence (message) {
  const { from, sequenceNumber } = /** @type {import('@libp2p/gossipsub').SignedMessage} */ (message)
  const author = from.toMultihash().bytes
  const id = new Uint8Array(author.length + 8)
  id.set(author)
  new DataView(id.buffer).setBigUint64(author.length, sequenceNumber)
  return id
}
