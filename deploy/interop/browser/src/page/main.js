/** The page's entry point. It exposes the functions that ../main.js calls. */
import { emitError } from '../../../js/src/output.js'
import { run } from './commands.js'
import { dial } from './dial.js'
import { listen } from './listen.js'

/** @type {import('./node.js').Node} */
let node

Reflect.set(globalThis, 'peer', {
  dial,

  /** @param {import('../options.js').Options} options */
  async listen (options) {
    node = await listen(options)
  },

  /**
   * Starts a command without waiting for it, so that commands run concurrently.
   *
   * @param {string} command
   */
  start (command) {
    run(node, command).catch((err) => { emitError(command, err) })
  },

  stop: () => node.stop()
})
