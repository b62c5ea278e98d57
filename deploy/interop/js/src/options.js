export const USAGE = `usage: peer listen [--listen MULTIADDR]... [--seed ADDR]... [--topic T]...
                   [--policy sign|nosign] [--dht server|client]
                   [--lan on|off] [--relay on|off] [--via ADDR] [--gossip 1.0|1.1|1.2] [--mesh on|off]
       peer dial ADDR ping [--count N] | identify | echo [--bytes N]
       peer bench [--listen MULTIADDR]...
all take [--key-seed N] [--security noise|tls] [--psk FILE]`

/** The command line cannot be understood; the message says why. */
export class UsageError extends Error {}

const LISTEN_OPTIONS = ['--listen', '--seed', '--topic', '--policy', '--dht', '--lan', '--relay', '--via', '--gossip', '--mesh']
const PROBE_OPTIONS = new Map([
  ['ping', ['--count']],
  ['identify', []],
  ['echo', ['--bytes']]
])

/** Turns the arguments into options, all checked. */
export function parse (args) {
  const options = {
    command: args[0],
    listen: [],
    seeds: [],
    topics: [],
    policy: 'sign',
    dht: null,
    lan: false,
    relay: false,
    via: null,
    version: null,
    meshless: false,
    keySeed: null,
    psk: null,
    security: 'noise',
    address: null,
    probe: null,
    count: 3,
    bytes: 64 * 1024 * 1024
  }
  let rest = args.slice(1)
  let allowed = ['--key-seed', '--security', '--psk']
  if (options.command === 'listen') {
    allowed = [...allowed, ...LISTEN_OPTIONS]
  } else if (options.command === 'dial') {
    [options.address, options.probe, ...rest] = rest
    if (!PROBE_OPTIONS.has(options.probe)) {
      throw new UsageError('dial needs an address and one of ping, identify, echo')
    }
    allowed = [...allowed, ...PROBE_OPTIONS.get(options.probe)]
  } else if (options.command === 'bench') {
    allowed = [...allowed, '--listen']
  } else {
    throw new UsageError('name a command: listen, dial or bench')
  }
  for (let i = 0; i < rest.length; i += 2) {
    const [name, value] = [rest[i], rest[i + 1]]
    if (!allowed.includes(name)) {
      throw new UsageError(`${options.command} does not take ${JSON.stringify(name)}`)
    }
    if (value === undefined) {
      throw new UsageError(`${name} needs a value`)
    }
    set(options, name, value)
  }
  if (options.listen.length === 0) {
    options.listen = ['/ip4/127.0.0.1/tcp/0']
  }
  return options
}

function set (options, name, value) {
  switch (name) {
    case '--listen': options.listen.push(value); break
    case '--seed': options.seeds.push(value); break
    case '--topic': options.topics.push(value); break
    case '--policy': options.policy = choice(name, value, ['sign', 'nosign']); break
    case '--security': options.security = choice(name, value, ['noise', 'tls']); break
    case '--dht': options.dht = choice(name, value, ['server', 'client']); break
    case '--lan': options.lan = choice(name, value, ['on', 'off']) === 'on'; break
    case '--relay': options.relay = choice(name, value, ['on', 'off']) === 'on'; break
    case '--gossip': options.version = choice(name, value, ['1.0', '1.1', '1.2']); break
    case '--mesh': options.meshless = choice(name, value, ['on', 'off']) === 'off'; break
    case '--via': options.via = value; break
    case '--key-seed': options.keySeed = natural(name, value); break
    case '--psk': options.psk = value; break
    case '--count': options.count = Number(natural(name, value)); break
    case '--bytes': options.bytes = Number(natural(name, value)); break
  }
}

function choice (name, value, words) {
  if (!words.includes(value)) {
    throw new UsageError(`${name} is ${words.join(' or ')}, not ${JSON.stringify(value)}`)
  }
  return value
}

function natural (name, value) {
  if (!/^\d{1,15}$/.test(value)) {
    throw new UsageError(`${name} is a whole number, not ${JSON.stringify(value)}`)
  }
  return value
}
