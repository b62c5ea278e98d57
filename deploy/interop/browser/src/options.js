import { parseArgs } from 'node:util'

export const USAGE = `usage: peer browser listen [--seed ADDR]... [--topic T]... [--via ADDR]
       peer browser dial ADDR ping [--count N] | identify | echo [--bytes N]
both take [--key-seed N] [--stun HOST:PORT]`

/**
 * @typedef {object} Options
 * @property {'listen' | 'dial'} command
 * @property {string} address the address that `dial` dials
 * @property {string} probe the case that `dial` runs
 * @property {number} count
 * @property {number} bytes
 * @property {string[]} seeds
 * @property {string[]} topics
 * @property {string} [via] the relay on which to reserve a slot
 * @property {string} [stun] the only STUN server
 * @property {string} [keySeed]
 */

/**
 * Parses the command line, and throws an error that explains what is wrong with it.
 *
 * @param {string[]} args
 * @returns {Options}
 */
export function parse (args) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      seed: { type: 'string', multiple: true },
      topic: { type: 'string', multiple: true },
      via: { type: 'string' },
      stun: { type: 'string' },
      count: { type: 'string' },
      bytes: { type: 'string' },
      'key-seed': { type: 'string' }
    }
  })
  const [command, address = '', probe = ''] = positionals
  if (command !== 'listen' && command !== 'dial') {
    throw new Error('name a command: listen or dial')
  }
  if (command === 'dial' && !['ping', 'identify', 'echo'].includes(probe)) {
    throw new Error('dial needs an address and one of ping, identify, echo')
  }
  const surplus = positionals[command === 'dial' ? 3 : 1]
  if (surplus !== undefined) {
    throw new Error(`${command} does not take ${JSON.stringify(surplus)}`)
  }
  return {
    command,
    address,
    probe,
    count: Number(natural('--count', values.count) ?? 3),
    bytes: Number(natural('--bytes', values.bytes) ?? 64 * 1024 * 1024),
    seeds: values.seed ?? [],
    topics: values.topic ?? [],
    via: values.via,
    stun: values.stun,
    keySeed: natural('--key-seed', values['key-seed'])
  }
}

/**
 * @param {string} name
 * @param {string | undefined} value
 */
function natural (name, value) {
  if (value !== undefined && !/^\d{1,15}$/.test(value)) {
    throw new Error(`${name} is a whole number, not ${JSON.stringify(value)}`)
  }
  return value
}
