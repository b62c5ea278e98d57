/**
 * Runs js-libp2p or rust-libp2p in a page in headless Chromium, and connects the page to stdin and stdout. The command line is
 * described in ../../README.md.
 */
import { createInterface } from 'node:readline'
import { launch, servePage } from './chromium.js'
import { parse, USAGE } from './options.js'

/** @import { Page } from 'puppeteer-core' */
/** @import { Options } from './options.js' */

/**
 * Runs the peer until it has finished or a signal arrives, and returns whether it succeeded.
 *
 * @param {Options} options
 */
async function run (options) {
  const signalled = new Promise((resolve) => {
    process.once('SIGTERM', resolve)
    process.once('SIGINT', resolve)
  })
  const browser = await launch()
  try {
    const [page] = await browser.pages()
    const crashed = new Promise((resolve, reject) => {
      page.once('error', reject)
      browser.once('disconnected', () => { reject(new Error('Chromium has exited')) })
    })
    return await Promise.race([drive(page, options), crashed, signalled.then(() => options.command === 'listen')])
  } finally {
    await browser.close()
  }
}

/**
 * @param {Page} page
 * @param {Options} options
 * @returns {Promise<boolean>}
 */
async function drive (page, options) {
  page.on('console', (message) => { console.error(message.text()) })
  page.on('pageerror', (err) => { console.error(err) })
  await page.exposeFunction('printLine', (/** @type {string} */ line) => { process.stdout.write(line) })
  await page.evaluateOnNewDocument((debug) => { localStorage.setItem('debug', debug) }, process.env.DEBUG ?? '')
  await page.goto(await servePage(process.env.IMPLEMENTATION === 'wasm' ? 'wasm' : 'js'), { timeout: 0 })

  /** @type {(name: string, argument?: unknown) => Promise<any>} */
  const call = (name, argument) =>
    page.evaluate(async (name, argument) => (await Reflect.get(globalThis, 'peer'))[name](argument), name, argument)
  if (options.command === 'dial') {
    return call('dial', options)
  }
  await call('listen', options)
  for await (const line of createInterface({ input: process.stdin })) {
    const command = line.trim()
    if (command === 'quit') {
      await call('stop')
      return true
    }
    if (command !== '') {
      await call('start', command)
    }
  }
  return new Promise(() => {}) // The end of stdin does not stop the peer.
}

/** @param {string[]} args */
function parseOrExit (args) {
  try {
    return parse(args)
  } catch (err) {
    console.error(`peer: ${/** @type {Error} */ (err).message}\n${USAGE}`)
    process.exit(2)
  }
}

process.exit(await run(parseOrExit(process.argv.slice(2))) ? 0 : 1)
