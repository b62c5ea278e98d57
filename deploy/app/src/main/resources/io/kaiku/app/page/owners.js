/** The leaders, and the owners of keys, entities and timers, in the view of durable topics. */
import { html } from './lit-html/lit-html.js';
import { readJson } from './admin-request.js';
import { withNames } from './names.js';
import { table } from './table.js';
import { link } from './words.js';

/**
 * @typedef {import('./durable.js').Controls} Controls
 * @typedef {{ kind: string, name: string, site: string | null, peer: string | null, dataCentre: string | null, buckets: number }} Candidate
 * @typedef {{ items: Candidate[], problems: string[] }} Owners
 */

/** @returns {Promise<Owners>} */
export const loadOwners = () => readJson('api/owners');

/** @type {(poller: import('./poller.js').Poller<Owners>, controls: Controls) => unknown} */
export function ownerSection({ value, warning }, controls) {
  const { items = [], problems = [] } = value ?? {};
  const rows = items.map((candidate) => candidateRow(candidate, controls));
  return items.length || problems.length
    ? html`<section aria-labelledby="owners">
        <h2 id="owners" tabindex="-1">Owners</h2>
        <p class="outdated" role="status">${warning}</p>
        ${problems.map((problem) => html`<p class="serious">Owners may be missing: <bdi>${withNames(problem)}</bdi></p>`)}
        ${items.length ? table('Owners', ['Name', 'Kind', 'Decided in', 'Peer', 'Data centre', 'Owns'], [], rows) : ''}
      </section>`
    : '';
}

/** @type {(candidate: Candidate, controls: Controls) => unknown} */
const candidateRow = ({ kind, name, site, peer, dataCentre, buckets }, controls) =>
  html`<tr>
    <th scope="row">${kind === 'timers' ? html`<a href=${link('durable', name)}><bdi>${name}</bdi></a>` : html`<bdi>${name}</bdi>`}</th>
    <td>${kind}</td>
    <td><bdi>${site}</bdi></td>
    <td>${peer ? controls.peer(peer) : ''}</td>
    <td><bdi>${dataCentre}</bdi></td>
    <td>${peer ? shareOf(kind, buckets) : 'no candidate is running'}</td>
  </tr>`;

/** @type {(kind: string, buckets: number) => string} */
function shareOf(kind, buckets) {
  if (buckets === 0) {
    return 'stands by';
  }
  return kind === 'leader' ? 'leads' : `${buckets} of 64`;
}
