/** The names of peers, also of those that have gone. */

const MAX_NAMES = 5000;

/** @type {Map<string, string>} The names by their PeerIds, the least recently seen first. */
const names = new Map();

/**
 * PeerIds begin alike, so their ends tell them apart.
 * @param {string} id
 */
const shortId = (id) => `…${id.slice(-6)}`;

/**
 * A peer chooses its own name, so the verified service name comes first.
 * @param {{ id: string, name?: string, service?: string | null }} peer
 */
export function labelOf({ id, name, service }) {
  const own = name || shortId(id);
  return service ? `${service} (${own === service ? shortId(id) : own})` : own;
}

/** @type {(id: string, name: string) => void} */
export function rememberName(id, name) {
  names.delete(id);
  names.set(id, name);
  if (names.size > MAX_NAMES) {
    names.delete(String(names.keys().next().value));
  }
}

/** @param {string} id */
export const knownName = (id) => names.get(id);

/** @param {string} id */
export const nameOf = (id) => names.get(id) ?? shortId(id);

/**
 * Returns "keeper" and its name. The name of a keeper's service is usually that word too.
 * @param {string} id
 */
export const keeperName = (id) => `keeper ${nameOf(id).replace(/^keeper \((.*)\)$/, '$1')}`;

/**
 * Replaces the PeerIds in a message. One without a name stays, because commands need it in full.
 * @param {string} text
 */
export const withNames = (text) =>
  text.replace(/\b(keeper )?(\w{46,53})\b/g, (all, keeper, id) => (names.has(id) ? (keeper ? keeperName : nameOf)(id) : all));
