// Follows the stored orders through the NATS gateway. After an outage, the ordered consumer resumes behind the last one.
import { jetstream } from '@nats-io/jetstream'
import { wsconnect } from '@nats-io/nats-core'

/** @typedef {{ id: string, sku: string, quantity: number, cents: number }} Order */

const MAX_ROWS = 1_000
// A browser does not send the fragment to the web server.
const options = new URLSearchParams(location.hash.slice(1))
const rows = /** @type {HTMLTableSectionElement} */ (document.querySelector('tbody'))
const status = /** @type {HTMLElement} */ (document.querySelector('output'))

/**
 * @param {number} sequence
 * @param {Order} order
 */
function show (sequence, order) {
  const row = rows.insertRow(0)
  for (const value of [sequence, order.id, order.sku, order.quantity, (order.cents / 100).toFixed(2)]) {
    row.insertCell().textContent = String(value)
  }
  rows.rows[MAX_ROWS]?.remove()
}

/** @param {import('@nats-io/nats-core').NatsConnection} client */
async function showStatus (client) {
  status.textContent = 'Connected'
  for await (const { type } of client.status()) {
    if (type === 'disconnect') status.textContent = 'Offline; the orders will follow'
    if (type === 'reconnect') status.textContent = 'Connected'
  }
}

try {
  const client = await wsconnect({
    servers: options.get('gateway') ?? `ws://${location.hostname}:8222`,
    token: options.get('token') ?? '',
    maxReconnectAttempts: -1
  })
  showStatus(client)
  const consumer = await jetstream(client).consumers.get('orders')
  for await (const message of await consumer.consume()) {
    show(message.seq, message.json())
  }
} catch (error) {
  status.textContent = `Cannot follow the orders: ${error}. Open the address that deploy/shop/start has printed.`
}
