import { multiaddr } from '@multiformats/multiaddr'
import { emit, identified } from '../../../js/src/output.js'
import { createNode } from './node.js'
import { echo } from './streams.js'

/** @import { IdentifyResult } from '@libp2p/interface' */
/** @import { Options } from '../options.js' */

const TIMEOUT_MS = 120_000

/**
 * Runs one case against one peer, prints its result, and returns whether it succeeded.
 *
 * @param {Options} options
 */
export async function dial (options) {
  /** @type {Promise<never>} */
  const timeout = new Promise((resolve, reject) => { setTimeout(reject, TIMEOUT_MS, new Error(`no result within ${TIMEOUT_MS} ms`)) })
  try {
    emit('result', { case: options.probe, ok: true, ...await Promise.race([probe(options), timeout]) })
    return true
  } catch (err) {
    emit('result', { case: options.probe, ok: false, error: /** @type {Error} */ (err).message })
    return false
  }
}

/** @param {Options} options */
async function probe (options) {
  const node = await createNode(options)
  await node.start()
  /** @type {Promise<IdentifyResult>} */
  const identification = new Promise((resolve) => {
    node.addEventListener('peer:identify', ({ detail }) => { resolve(detail) }, { once: true })
  })
  const connection = await node.dial(multiaddr(options.address))
  switch (options.probe) {
    case 'ping': {
      const rttMillis = []
      while (rttMillis.length < options.count) {
        rttMillis.push(await node.services.ping.ping(connection.remotePeer))
      }
      return { rttMillis }
    }
    case 'identify': {
      const result = await identification
      const { addresses: listenAddrs, ...fields } = identified(result)
      return { ...fields, listenAddrs, protocolVersion: result.protocolVersion ?? '', observedAddr: result.observedAddr ?? null }
    }
    default:
      return echo(connection, options.bytes)
  }
}
