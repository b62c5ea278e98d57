/** The requests that the view of durable topics can send. */
import { html } from './lit-html/lit-html.js';
import { segmentOf } from './admin-request.js';
import { count, plural } from './words.js';

/** @typedef {import('./action-dialog.js').Action} Action */

/**
 * @typedef {object} DeadLetter
 * @property {string} id
 * @property {string} subscription
 * @property {string} reason
 * @property {number} attempts
 * @property {string} givenUpBy
 * @property {number} givenUpMs
 * @property {'open' | 'retrying' | 'resolved' | 'expired' | 'unknown'} state
 */

/** @param {string[]} segments */
export const pathOf = (...segments) => `api/durable/${segments.map(segmentOf).join('/')}`;

/** @type {(topic: string, ofDeadLetters: boolean) => string} */
export const logOf = (topic, ofDeadLetters) => (ofDeadLetters ? `${topic}.dead` : topic);

/**
 * Returns a query with the fields of a form that are not empty.
 * @param {FormData} form
 * @param {string[]} names
 */
export function queryOf(form, ...names) {
  const fields = names.map((name) => [name, String(form.get(name) ?? '')]);
  return `?${new URLSearchParams(fields.filter(([, value]) => value))}`;
}

/**
 * @param {string} label
 * @param {string} name
 */
export const input = (label, name, isRequired = false) =>
  html`<label>${label} <input name=${name} ?required=${isRequired} autocomplete="off" /></label>`;

const startInput = (value = '') =>
  html`<label>
    Start: beginning, now, an offset such as offset:42, an age such as 2h, or a time such as ${new Date().toISOString().replace(/\.\d+/, '')}
    <input name="from" required autocomplete="off" .defaultValue=${value} />
  </label>`;

/** @param {Response} response */
async function describeStored(response) {
  const { offset, duplicate } = await response.json();
  if (duplicate) {
    return 'The topic already has an event with this ID.';
  }
  return offset ? `Stored at offset ${offset}.` : 'The event is stored.';
}

/** @type {(topic: string) => Action} */
export const publish = (topic) => ({
  title: html`Publish to <bdi>${topic}</bdi>`,
  consequence: 'The topic stores the event, and every subscription receives it.',
  verb: 'Publish',
  fields: html`${input('Key (optional)', 'key')} ${input('Subject (optional)', 'subject')} ${input('Event ID (optional)', 'eventId')}
    <label>Event <textarea name="event" rows="3"></textarea></label>`,
  request: (form) => ({
    method: 'POST',
    path: pathOf(topic, 'events') + queryOf(form, 'key', 'subject', 'eventId'),
    body: String(form.get('event')),
  }),
  onSuccess: describeStored,
});

/** @type {(topic: string) => Action} */
export const create = (topic) => ({
  title: html`Create a subscription of <bdi>${topic}</bdi>`,
  consequence: 'A subscription that exists is not changed.',
  verb: 'Create',
  fields: html`${input('Name', 'name', true)} ${startInput('beginning')}
  ${input('Subject pattern (optional)', 'subject')} ${input('Origins in a replicated topic: all, own or a site', 'origins')}`,
  request: (form) => ({
    method: 'PUT',
    path: pathOf(topic, 'subscriptions', String(form.get('name'))) + queryOf(form, 'from', 'subject', 'origins'),
  }),
  onSuccess: async (response) => {
    const { from } = await response.json();
    return from ? `The subscription exists. Start: ${from}.` : 'The subscription already exists, and is unchanged.';
  },
});

/** @type {(topic: string, name: string) => Action} */
export const reset = (topic, name) => ({
  title: html`Reset <bdi>${name}</bdi>?`,
  consequence: 'Its consumers handle all events from the new start again, and skip the unhandled ones before it.',
  verb: 'Reset',
  isDestructive: true,
  fields: startInput(),
  request: (form) => ({
    method: 'POST',
    path: pathOf(topic, 'subscriptions', name, 'reset') + queryOf(form, 'from'),
  }),
  onSuccess: async (response) => `The subscription has been reset. Start: ${(await response.json()).from}.`,
});

/** @type {(topic: string, name: string) => Action} */
export const remove = (topic, name) => ({
  title: html`Delete <bdi>${name}</bdi>?`,
  consequence: 'Its position is lost, and its running consumers fail. This cannot be undone.',
  verb: 'Delete',
  isDestructive: true,
  request: () => ({ method: 'DELETE', path: pathOf(topic, 'subscriptions', name) }),
  onSuccess: () => 'The subscription has been deleted.',
});

