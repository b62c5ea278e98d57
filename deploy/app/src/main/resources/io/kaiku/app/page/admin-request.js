/** The requests to the node, and their errors in the words of the page. */
import { withNames } from './names.js';
import { duration } from './words.js';

/** It exceeds the time for which a node waits for keepers. */
const READ_TIMEOUT_MS = 30_000;

/** What the forms call the parameters that the node names in its errors. */
const FIELDS = new Map([
  ['maxAgeMs', 'the age limit'],
  ['maxBytes', 'the size limit'],
  ['deduplicationWindowMs', 'the time for which event IDs are remembered'],
]);

/**
 * Sends a GET request, with the token that the user has signed in with, if any.
 * @param {string} path
 */
export function read(path, signal = AbortSignal.timeout(READ_TIMEOUT_MS)) {
  const { readToken } = sessionStorage;
  return fetch(path, { signal, headers: readToken ? { Authorization: `Bearer ${readToken}` } : {} });
}

/**
 * Returns the response to a GET request, or throws the node's error.
 * @param {string} path
 */
export async function readJson(path) {
  const response = await read(path).catch((cause) => {
    throw new Error('the node does not respond', { cause });
  });
  const body = await response.json();
  if (!response.ok) {
    throw new Error(inWordsOfPage(body.error), { cause: response.status });
  }
  return body;
}

/**
 * Sends a request, and throws the node's error unless it succeeds. A token is kept only if the node accepts it.
 * @param {string} path
 * @param {{ method?: string, body?: string, type?: string, token?: string }} request
 */
export async function sendAsAdmin(path, { type, token = sessionStorage.token, ...request } = {}) {
  const headers = { Authorization: `Bearer ${token?.trim()}`, ...(type && { 'Content-Type': type }) };
  const response = await fetch(path, { ...request, headers }).catch((cause) => {
    throw new Error('the node does not respond, so the outcome is unknown', { cause });
  });
  if (response.status === 401) {
    throw new Error('the node rejected this token; use the one in its --admin-token-file', { cause: 401 });
  }
  if (response.status !== 403) {
    sessionStorage.token = token?.trim();
  }
  if (!response.ok) {
    throw new Error(inWordsOfPage((await response.json()).error), { cause: response.status });
  }
  return response;
}

/**
 * Sends the POST request of a form with the field `token`, and returns its result or its error as a sentence.
 * @param {HTMLFormElement} form
 * @param {{ path: string, type: string, body: string }} request
 * @param {(result: any) => string} describe
 */
export async function submit(form, { path, ...request }, describe) {
  try {
    const token = String(new FormData(form).get('token'));
    return describe(await (await sendAsAdmin(path, { ...request, method: 'POST', token })).json());
  } catch (failure) {
    return messageOf(failure);
  }
}

/**
 * Removes the setting at the end of an error, and replaces PeerIds, the API's names and ISO 8601 durations.
 * @param {string} error
 */
export const inWordsOfPage = (error) =>
  withNames(error)
    .replace(/^reading the status of topic .*? failed: /s, '')
    .replace(/ \[[\w.-]+]$/, '')
    .replace(/\b[a-z]+[A-Z]\w+/g, (name) => FIELDS.get(name) ?? name)
    .replace(/\bPT(?=\d)(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?/g, (_, hours = 0, minutes = 0, seconds = 0) =>
      duration(1000 * (3600 * hours + 60 * minutes + Number(seconds))),
    );

/**
 * Encodes a name as a segment of a path, or throws if a browser would drop or resolve that segment.
 * @param {string} name
 */
export function segmentOf(name) {
  if (/^(\s*|\.\.?)$/.test(name)) {
    throw new Error(name.trim() ? `"${name}" cannot be a name in the console` : 'the name is blank');
  }
  return encodeURIComponent(name);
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
