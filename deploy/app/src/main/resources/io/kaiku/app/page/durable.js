/** `<durable-view>`: the durable topics, and the keepers, subscriptions and dead letters of one. */
import { html, render } from './lit-html/lit-html.js';
import { repeat } from './lit-html/directives/repeat.js';
import { ActionDialog } from './action-dialog.js';
import * as actions from './durable-actions.js';
import { read } from './views.js';
import { bytes, count, dateAndTime, duration, link, plural } from './words.js';

/**
 * @typedef {import('./durable-actions.js').DeadLetter} DeadLetter
 * @typedef {{ name: string, consumers: number, lag: number, oldestMs: number | null }} Subscription
 * @typedef {{ name: string, status: Status | null, error: string | null }} Topic
 */

/**
 * @typedef {object} Keeper
 * @property {string} id
 * @property {string} dataCentre
 * @property {boolean} retired
 * @property {boolean} reported
 * @property {string | null} problem
 * @property {string[]} warnings
 * @property {boolean} upToDate
 * @property {number} events
 * @property {number} bytes
 * @property {number | null} oldestMs
 * @property {number} behind
 * @property {number} unavailable
 * @property {number} underReplicated
 */

/**
 * @typedef {object} Status
 * @property {string} name
 * @property {number} copies
 * @property {number} dataCentres
 * @property {number} maxAgeMs
 * @property {number | null} maxBytes
 * @property {number} deadLetters
 * @property {string[]} deadLetterProblems
 * @property {Keeper[]} keepers
 * @property {Subscription[]} subscriptions
 */

const POLL_MS = 3000;

/** The share of the retention from which an unhandled event is highlighted. */
const NEAR_RETENTION = 0.8;

class DurableView extends HTMLElement {
  /** @type {(id: string) => string} */
  nameOf = String;
  #chosen = '';
  /** @type {Topic[] | null} */
  #topics = null;
  /** @type {DeadLetter[]} */
  #letters = [];
  #problem = '';
  #result = '';
  #dialog = new ActionDialog();
  #timer = 0;
  /** Numbers the polls, so that only the latest takes effect. */
  #lastPoll = 0;

