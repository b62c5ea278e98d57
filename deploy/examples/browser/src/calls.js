/** Calls a responder of `EventBus.requests` whose codecs are JSON. Kaiku's manual specifies the frames under "Protocols". */
import { lpStream } from '@libp2p/utils'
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

const MAX_FRAME_BYTES = 2 * 1024 * 1024

/** A call that the responder has failed, as by throwing a `CallException`. */
export class CallError extends Error {
  /**
   * @param {string} code such as NOT_FOUND
   * @param {string} description
   */
  constructor (code, description) {
    super(`${code}: ${description}`)
    this.code = code
  }
}

/**
 * Sends one request on a new substream, and returns the response.
 *
 * @param {import('@libp2p/interface').Connection} connection
 * @param {string} subject
 * @param {unknown} request
 * @param {number} timeoutMs
 * @returns {Promise<any>}
 */
export async function call (connection, subject, request, timeoutMs) {
  const signal = AbortSignal.timeout(timeoutMs)
  const stream = await connection.newStream(`/kaiku/request/${subject}`, { signal })
  const frames = lpStream(stream, { maxDataLength: MAX_FRAME_BYTES })
  const messages = []
  let status
  try {
    const body = new TextEncoder().encode(JSON.stringify(request))
    await frames.write(Frame.encode({ call: { timeoutMs }, messages: [body], end: true }).finish(), { signal })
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
  if (status.code !== 0) {
    throw new CallError(CODES[status.code] ?? 'UNKNOWN', status.description)
  }
  return JSON.parse(new TextDecoder().decode(messages[0]))
}
