/** The requests that create, change and delete topics. */
import { html } from './lit-html/lit-html.js';
import { segmentOf } from './admin-request.js';
import { input, queryOf } from './durable-actions.js';
import { bytes, duration, link, plural } from './words.js';

/**
 * @typedef {import('./action-dialog.js').Action} Action
 * @typedef {import('./durable.js').Status} Status
 */

/**
 * @typedef {object} Settings
 * @property {number} maxAgeMs
 * @property {boolean} autoMaxAge
 * @property {number | null} maxBytes
 * @property {string} whenFull
 * @property {number} deduplicationWindowMs
 * @property {string[]} sites
 * @property {boolean} [table]
 * @property {number | null} [keyExpiryMs]
 */

export const UNLIMITED_AGE_MS = 1000 * 365 * 86_400_000;

/** @param {unknown} topic */
const pathOf = (topic) => `api/catalogue/${segmentOf(String(topic))}`;

/** @param {FormData} form */
const settingsIn = (form) => queryOf(form, 'maxAgeMs', 'maxBytes', 'whenFull', 'deduplicationWindowMs', 'sites', 'keyExpiryMs');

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
function settingsFields(now, isOnKafka = false) {
  const size = now?.maxBytes ? bytes(now.maxBytes) : 'none';
  if (now?.table) {
    return html`${quantity('Delete keys that are not written for, such as 1h, or 0 to keep them', 'keyExpiryMs', now.keyExpiryMs ? duration(now.keyExpiryMs) : '0')}
    ${quantity('Size limit, such as 10GB, or 0 for none', 'maxBytes', size)}`;
  }
  const age = now?.autoMaxAge === false && now.maxAgeMs < UNLIMITED_AGE_MS ? duration(now.maxAgeMs) : 'auto';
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
    ${isOnKafka ? '' : keeperFields(now)}`;
}

/** @param {Settings | null} now */
function keeperFields(now) {
  return html`${quantity('Remember event IDs for, such as 2m', 'deduplicationWindowMs', now ? duration(now.deduplicationWindowMs) : '')}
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

/** @type {(status: Status) => Action} */
export const changeTopic = ({ name: topic, settings, kafkaTopic }) => ({
  title: html`Change <bdi>${topic}</bdi>`,
  consequence: 'Empty fields stay as they are. Lower limits can delete stored events at once, also unhandled ones.',
  verb: 'Change',
  fields: settingsFields(settings, Boolean(kafkaTopic)),
  request: (form) => ({ method: 'PATCH', path: pathOf(topic) + settingsIn(form) }),
  onSuccess: () => 'The topic has been changed.',
});

/** @type {(status: Status, events: number) => string} */
function lossOf({ kafkaTopic, site, otherSites, subscriptions }, events) {
  const content = `${plural(events, 'event')}, ${plural(subscriptions.length, 'subscription')} and all dead letters`;
  if (kafkaTopic) {
    return `the Kafka topic ${kafkaTopic} for all its clients, with up to ${content}`;
  }
  return site ? `${content} in the site ${site}, and all that the topic has in ${otherSites.map(({ name }) => name).join(', ')}` : `${content} at every keeper`;
}

/** @type {(status: Status, events: number) => Action} */
export const deleteTopic = (status, events) => ({
  title: html`Delete the topic <bdi>${status.name}</bdi>?`,
  consequence: `This deletes ${lossOf(status, events)}. It cannot be undone.`,
  verb: 'Delete',
  isDestructive: true,
  fields: input('Type its name to confirm', 'name', true),
  request: (form) => {
    // A field of one line cannot hold line breaks.
    if (form.get('name') !== status.name.replace(/[\r\n]/g, '')) {
      throw new Error('that is not the name of this topic');
    }
    return { method: 'DELETE', path: pathOf(status.name) };
  },
  onSuccess: () => {
    location.hash = 'durable';
    return 'The topic has been deleted.';
  },
});
