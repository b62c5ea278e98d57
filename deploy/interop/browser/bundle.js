/** Bundles the page's script into dist/page.js. */
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

const here = fileURLToPath(new URL('.', import.meta.url))
const shared = fileURLToPath(new URL('../js/src', import.meta.url))

/**
 * Lets the page import modules of the js peer. Their packages come from this directory, and their imports from Node.js are
 * dropped, because the page uses no function that needs them.
 *
 * @type {import('esbuild').Plugin}
 */
const jsPeer = {
  name: 'js-peer',
  setup (bundler) {
    bundler.onResolve({ filter: /^[^.]/ }, ({ path, kind, resolveDir }) => {
      if (resolveDir !== shared) {
        return undefined
      }
      return path.startsWith('node:') ? { external: true, sideEffects: false } : bundler.resolve(path, { kind, resolveDir: here })
    })
  }
}

await build({
  absWorkingDir: here,
  entryPoints: ['src/page/main.js'],
  outfile: 'dist/page.js',
  bundle: true,
  format: 'esm',
  define: { 'process.stdout.write': 'globalThis.printLine' },
  plugins: [jsPeer],
  logLevel: 'warning'
})
