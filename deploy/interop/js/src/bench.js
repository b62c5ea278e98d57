import { createInterface } from 'node:readline'
import { multiaddr } from '@multiformats/multiaddr'
import { ECHO_PROTOCOL, MAX_ECHO_STREAMS, read, serveEcho, write } from './echo.js'
import { createGossip } from './gossip.js'
import { createMesh } from './mesh.js'
import { createNode } from './node.js'
import { emit } from './output.js'

const PERF_PROTOCOL = '/perf/1.0.0'
const REQUEST_BYTES = 128
const CHUNK = new Uint8Array(64 * 1024)

let spread = () => { throw new Error('there is no mesh yet') }

/** Does what stdin says, one line after the other, until it ends. */
export async function bench (options) {
  const node = await createNode(options, options.listen, { pubsub: createGossip(options) })
  await node.handle(ECHO_PROTOCOL, serveEcho, { maxInboundStreams: MAX_ECHO_STREAMS })
  await node.handle(PERF_PROTOCOL, servePerf)
  emit('ready', { address: node.getMultiaddrs()[0].toString() })
  for await (const line of createInterface({ input: process.stdin })) {
    try {
      const details = {}
      const millis = await perform(node, options, line.split(' '), details)
      emit('took', { nanos: nanos(millis), ...details })
    } catch (err) {
      emit('error', { message: err.message })
    }
  }
  return true
}

/** The time that it took, in milliseconds; what else there is to say goes into details. */
async function perform (node, options, words, details) {
  const [verb, address] = words
  const count = Number(words.at(-1))
  const startMillis = performance.now()
  switch (verb) {
    case 'perf': await thereAndBack(await node.dialProtocol(multiaddr(address), PERF_PROTOCOL), count); break
    case 'dialers': await prepare(options, count); break
    case 'handshakes': return handshakes(multiaddr(address), details)
    case 'requests': {
      const connection = await node.dial(multiaddr(address))
      let left = Number(words[2])
      details.eachNanos = []
      await Promise.all(Array.from({ length: count }, async () => {
        while (left-- > 0) {
          const beganMillis = performance.now()
          await ask(await connection.newStream(ECHO_PROTOCOL))
          details.eachNanos.push(nanos(performance.now() - beganMillis))
        }
      }))
      break
    }
    case 'mesh': spread = await createMesh(options, words[1], words.slice(2)); break
    case 'spread': Object.assign(details, await spread(...words.slice(1).map(Number))); break
    case 'settle': break
    default: throw new Error(`a ${verb} is not known`)
  }
  return performance.now() - startMillis
}

const nanos = (millis) => Math.round(millis * 1e6)

const dialers = []

/** Makes nodes with keys of their own, in place of those before. */
async function prepare (options, count) {
  await Promise.all(dialers.splice(0).map((dialer) => dialer.stop()))
  while (dialers.length < count) {
    dialers.push(await createNode(options))
  }
}

/** Connects them, one after the other, and has each ask once; how long it took to connect. */
async function handshakes (address, details) {
  let connecting = 0
  let answered = 0
  for (const dialer of dialers) {
    const startMillis = performance.now()
    const connection = await dialer.dial(address)
    connecting += performance.now() - startMillis
    await ask(await connection.newStream(ECHO_PROTOCOL))
    answered += performance.now() - startMillis
  }
  details.answeredNanos = nanos(answered)
  return connecting
}

async function thereAndBack (stream, size) {
  const header = new DataView(new ArrayBuffer(8))
  header.setBigUint64(0, BigInt(size))
  await write(stream, new Uint8Array(header.buffer))
  await send(stream, size)
  const received = await sizeOf(stream)
  if (received !== size) {
    throw new Error(`${received} of ${size} bytes came back`)
  }
}

async function send (stream, size) {
  for (let left = size; left > 0; left -= CHUNK.length) {
    await write(stream, left < CHUNK.length ? CHUNK.subarray(0, left) : CHUNK)
  }
  await stream.close()
}

/** Takes what comes, and then sends as many bytes as the first eight say. */
async function servePerf (stream) {
  try {
    const header = []
    for await (const data of read(stream)) {
      if (header.length < 8) {
        header.push(...data.subarray(0, 8 - header.length))
      }
    }
    await send(stream, Number(new DataView(Uint8Array.from(header).buffer).getBigUint64(0)))
  } catch (err) {
    stream.abort(err)
  }
}

async function ask (stream) {
  const answer = sizeOf(stream)
  await write(stream, new Uint8Array(REQUEST_BYTES))
  await stream.close()
  if (await answer !== REQUEST_BYTES) {
    throw new Error(`an answer of ${await answer} bytes`)
  }
}

async function sizeOf (stream) {
  let size = 0
  for await (const data of read(stream)) {
    size += data.byteLength
  }
  return size
}
