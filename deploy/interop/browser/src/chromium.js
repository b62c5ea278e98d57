import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { delimiter, join } from 'node:path'
import puppeteer from 'puppeteer-core'

const PAGE = '<!doctype html><link rel="icon" href="data:,"><script type="module" src="page.js"></script>'

/** Puppeteer adds the flags that turn off background networking. No flag concerns certificates. */
const FLAGS = [
  '--no-sandbox', // Needed to run as root. The browser loads only our own page.
  '--disable-gpu',
  '--disable-component-update',
  '--no-proxy-server',
  '--allow-loopback-in-peer-connection',
  '--disable-features=WebRtcHideLocalIpsWithMdns' // It would send multicast DNS to the host's network.
]

/** Starts a headless Chromium, which exits when this process does. */
export function launch () {
  const executablePath = (process.env.PATH ?? '').split(delimiter)
    .flatMap((directory) => ['chromium', 'chromium-browser', 'google-chrome'].map((name) => join(directory, name)))
    .find((path) => existsSync(path))
  if (executablePath === undefined) {
    throw new Error('Chromium is not installed: install the package chromium')
  }
  return puppeteer.launch({
    executablePath,
    args: FLAGS,
    pipe: true,
    networkEnabled: false, // DevTools would otherwise copy every WebSocket frame to this process.
    handleSIGINT: false,
    handleSIGTERM: false,
    timeout: 0,
    protocolTimeout: 0
  })
}

/** Serves the page on localhost, which is a secure context without a certificate, and returns its URL. */
export async function servePage () {
  const script = await readFile(new URL('../dist/page.js', import.meta.url))
  const server = createServer((request, response) => {
    const [type, body] = request.url === '/page.js' ? ['text/javascript', script] : ['text/html', PAGE]
    response.writeHead(200, { 'content-type': `${type}; charset=utf-8` }).end(body)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `http://localhost:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}/`
}
