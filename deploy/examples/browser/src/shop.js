/** The shop's page: it requests prices, publishes orders, and subscribes to shipments. WebShop.java is its backend. */
import { joinBus } from './bus.js'

const MAX_SHIPMENTS = 8

const euros = new Intl.NumberFormat('en', { style: 'currency', currency: 'EUR' })

const bus = await joinBus('seeds.json', ({ transport, error }) => {
  element('status').textContent = transport ? `Connected by ${transport}` : `Reconnecting: ${error?.message}`
  element('status').classList.toggle('connected', transport !== undefined)
})

Object.assign(globalThis, { bus }) // To try it in the browser's console.

onSubmit('price', async (form) => {
  const price = await bus.request('prices', { article: form.get('article') })
  return euros.format(price.cents / 100)
})

onSubmit('order', async (form) => {
  await bus.publish('orders', { article: form.get('article'), count: Number(form.get('count')) })
  return 'Order sent'
})

bus.subscribe('shipments', ({ article, count, customer }) => {
  const item = document.createElement('li')
  item.textContent = `${count} × ${article} to ${customer === bus.id ? 'you' : `customer …${customer.slice(-6)}`}`
  element('shipments').prepend(item)
  element('shipments').children[MAX_SHIPMENTS]?.remove()
})

/**
 * Runs an action when a form is submitted, and shows its result or its error in the form's output.
 *
 * @param {string} id
 * @param {(form: FormData) => Promise<string>} action
 */
function onSubmit (id, action) {
  const form = /** @type {HTMLFormElement} */ (element(id))
  const output = element(`${id}-result`)
  let submissions = 0
  form.addEventListener('submit', async (event) => {
    event.preventDefault()
    const number = ++submissions
    Object.assign(output, { textContent: '…', className: '' })
    const outcome = await action(new FormData(form)).then(
      (result) => ({ textContent: result }),
      (error) => ({ textContent: error.message, className: 'error' }))
    if (number === submissions) { // A late response must not replace a newer one.
      Object.assign(output, outcome)
    }
  })
  form.inert = false
}

/** @param {string} id */
function element (id) {
  return /** @type {HTMLElement} */ (document.getElementById(id))
}
