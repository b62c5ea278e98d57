/** The requests that the view of durable topics can send. */
import { html } from './lit-html/lit-html.js';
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
 * @property {string | null} key
 * @property {string | null} subject
 */

const MAX_LETTERS = 50;

/** @param {string[]} segments */
export const pathOf = (...segments) => `api/durable/${segments.map(encodeURIComponent).join('/')}`;

/**
 * Returns a query with the fields of a form that are not empty.
 * @param {FormData} form
 * @param {string[]} names
 */
function queryOf(form, ...names) {
  const fields = names.map((name) => [name, String(form.get(name))]);
  return `?${new URLSearchParams(fields.filter(([, value]) => value))}`;
}

/**
 * @param {string} label
 * @param {string} name
 */
const input = (label, name, isRequired = false) =>
  html`<label>${label} <input name=${name} ?required=${isRequired} autocomplete="off" /></label>`;

const startInput = (value = '') =>
  html`<label>
    Start: beginning, now, an age such as 2h, or a time such as ${new Date().toISOString().replace(/\.\d+/, '')}
    <input name="from" required autocomplete="off" .defaultValue=${value} />
  </label>`;

/** @param {Response} response */
const describeStored = async (response) => `Stored as event ${count((await response.json()).sequence)}.`;

/** @type {(topic: string) => Action} */
export const publish = (topic) => ({
  title: html`Publish to <bdi>${topic}</bdi>`,
  consequence: 'The keepers store the event, and every subscription receives it.',
  verb: 'Publish',
  fields: html`${input('Key (optional)', 'key')} ${input('Subject (optional)', 'subject')}
    <label>Event <textarea name="event" rows="3"></textarea></label>`,
  request: (form) => ({
    method: 'POST',
    path: pathOf(topic, 'events') + queryOf(form, 'key', 'subject'),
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
  ${input('Subject pattern (optional)', 'subject')}`,
  request: (form) => ({
    method: 'PUT',
    path: pathOf(topic, 'subscriptions', String(form.get('name'))) + queryOf(form, 'from', 'subject'),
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

/** @type {(topic: string, onLoaded: (letters: DeadLetter[]) => void) => Action} */
export const listDeadLetters = (topic, onLoaded) => ({
  title: html`Dead letters of <bdi>${topic}</bdi>`,
  consequence: `Lists the first ${MAX_LETTERS} from the start, without their payloads.`,
  verb: 'List',
  fields: html`${startInput('beginning')} ${input('Subscription (optional)', 'subscription')}`,
  request: (form) => ({
    method: 'GET',
    path: `${pathOf(topic, 'dead-letters')}${queryOf(form, 'from', 'subscription')}&limit=${MAX_LETTERS}`,
  }),
  async onSuccess(response) {
    const lines = (await response.text()).split('\n').filter((line) => line.startsWith('data: '));
    const events = lines.map((line) => JSON.parse(line.slice('data: '.length)));
    if (events.at(-1)?.event !== 'end') {
      throw new Error(events.at(-1)?.error ?? 'the response is incomplete');
    }
    const letters = events.filter(({ event }) => event === 'deadLetter');
    onLoaded(letters);
    return `Listed ${plural(letters.length, 'dead letter')}.`;
  },
});

/** @type {(topic: string, letter: DeadLetter) => Action} */
export const publishAgain = (topic, { id, subscription }) => ({
  title: 'Publish this event again?',
  consequence: html`Every subscription of <bdi>${topic}</bdi> receives it as a new event, not only
    <bdi>${subscription}</bdi>. The dead letter stays until it expires.`,
  verb: 'Publish again',
  isDestructive: true,
  request: () => ({ method: 'POST', path: pathOf(topic, 'dead-letters', id, 'publish') }),
  onSuccess: describeStored,
});