  constructor() {
    super();
    this.#dialog.addEventListener('done', (event) => {
      this.#result = /** @type {CustomEvent<string>} */ (event).detail;
      this.#poll();
    });
  }

  /** @param {string} name The topic whose details are shown, or an empty string. */
  set topic(name) {
    this.#chosen = name;
    this.#letters = [];
    this.#result = '';
    if (this.isConnected) {
      this.#poll();
    }
  }

  connectedCallback() {
    this.#poll();
  }

  disconnectedCallback() {
    clearTimeout(this.#timer);
    this.#lastPoll++;
  }

  async #poll() {
    clearTimeout(this.#timer);
    const poll = ++this.#lastPoll;
    this.#draw();
    const topics = await loadTopics(this.#chosen).catch(() => null);
    if (poll === this.#lastPoll) {
      this.#topics = topics ?? this.#topics;
      this.#problem = topics ? '' : 'The node does not respond, so this view may be outdated.';
      this.#draw();
      this.#timer = window.setTimeout(() => this.#poll(), POLL_MS);
    }
  }

  #draw() {
    const chosen = this.#topics?.find(({ name }) => name === this.#chosen);
    render(
      html`<section aria-labelledby="durable">
          <h2 id="durable" tabindex="-1">Durable topics</h2>
          <p class="serious" role="status">${this.#problem}</p>
          ${this.#topics ? topicTable(this.#topics, this.#chosen) : html`<p>Waiting for the keepers…</p>`}
          <form class="buttons" @submit=${openTopic}>
            <label for="other-topic">Another topic</label>
            <input id="other-topic" name="topic" required />
            <button>Open</button>
          </form>
        </section>
        ${chosen?.status ? this.#details(chosen.status) : ''}
        <p class="result" role="status">${this.#result}</p>
        ${this.#dialog}`,
      this,
    );
  }

  /** @param {Status} status */
  #details(status) {
    const { name, copies, dataCentres, maxAgeMs, maxBytes, keepers } = status;
    const unavailable = unavailableIn(keepers);
    return html`<section aria-labelledby="durable-topic">
      <div class="buttons">
        <h2 id="durable-topic"><bdi>${name}</bdi></h2>
        ${this.#button('Publish…', () => actions.publish(name))}
      </div>
      <p>
        An event is acknowledged by ${plural(copies, 'keeper')} in ${plural(dataCentres, 'data centre')}, and kept for
        ${duration(maxAgeMs)}${maxBytes ? `, within ${bytes(maxBytes)}` : ''}.
      </p>
      ${
        unavailable
          ? html`<p class="buttons serious">
              No copy of ${plural(unavailable, 'event')} is known. Later events of the same streams wait until a copy is
              restored. ${this.#button('Give up…', () => actions.giveUp(name, unavailable))}
            </p>`
          : ''
      }
      <h3>Keepers</h3>
      ${table(
        'Keepers',
        ['Keeper', 'Data centre', 'State'],
        ['Events', 'Size', 'Oldest event', 'Behind', 'Unavailable', 'Under-replicated'],
        keepers.map((keeper) => this.#keeperRow(keeper)),
      )}
      ${this.#subscriptions(status)} ${this.#deadLetters(status)}
    </section>`;
  }

  /** @param {Keeper} keeper */
  #keeperRow(keeper) {
    const { id, dataCentre, reported, events, oldestMs, behind, unavailable, underReplicated } = keeper;
    const problem = problemOf(keeper);
    return html`<tr>
      <th scope="row">${this.#peer(id)}</th>
      <td><bdi>${dataCentre}</bdi></td>
      <td class=${problem ? 'serious' : ''}>
        ${problem || (keeper.retired ? 'retired' : 'in service')}
        ${keeper.warnings.map((warning) => html`<div class="serious"><bdi>${warning}</bdi></div>`)}
      </td>
      ${
        reported
          ? html`${cell(count(events))} ${cell(bytes(keeper.bytes))} ${cell(age(oldestMs))} ${cell(count(behind))}
            ${cell(count(unavailable), unavailable > 0)} ${cell(count(underReplicated))}`
          : html`<td colspan="6"></td>`
      }
    </tr>`;
  }

  /** @param {Status} status */
  #subscriptions({ name: topic, maxAgeMs, subscriptions }) {
    /** @param {Subscription} subscription */
    const row = ({ name, consumers, lag, oldestMs }) => {
      const isAtRisk = oldestMs !== null && Date.now() - oldestMs > NEAR_RETENTION * maxAgeMs;
      return html`<tr>
        <th scope="row"><bdi>${name}</bdi></th>
        ${cell(count(consumers), !consumers && lag > 0)} ${cell(count(lag))}
        ${cell(isAtRisk ? `${age(oldestMs)}, expires soon` : age(oldestMs), isAtRisk)}
        ${cell(
          html`${this.#button('Reset…', () => actions.reset(topic, name), name)}
          ${this.#button('Delete…', () => actions.remove(topic, name), name)}`,
        )}
      </tr>`;
    };
    const rows = repeat(subscriptions, (/** @type {Subscription} */ { name }) => name, row);
    return html`<div class="buttons">
        <h3>Subscriptions</h3>
        ${this.#button('Create…', () => actions.create(topic), 'a subscription')}
      </div>
      ${
        subscriptions.length
          ? table('Subscriptions', ['Subscription'], ['Consumers', 'Lag', 'Oldest unhandled event', 'Actions'], rows)
          : html`<p>The topic has no subscriptions.</p>`
      }`;
  }

  /** @param {Status} status */
  #deadLetters({ name: topic, deadLetters, deadLetterProblems }) {
    /** @param {DeadLetter[]} letters */
    const show = (letters) => {
      this.#letters = topic === this.#chosen ? letters : this.#letters;
    };
    const rows = this.#letters.map(
      (letter) =>
        html`<tr>
          <th scope="row">${dateAndTime(letter.givenUpMs)}</th>
          <td><bdi>${letter.subscription}</bdi></td>
          <td>${this.#peer(letter.givenUpBy)}</td>
          <td><bdi>${letter.key}</bdi></td>
          <td><bdi>${letter.subject}</bdi></td>
          <td><bdi>${letter.reason}</bdi></td>
          ${cell(count(letter.attempts))}
          ${cell(this.#button('Publish again…', () => actions.publishAgain(topic, letter)))}
        </tr>`,
    );
    const columns = ['Given up', 'Subscription', 'Consumer', 'Key', 'Subject', 'Reason'];
    return html`<div class="buttons">
        <h3>Dead letters</h3>
        ${deadLetters ? this.#button('List…', () => actions.listDeadLetters(topic, show), 'dead letters') : ''}
      </div>
      <p>The keepers hold ${plural(deadLetters, 'dead letter')}.</p>
      ${deadLetterProblems.map((problem) => html`<p class="serious">Keepers refuse, because ${problem}.</p>`)}
      ${rows.length ? table('Dead letters', columns, ['Attempts', 'Actions'], rows) : ''}`;
  }

  /**
   * @param {string} label
   * @param {() => import('./action-dialog.js').Action} action
   * @param {string} object Completes the label for a screen reader.
   */
  #button(label, action, object = '') {
    const open = () => this.#dialog.open(action());
    return html`<button aria-label=${`${label} ${object}`.trim()} @click=${open}>${label}</button>`;
  }

  /** @param {string} id */
  #peer(id) {
    return html`<a href=${link('peer', id)}><bdi>${this.nameOf(id)}</bdi></a>`;
  }
}

/**
 * Returns the topics that the node knows, and the chosen one.
 * @param {string} chosen
 * @returns {Promise<Topic[]>}
 */
async function loadTopics(chosen) {
  /** @type {Topic[]} */
  const topics = (await (await read('api/durable')).json()).topics;
  if (topics.some(({ name }) => name === chosen) || !chosen) {
    return topics;
  }
  const response = await read(actions.pathOf(chosen));
  const body = await response.json();
  return [...topics, { name: chosen, status: response.ok ? body : null, error: body.error ?? null }];
}

/** @param {SubmitEvent} submitted */
function openTopic(submitted) {
  submitted.preventDefault();
  const form = new FormData(/** @type {HTMLFormElement} */ (submitted.target));
  location.hash = link('durable', form.get('topic'));
}

/**
 * @param {Topic[]} topics
 * @param {string} chosen
 */
function topicTable(topics, chosen) {
  if (!topics.length) {
    return html`<p>This node keeps and uses no durable topic.</p>`;
  }
  const rows = topics.map(
    ({ name, status, error }) =>
      html`<tr class=${name === chosen ? 'chosen' : ''}>
        <th scope="row">
          <a href=${link('durable', name)} aria-current=${name === chosen}><bdi>${name}</bdi></a>
        </th>
        ${status ? summary(status) : html`<td colspan="6" class="serious"><bdi>${error}</bdi></td>`}
      </tr>`,
  );
  const numbers = ['Events', 'Size', 'Subscriptions', 'Largest lag', 'Dead letters'];
  return table('Durable topics', ['Topic', 'State'], numbers, rows);
}

/** @param {Status} status */
function summary({ keepers, subscriptions, deadLetters, deadLetterProblems }) {
  const active = keepers.filter(({ retired }) => !retired);
  const working = active.filter(({ problem }) => !problem).length;
  const unavailable = unavailableIn(keepers);
  const warnings = Math.max(0, ...active.map((keeper) => keeper.warnings.length)) + deadLetterProblems.length;
  const notes = [
    `${working} of ${plural(active.length, 'keeper')} in service`,
    unavailable && `${plural(unavailable, 'event')} unavailable`,
    warnings && plural(warnings, 'warning'),
  ];
  return html`<td class=${unavailable || warnings || working < active.length ? 'serious' : ''}>
      ${notes.filter(Boolean).join(', ')}
    </td>
    ${cell(count(highest(keepers, 'events')))} ${cell(bytes(highest(keepers, 'bytes')))}
    ${cell(count(subscriptions.length))} ${cell(count(highest(subscriptions, 'lag')))}
    ${cell(count(deadLetters), deadLetters > 0)}`;
}

/** @param {Keeper} keeper */
function problemOf({ problem, retired, reported, upToDate }) {
  if (problem && !(retired && reported)) {
    return problem;
  }
  return upToDate ? '' : 'it does not hear from all other keepers';
}

/**
 * Returns the unavailable events on which the keepers agree. One alone may count events in transit.
 * @param {Keeper[]} keepers
 */
function unavailableIn(keepers) {
  const counts = keepers.filter(({ reported, retired }) => reported && !retired).map((it) => it.unavailable);
  return counts.length ? Math.min(...counts) : 0;
}

/** @type {<K extends string>(items: Record<K, number>[], field: K) => number} */
const highest = (items, field) => Math.max(0, ...items.map((item) => item[field]));

/** @param {number | null} timeMs */
const age = (timeMs) => (timeMs === null ? 'none' : `${duration(Math.max(0, Date.now() - timeMs))} old`);

/** @param {unknown} content */
const cell = (content, isSerious = false) => html`<td class=${isSerious ? 'number serious' : 'number'}>${content}</td>`;

/**
 * @param {string} label
 * @param {string[]} texts The headings of the columns that are aligned left.
 * @param {string[]} numbers The headings of the remaining columns.
 * @param {unknown} rows
 */
const table = (label, texts, numbers, rows) =>
  html`<div class="scrolls" tabindex="0" role="group" aria-label=${label}>
    <table>
      <thead>
        <tr>
          ${texts.map((heading) => html`<th scope="col">${heading}</th>`)}
          ${numbers.map((heading) => html`<th scope="col" class="number">${heading}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${rows}
      </tbody>
    </table>
  </div>`;

customElements.define('durable-view', DurableView);
