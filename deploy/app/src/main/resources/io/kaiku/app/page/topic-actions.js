/** The requests that create, change and delete topics. */
import { html } from './lit-html/lit-html.js';
import { segmentOf } from './admin-request.js';
import { input, queryOf } from './durable-actions.js';
import { bytes, duration, link, plural } from './words.js';

/** @typedef {import('./action-dialog.js').Action} Action */

/**
 * @typedef {object} Settings
 * @property {number} maxAgeMs
 * @property {boolean} autoMaxAge
 * @property {number | null} maxBytes
 * @property {string} whenFull
 * @property {number} deduplicationWindowMs
 * @property {string[]} sites
 */

/** @param {unknown} topic */
const pathOf = (topic) => `api/catalogue/${segmentOf(String(topic))}`;

/** @param {FormData} form */
const settingsIn = (form) => queryOf(form, 'maxAgeMs', 'maxBytes', 'whenFull', 'deduplicationWindowMs', 'sites');

/**
 * The pattern demands a unit, because the node would take a bare number for milliseconds or bytes.
 * @type {(label: string, name: string, placeholder: string) => unknown}
 */
const quantity = (label, name, placeholder) =>
  html`<label>
    ${label}
    <input name=${name} placeholder=${placeholder} pattern="0|.*[a-zA-Z] *" title="A number with a unit" autocomplete="off" />
  </label>`;

/** @param {Settings | null} now */
function settingsFields(now) {
  const size = now?.maxBytes ? bytes(now.maxBytes) : 'none';
  const age = now?.autoMaxAge === false ? duration(now.maxAgeMs) : 'auto';
  return html`${quantity('Delete even unhandled events after, such as 30d, or auto to keep them', 'maxAgeMs', now ? age : '')}
    ${quantity('Size limit, such as 10GB, or 0 for none', 'maxBytes', now ? size : '')}
    <label>
      At the size limit
      <select name="whenFull">
        <option value="">${now ? `Unchanged (${now.whenFull})` : ''}</option>
        <option value="refuse">Refuse new events</option>
        <option value="discard-oldest">Discard the oldest events</option>
      </select>
    </label>
    ${quantity('Remember event IDs for, such as 2m', 'deduplicationWindowMs', now ? duration(now.deduplicationWindowMs) : '')}
    <label>
      Sites that each keep a copy, such as eu,us
      <input name="sites" placeholder=${now?.sites.join(',') ?? ''} autocomplete="off" />
    </label>`;
}

/** @type {() => Action} */
export const createTopic = () => ({
  title: 'Create a topic',
  consequence: 'Its events have one order, whichever process publishes them. Empty fields take the defaults of this node.',
  verb: 'Create',
  fields: html`${input('Name', 'name', true)} ${settingsFields(null)}`,
  request: (form) => ({ method: 'PUT', path: pathOf(String(form.get('name')).trim()) + settingsIn(form) }),
  onSuccess: async (response) => {
    const { name, result, retention } = await response.json();
    const note = retention ? ` ${retention}.` : '';
    if (result !== 'created') {
      return `The topic already exists, and is unchanged.${note}`;
    }
    location.hash = link('durable', name);
    return `The topic has been created.${note}`;
  },
});

/** @type {(topic: string, now: Settings | null) => Action} */
export const changeTopic = (topic, now) => ({
  title: html`Change <bdi>${topic}</bdi>`,
  consequence: 'Empty fields stay as they are. Lower limits can delete stored events at once, also unhandled ones.',
  verb: 'Change',
  fields: settingsFields(now),
  request: (form) => ({ method: 'PATCH', path: pathOf(topic) + settingsIn(form) }),
  onSuccess: () => 'The topic has been changed.',
});

/** @type {(topic: string, events: number, subscriptions: number) => Action} */
export const deleteTopic = (topic, events, subscriptions) => ({
  title: html`Delete the topic <bdi>${topic}</bdi>?`,
  consequence: `This deletes ${plural(events, 'event')}, ${plural(subscriptions, 'subscription')} and all dead letters at every keeper, in every site. It cannot be undone.`,
  verb: 'Delete',
  isDestructive: true,
  fields: input('Type its name to confirm', 'name', true),
  request: (form) => {
    if (form.get('name') !== topic) {
      throw new Error('that is not the name of this topic');
    }
    return { method: 'DELETE', path: pathOf(topic) };
  },
  onSuccess: () => {
    location.hash = 'durable';
    return 'The topic has been deleted.';
  },
});
