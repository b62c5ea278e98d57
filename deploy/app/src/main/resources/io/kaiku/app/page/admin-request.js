/** Requests that need the admin token, and the forms that make them. */

/**
 * Sends a request, and throws the node's error unless it succeeds.
 * @param {string} path
 * @param {RequestInit} request
 */
export async function sendAsAdmin(path, request = {}) {
  const response = await fetch(path, { ...request, headers: { Authorization: `Bearer ${sessionStorage.token}` } });
  if (!response.ok) {
    throw new Error((await response.json()).error, { cause: response.status });
  }
  return response;
}

/** @param {unknown} failure */
export const isDenial = (failure) => failure instanceof Error && (failure.cause === 401 || failure.cause === 403);

/** @param {unknown} failure */
export const messageOf = (failure) => `Error: ${failure instanceof Error ? failure.message : failure}.`;

/**
 * Returns the fields of a submitted form that are not empty.
 * @param {SubmitEvent} submitted
 */
export function fieldsOf(submitted) {
  const fields = [...new FormData(/** @type {HTMLFormElement} */ (submitted.target))];
  return Object.fromEntries(fields.filter(([, value]) => value).map(([name, value]) => [name, String(value)]));
}
