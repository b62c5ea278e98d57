/** The part of the address after `#`, which holds all that a reload or a shared link must restore. */

/** @returns {Record<string, string>} */
export const route = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));

/**
 * Changes the address without a step in the history. A value of null removes its parameter.
 * @param {Record<string, string | null>} changes
 */
export function remember(changes) {
  const parameters = new URLSearchParams(location.hash.slice(1));
  for (const [name, value] of Object.entries(changes)) {
    if (value === null) {
      parameters.delete(name);
    } else {
      parameters.set(name, value);
    }
  }
  history.replaceState(null, '', `#${String(parameters).replace(/=(&|$)/g, '$1')}`);
}
