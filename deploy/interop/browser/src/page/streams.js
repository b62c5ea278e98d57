/** The substreams with which tests probe a transport: echoes, floods and stalled readers. */
import { ECHO_PROTOCOL, MAX_ECHO_STREAMS, read, serveEcho, write } from '../../../js/src/echo.js'
import { emit } from '../../../js/src/output.js'

/** @import { Connection, Stream } from '@libp2p/interface' */

const STALL_PROTOCOL = '/stall/1.0.0'

/** The most that `crypto.getRandomValues` fills at once. */
const CHUNK = 64 * 1024

/** A write that has not completed after this time counts as blocked. */
const BLOCKED_MS = 2000

/** @type {Stream[]} */
const stalled = []

/**
 * Serves the echo protocol, and a protocol whose substreams are stalled.
 *
 * @param {import('./node.js').Node} node
 */
export async function serve (node) {
  const options = { maxInboundStreams: MAX_ECHO_STREAMS, runOnLimitedConnection: true }
  await node.handle(ECHO_PROTOCOL, (stream) => serveEcho(prepare(stream)), options)
  await node.handle(STALL_PROTOCOL, (stream, connection) => {
    stall(prepare(stream))
    emit('stalled', { peerId: connection.remotePeer.toString() })
  }, options)
}

/**
 * Stops reading a substream until {@link drainStalled} is called.
 *
 * @param {Stream} stream
 */
function stall (stream) {
  stream.maxReadBufferLength = Infinity // A page cannot pause a WebRTC data channel.
  stream.pause()
  stalled.push(stream)
  return stream
}

/** Reads the stalled substreams to their ends, and returns the number of bytes. */
export async function drainStalled () {
  let bytes = 0
  await Promise.all(stalled.splice(0).map(async (stream) => {
    for await (const data of read(stream)) {
      bytes += data.byteLength
    }
    if (stream.direction === 'inbound') {
      await stream.close()
    }
  }))
  return bytes
}

/**
 * Sends random bytes while it reads them back. The time excludes generating and hashing them.
 *
 * @param {Connection} connection
 * @param {number} bytes
 */
export async function echo (connection, bytes) {
  const sent = new Uint8Array(bytes)
  for (let at = 0; at < bytes; at += CHUNK) {
    crypto.getRandomValues(sent.subarray(at, at + CHUNK))
  }
  const received = new Uint8Array(bytes).fill(0) // Touches the pages before the clock starts.
  let count = 0

  const startMillis = performance.now()
  const stream = await open(connection, ECHO_PROTOCOL)
  const send = async () => {
    for (let at = 0; at < bytes; at += CHUNK) {
      await write(stream, sent.subarray(at, at + CHUNK))
    }
    await stream.close()
  }
  const receive = async () => {
    for await (const data of read(stream)) {
      for (const chunk of data) {
        received.set(chunk, count)
        count += chunk.byteLength
      }
    }
  }
  await Promise.all([send(), receive()])
  const millis = Math.round(performance.now() - startMillis)

  const [sha256, echoed] = await Promise.all([sent, received.subarray(0, count)].map(digest))
  if (echoed !== sha256) {
    throw new Error(`sent ${bytes} bytes with SHA-256 ${sha256}, read ${count} with ${echoed}`)
  }
  return { bytes, sha256, millis }
}

/**
 * Writes zeros without reading, and closes the substream. Prints `blocked` with the bytes written so far whenever a write blocks.
 *
 * @param {Connection} connection
 * @param {string} protocol
 * @param {number} bytes
 */
export async function flood (connection, protocol, bytes) {
  const stream = stall(await open(connection, protocol))
  const zeros = new Uint8Array(CHUNK)
  for (let at = 0; at < bytes; at += CHUNK) {
    const timer = setTimeout(() => { emit('blocked', { bytes: at }) }, BLOCKED_MS)
    await write(stream, zeros.subarray(0, bytes - at)).finally(() => { clearTimeout(timer) })
  }
  await stream.close()
}

/**
 * Writes one byte, and resets the substream once the remote peer has sent a byte too.
 *
 * @param {Connection} connection
 * @param {string} protocol
 */
export async function reset (connection, protocol) {
  const stream = await open(connection, protocol)
  await Promise.all([read(stream).next(), write(stream, new Uint8Array(1))])
  stream.abort(new Error('reset by the test'))
}

/**
 * @param {Connection} connection
 * @param {string} protocol
 */
async function open (connection, protocol) {
  return prepare(await connection.newStream(protocol, { runOnLimitedConnection: true }))
}

/**
 * Prints `aborted` if the substream fails, and makes it pausable.
 *
 * @param {Stream} stream
 */
function prepare (stream) {
  stream.addEventListener('close', ({ error }) => {
    if (error != null) {
      emit('aborted', { protocol: stream.protocol, error: error.message })
    }
  })
  if (Reflect.get(stream, 'reader') instanceof ReadableStreamDefaultReader) {
    repairResume(stream)
  }
  return stream
}

/**
 * Works around two faults in the streams of @libp2p/webtransport 6.0.39. Their read loop releases its reader when the stream is
 * paused, so that resuming aborts the stream. And resuming starts a second loop if the first is still waiting for data.
 *
 * @param {any} stream a WebTransportStream, whose private members this function replaces
 */
function repairResume (stream) {
  let looping = true
  stream.sendResume = () => {
    if (!looping && stream.readStatus === 'readable' && stream.remoteWriteStatus === 'writable') {
      looping = true
      stream.readData()
    }
  }
  stream.reader.releaseLock = () => {
    looping = false
    stream.sendResume()
  }
}

/** @param {Uint8Array<ArrayBuffer>} data */
async function digest (data) {
  const hash = new Uint8Array(await crypto.subtle.digest('SHA-256', data))
  return Array.from(hash, (byte) => byte.toString(16).padStart(2, '0')).join('')
}
