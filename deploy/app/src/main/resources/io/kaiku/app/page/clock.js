/** The clock of the node. Ages are measured by it, because that of the browser may be wrong. */

let leadMs = 0;

/** @param {number} nodeMs */
export function setClock(nodeMs) {
  leadMs = nodeMs - Date.now();
}

export const nowMs = () => Date.now() + leadMs;

/** @param {number} timeMs */
export const ageMs = (timeMs) => Math.max(0, nowMs() - timeMs);
