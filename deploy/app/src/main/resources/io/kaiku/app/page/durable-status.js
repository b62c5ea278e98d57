/** Loads the state of durable topics and keeper groups, for the front page and for their own view. */
import { inWordsOfPage, readJson } from './admin-request.js';
import { pathOf } from './durable-actions.js';

/**
 * @typedef {import('./durable.js').Listing} Listing
 * @typedef {import('./durable.js').Topic} Topic
 */

export const INCOMPLETE = 'a keeper group or Kafka has not sent its list';

/** @returns {Promise<import('./keeper-groups.js').Group[]>} */
export const loadGroups = async () => (await readJson('api/group')).groups;

/**
 * Returns a page of the topics that the node knows, and the chosen one.
 * @param {{ match?: string, page: number, limit: number }} query
 * @returns {Promise<Listing>}
 */
export async function loadTopics({ match = '', page, limit }, chosen = '') {
  /** @type {Listing} */
  const listing = await readJson(`api/durable?${new URLSearchParams({ match, page: String(page), limit: String(limit) })}`);
  const isListed = !chosen || listing.topics.some(({ name }) => name === chosen);
  return { ...listing, topics: [...listing.topics, ...(isListed ? [] : [await loadTopic(chosen)])].map(withoutGuesses) };
}

/**
 * @param {string} name
 * @returns {Promise<Topic>}
 */
async function loadTopic(name) {
  try {
    return { name, status: await readJson(pathOf(name)), error: null };
  } catch (failure) {
    return { name, status: null, error: /** @type {Error} */ (failure).message };
  }
}

/**
 * Drops a status that no keeper has reported, because its zeros would read as an empty topic.
 * @type {(topic: Topic) => Topic}
 */
function withoutGuesses({ name, status, error }) {
  if (status?.keepers.some(({ reported }) => reported)) {
    return { name, status, error };
  }
  const causes = new Set(status?.keepers.map(({ problem }) => problem));
  return { name, status: null, error: inWordsOfPage(error ?? `none of its keepers has reported (${[...causes].join('; ')})`) };
}
