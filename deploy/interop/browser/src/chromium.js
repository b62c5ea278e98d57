import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { delimiter, join } from 'node:path'
import puppeteer from 'puppeteer-core'

const HEAD = '<!doctype html><link rel="icon" href="data:,">'

/** The page of each implementation, and the directory of its files. Each sets `globalThis.peer` to the peer or its promise. */
const PAGES = {
  js: { script: '<script type="module" src="page.js"></script>', directory: '../dist/' },
  wasm: {
    script: '<script type="module">import * as peer from "./peer.js"; globalThis.peer = peer.default().then(() => peer)</script>',
    directory: '../../wasm/target/page/'
  }
}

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

/**
 * Serves a page on localhost, which is a secure context without a certificate, and returns its URL.
 *
 * @param {keyof typeof PAGES} implementation
 */
export async function servePage (implementation) {
  const { script, directory } = PAGES[implementation]
  const server = createServer((request, response) => {
    const [, file, extension] = /^\/(\w+\.(js|wasm))$/.exec(request.url ?? '') ?? []
    if (file === undefined) {
      response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(HEAD + script)
      return
    }
    readFile(new URL(directory + file, import.meta.url)).then(
      (body) => response.writeHead(200, { 'content-type': extension === 'js' ? 'text/javascript' : 'application/wasm' }).end(body),
      () => response.writeHead(404).end())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `http://localhost:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}/`
}
