// Opens the shop's page in Chromium, and cuts it off from its gateway for 25 s while orders are placed. Fails unless the page
// then shows every order once and in order. Arguments: the gateway's URLs for TCP and for WebSocket, and a token.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { connect as connectTcp, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { jetstream, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { launch } from '../../browser/src/chromium.js'

const OFFLINE_MS = 25_000
const [url, webSocketUrl, token] = process.argv.slice(2)

async function listen (server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${server.address().port}`
}

// While it is offline, the proxy silently drops the data of open connections, and closes new ones.
let offline = false
const open = new Set()
const proxy = await listen(createServer((page) => {
  if (offline) return page.destroy()
  const gateway = connectTcp(Number(new URL(webSocketUrl).port), '127.0.0.1')
  for (const [from, to] of [[page, gateway], [gateway, page]]) {
    open.add(from)
    from.on('data', (bytes) => offline || to.write(bytes)).on('error', () => {}).on('close', () => to.destroy())
  }
}))
const site = await listen(createHttpServer((request, response) => {
  const file = request.url === '/orders.js' ? 'orders.js' : 'index.html'
  response.setHeader('Content-Type', file === 'orders.js' ? 'text/javascript' : 'text/html')
  response.end(readFileSync(new URL(`../../../shop/page/public/${file}`, import.meta.url)))
}))

const client = await connect({ servers: url, token })
await (await jetstreamManager(client, { timeout: 20_000 })).streams.add({ name: 'orders', subjects: ['orders'] })
const placed = []
async function placeFor (durationMs) {
  for (const end = Date.now() + durationMs; Date.now() < end; await sleep(50)) {
    placed.push(`order-${placed.length + 1}`)
    await jetstream(client, { timeout: 20_000 }).publish('orders', JSON.stringify({ id: placed.at(-1), sku: '<b>tea</b>', quantity: 1, cents: 450 }))
  }
}

const browser = await launch()
try {
  const page = await browser.newPage()
  const shown = () => page.$$eval('tbody tr', (rows) => rows.map((row) => row.cells[1].textContent).reverse())
  const awaitAll = () => page.waitForFunction((count) => document.querySelectorAll('tbody tr').length >= count, { timeout: 90_000 }, placed.length)
  await placeFor(500)
  await page.goto(`http://${site}/#gateway=ws://${proxy}&token=${token}`)
  await awaitAll()

  const before = placed.length
  offline = true
  await placeFor(OFFLINE_MS)
  assert.equal((await shown()).length, before)
  open.forEach((socket) => socket.destroy())
  offline = false
  await placeFor(3_000)

  await awaitAll()
  assert.deepEqual(await shown(), placed)
  assert.equal(await page.$('tbody b'), null)
  console.log(`the page shows all ${placed.length} orders once and in order`)
} finally {
  await browser.close()
}
process.exit(0)
