/** Calls a responder of `EventBus.requests` whose codecs are JSON. Kaiku's manual specifies the frames under "Protocols". */
import { lpStream, Queue } from '@libp2p/utils'
import protobuf from 'protobufjs'

/** The fields of Kaiku's frame that a request needs. */
const Frame = protobuf.parse(`
  syntax = "proto3";
  message Frame { Call call = 2; repeated bytes messages = 3; bool end = 4; Status status = 5; }
  message Call { uint64 timeout_ms = 2; }
  message Status { uint32 code = 1; string description = 2; }
`).root.lookupType('Frame')

/** gRPC's status codes, by number. */
const CODES = [
  'OK', 'CANCELLED', 'UNKNOWN', 'INVALID_ARGUMENT', 'DEADLINE_EXCEEDED', 'NOT_FOUND', 'ALREADY_EXISTS', 'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED', 'FAILED_PRECONDITION', 'ABORTED', 'OUT_OF_RANGE', 'UNIMPLEMENTED', 'INTERNAL', 'UNAVAILABLE', 'DATA_LOSS',
  'UNAUTHENTICATED'
]

/** The default of `kaiku.services.max-message-bytes`. */
const MAX_MESSAGE_BYTES = 1024 * 1024

/**
 * Further calls wait for their turn, because a seed limits the open calls of each peer.
 *
 * @type {Queue<Awaited<ReturnType<typeof exchange>>>}
 */
const openCalls = new Queue({ concurrency: 64 })

/** A failed call. The code is that of the responder's `CallException`, or describes why there is no response. */
export class CallError extends Error {
  /**
   * @param {string} code such as NOT_FOUND
   * @param {string} description
   * @param {ErrorOptions} [options]
   */
  constructor (code, description, options) {
    super(`${code}: ${description}`, options)
    this.code = code
  }
}

/**
 * Sends one request on a new substream, and returns the response. It is never repeated.
 *
 * @param {import('@libp2p/interface').Connection} connection
 * @param {string} subject
 * @param {unknown} request
 * @param {number} timeoutMs
 * @returns {Promise<any>}
 */
export async function call (connection, subject, request, timeoutMs) {
  const body = new TextEncoder().encode(JSON.stringify(request))
  if (body.length > MAX_MESSAGE_BYTES) {
    throw new CallError('RESOURCE_EXHAUSTED', `the request has ${body.length} bytes, but the limit is ${MAX_MESSAGE_BYTES}`)
  }
  const frame = Frame.encode({ call: { timeoutMs }, messages: [body], end: true }).finish()
  const signal = AbortSignal.timeout(timeoutMs)
  const { messages, status } = await openCalls.add(() => exchange(connection, subject, frame, signal), { signal }).catch((cause) => {
    if (signal.aborted) {
      throw new CallError('DEADLINE_EXCEEDED', `${subject} has not responded within ${timeoutMs} ms`, { cause })
    }
    if (cause?.name === 'UnsupportedProtocolError') {
      throw new CallError('UNIMPLEMENTED', `the seed has no responder for ${subject}`, { cause })
    }
    throw new CallError('UNAVAILABLE', `the call to ${subject} was cut off: ${describe(cause)}`, { cause })
  })
  if (status.code !== 0) {
    throw new CallError(CODES[status.code] ?? 'UNKNOWN', status.description)
  }
  return JSON.parse(new TextDecoder().decode(messages[0]))
}

/**
 * Sends a frame, and reads up to the status.
 *
 * @param {import('@libp2p/interface').Connection} connection
 * @param {string} subject
 * @param {Uint8Array} request
 * @param {AbortSignal} signal
 */
async function exchange (connection, subject, request, signal) {
  // Substreams that are still closing would count towards the default limit.
  const stream = await connection.newStream(`/kaiku/request/${subject}`, { signal, maxOutboundStreams: Infinity })
  const frames = lpStream(stream, { maxDataLength: 2 * MAX_MESSAGE_BYTES })
  const messages = []
  let status
  try {
    await frames.write(request, { signal })
    while (status == null) {
      const frame = Frame.toObject(Frame.decode((await frames.read({ signal })).subarray()), { defaults: true })
      messages.push(...frame.messages)
      status = frame.status
    }
  } catch (error) {
    stream.abort(/** @type {Error} */ (error)) // The reset cancels the call at the responder.
    throw error
  }
  stream.close({ signal }).catch((error) => { stream.abort(error) })
  return { messages, status }
}

/**
 * Returns the message of a failure. js-libp2p rejects some promises with an event instead of an error.
 *
 * @param {any} failure
 * @returns {string}
 */
export function describe (failure) {
  return failure?.message ?? failure?.error?.message ?? 'the connection failed'
}