/** @type {(topic: string, events: number) => Action} */
export const giveUp = (topic, events) => ({
  title: html`Give up ${plural(events, 'event')} of <bdi>${topic}</bdi>?`,
  consequence: 'Subscriptions skip them, and all unavailable dead letters, even if a backup is restored later. This cannot be undone.',
  verb: 'Give up',
  isDestructive: true,
  request: () => ({ method: 'POST', path: pathOf(topic, 'give-up') }),
  onSuccess: () => 'The events are given up if all keepers confirm within ten seconds that they lack them.',
});

/** @type {(topic: string, event: import('./blocked.js').BlockedEvent) => Action} */
export const skip = (topic, { id, subscription, ofDeadLetters, key, consumer }) => ({
  title: html`Skip this event${key ? html` of <bdi>${key}</bdi>` : ''}?`,
  consequence: ofDeadLetters
    ? html`The dead letter stays stored, but <bdi>${subscription}</bdi> goes on to the next ones without handling it.`
    : html`It becomes a dead letter of <bdi>${subscription}</bdi>, which can be retried later, and the next
        events of its key are handled without it. No other event is skipped or repeated.`,
  verb: 'Skip',
  isDestructive: true,
  request: () => ({
    method: 'POST',
    path: `${pathOf(logOf(topic, ofDeadLetters), 'subscriptions', subscription, 'skip')}?${new URLSearchParams({ event: id })}`,
  }),
  onSuccess: () => `The event ${ofDeadLetters ? 'is skipped' : 'becomes a dead letter'}${consumer ? '' : ' when a consumer runs'}.`,
});

/** @param {Response} response */
async function describeRetries(response) {
  const { retrying, resolved, expired } = await response.json();
  const parts = [
    `Retrying ${plural(retrying, 'dead letter')}`,
    resolved && `${count(resolved)} already resolved`,
    expired && `${count(expired)} expired, which can only be published again`,
  ];
  return `${parts.filter(Boolean).join('; ')}.`;
}

/** @type {(topic: string, letter: DeadLetter) => Action} */
export const retry = (topic, { id, subscription }) => ({
  title: 'Retry this event?',
  consequence: html`Only <bdi>${subscription}</bdi> handles it again, possibly after later events of its key. If that
    fails too, it gets a new dead letter.`,
  verb: 'Retry',
  request: () => ({
    method: 'POST',
    path: `${pathOf(topic, 'subscriptions', subscription, 'retry')}?${new URLSearchParams({ letter: id })}`,
  }),
  onSuccess: describeRetries,
});

/** @type {(topic: string, letter: DeadLetter) => Action} */
export const discard = (topic, { id, subscription }) => ({
  title: 'Discard this dead letter?',
  consequence: html`<bdi>${subscription}</bdi> can then no longer retry its event, which is no longer kept for it.`,
  verb: 'Discard',
  isDestructive: true,
  request: () => ({
    method: 'POST',
    path: `${pathOf(topic, 'subscriptions', subscription, 'discard')}?${new URLSearchParams({ letter: id })}`,
  }),
  onSuccess: () => 'The dead letter is resolved.',
});

/** @type {(topic: string, subscriptions: string[]) => Action} */
export const retryAll = (topic, subscriptions) => ({
  title: html`Retry dead letters of <bdi>${topic}</bdi>`,
  consequence: 'One subscription handles all open dead letters again that it has given up since the start, whatever their keys.',
  verb: 'Retry',
  fields: html`<label>
      Subscription
      <select name="subscription" required>
        ${subscriptions.length > 1 ? html`<option value="">Choose one</option>` : ''}
        ${subscriptions.map((name) => html`<option>${name}</option>`)}
      </select>
    </label>
    ${startInput('beginning')}`,
  request: (form) => ({
    method: 'POST',
    path: pathOf(topic, 'subscriptions', String(form.get('subscription')), 'retry') + queryOf(form, 'from'),
  }),
  onSuccess: describeRetries,
});

/** @type {(topic: string, letter: DeadLetter) => Action} */
export const publishAgain = (topic, { id, subscription }) => ({
  title: 'Publish this event again?',
  consequence: html`Every subscription of <bdi>${topic}</bdi> receives it as a new event, not only
    <bdi>${subscription}</bdi>. The dead letter stays open until you discard it.`,
  verb: 'Publish again',
  isDestructive: true,
  request: () => ({ method: 'POST', path: pathOf(topic, 'dead-letters', id, 'publish') }),
  onSuccess: describeStored,
});
