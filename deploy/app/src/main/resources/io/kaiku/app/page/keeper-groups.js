/** The keeper groups in the view of durable topics. */
import { html } from './lit-html/lit-html.js';
import { withNames } from './names.js';
import { cell, table } from './table.js';
import { count } from './words.js';

/** @typedef {import('./durable.js').Controls} Controls */

/**
 * @typedef {object} Member
 * @property {string} id
 * @property {string} dataCentre
 * @property {string} state
 * @property {number | null} applied
 * @property {number | null} laggingTopics
 * @property {string | null} problem
 */

/**
 * @typedef {object} Group
 * @property {'member' | 'lone' | 'waiting'} role
 * @property {string} summary
 * @property {boolean} healthy
 * @property {string[]} warnings
 * @property {Member[]} members
 */

/** @type {(poller: import('./poller.js').Poller<Group[]>, controls: Controls) => unknown} */
export function groupSection({ value, error, warning }, controls) {
  const all = value ?? [];
  const groups = all.filter(({ role }) => role !== 'waiting');
  const waiting = all.filter(({ role }) => role === 'waiting').flatMap(({ members }) => members);
  return all.length || error
    ? html`<section aria-labelledby="keeper-groups">
        <h2 id="keeper-groups" tabindex="-1">Keeper groups</h2>
        <p class="outdated" role="status">${error ? `Their state is unknown: ${error}.` : warning}</p>
        ${groups.map((group) => groupTable(group, controls))} ${waiting.length ? waitingNote(waiting, controls) : ''}
      </section>`
    : '';
}

/** @type {(keepers: Member[], controls: Controls) => unknown} */
const waitingNote = (keepers, { peer }) =>
  html`<p>
    In no group: ${keepers.map(({ id }, index) => html`${index ? ', ' : ''}${peer(id)}`)}. Only ordered topics need one; see
    <code>kaiku group found</code> and <code>kaiku group add</code>.
  </p>`;

/** @type {(group: Group, controls: Controls) => unknown} */
const groupTable = ({ summary, healthy, warnings, members }, controls) =>
  html`<p class=${healthy ? 'group' : 'group serious'}><bdi>${sentence(summary)}</bdi></p>
    ${warnings.map((warning) => html`<p class="serious"><bdi>${sentence(warning)}</bdi></p>`)}
    ${table(
      'Members',
      ['Keeper', 'Data centre', 'State'],
      ['Applied log entry', 'Topics to copy'],
      members.map((member) => memberRow(member, controls)),
    )}`;

/** @type {(member: Member, controls: Controls) => unknown} */
const memberRow = ({ id, dataCentre, state, applied, laggingTopics, problem }, { peer }) =>
  html`<tr>
    <th scope="row">${peer(id)}</th>
    <td><bdi>${dataCentre}</bdi></td>
    <td class=${problem ? 'serious' : ''}><bdi>${[applied !== null && state, problem].filter(Boolean).join(': ')}</bdi></td>
    ${cell(count(applied))} ${cell(count(laggingTopics))}
  </tr>`;

/** @param {string} clause */
const sentence = (clause) => `${clause.charAt(0).toUpperCase()}${withNames(clause).slice(1)}.`;
