/** The parts of a topic's page that show keys, errors and payloads, and therefore need the admin token. */
import { html } from './lit-html/lit-html.js';
import { repeat } from './lit-html/directives/repeat.js';
import { fieldsOf, isDenial, messageOf, sendAsAdmin } from './admin-request.js';
import { BlockedList } from './blocked.js';
import * as actions from './durable-actions.js';
import { LogBrowser } from './log-browser.js';
import { allSubscriptions } from './subscriptions.js';
import { cell, table } from './table.js';
import { TableKeys } from './table-keys.js';
import { bytes, plural } from './words.js';

/**
 * @typedef {import('./durable.js').Controls} Controls
 * @typedef {import('./durable.js').Status} Status
 * @typedef {import('./durable-actions.js').DeadLetter & StoredEvent} DeadLetter
 */

/**
 * @typedef {object} StoredEvent
 * @property {string} id
 * @property {string | null} from
 * @property {string} epoch
 * @property {number} sequence
 * @property {number | null} offset
 * @property {number} publishedMs
 * @property {string | null} key
 * @property {string | null} subject
 * @property {Record<string, string>} headers
 * @property {number} bytes
 * @property {string} data
 * @property {string} [encoding]
 */

const PREVIEW_CHARS = 60;

export class TopicEvents {
  /** @type {LogBrowser<StoredEvent>} */
  #events;
  /** @type {LogBrowser<DeadLetter>} */
  #letters;
  #blocked;
  /** @type {TableKeys | null} Only a table has them. */
  #keys = null;
  #topic;
  #controls;
  #isUnlocked = false;
  #isUpdating = false;
  #rejectedToken = '';
  #problem = '';
  /** The counts at which the dead letters were loaded. */
  #letterCounts = '';

  /**
   * @param {string} topic
   * @param {Controls} controls
   */
  constructor(topic, controls) {
    this.#topic = topic;
    this.#controls = controls;
    this.#events = new LogBrowser(topic, 'events', 'stored event', controls.draw);
    this.#letters = new LogBrowser(topic, 'dead-letters', 'dead letter', controls.draw);
    this.#blocked = new BlockedList(topic, controls, (event) => this.#show(event));
  }

  /**
   * Loads what a new status has outdated.
   * @param {Status} status
   * @param {string | undefined} token
   */
  async update(status, token = sessionStorage.token) {
    if (!token || token === this.#rejectedToken || this.#isUpdating) {
      return;
    }
    this.#isUpdating = true;
    try {
      const hasBlockedLetters = status.deadLetterSubscriptions.some((it) => it.blockedCount);
      const lists = await Promise.all([this.#loadBlocked(false, token), hasBlockedLetters ? this.#loadBlocked(true, token) : []]);
      this.#blocked.events = lists.flat();
      this.#problem = '';
      if (!this.#isUnlocked) {
        this.#isUnlocked = true;
        this.#events.load();
      }
      if (status.settings?.table && !this.#keys) {
        this.#keys = new TableKeys(this.#topic, this.#controls);
        this.#keys.load();
      }
      this.#updateLetters(status);
    } catch (failure) {
      this.#problem = messageOf(failure);
      this.#blocked.events = [];
      if (isDenial(failure)) {
        this.#rejectedToken = token;
        this.#isUnlocked = false;
      }
    }
    this.#isUpdating = false;
    this.#controls.draw();
  }

  /**
   * @param {boolean} ofDeadLetters
   * @param {string} token
   */
  async #loadBlocked(ofDeadLetters, token) {
    const response = await sendAsAdmin(actions.pathOf(actions.logOf(this.#topic, ofDeadLetters), 'blocked'), { token });
    /** @type {import('./blocked.js').BlockedEvent[]} */
    const events = (await response.json()).blocked;
    return events.map((event) => ({ ...event, ofDeadLetters }));
  }

  /** @param {Status} status */
  #updateLetters({ deadLetters, openDeadLetters, subscriptions }) {
    const counts = [deadLetters, openDeadLetters, ...subscriptions.map((it) => it.pendingRetries)].join();
    const items = this.#letters.page?.items ?? [];
    // A keeper counts a new dead letter shortly before it can be read.
    const lacksSome = this.#letters.hasWholeLog() && items.length < deadLetters;
    const isOutdated = counts !== this.#letterCounts || lacksSome || items.some(({ state }) => state === 'retrying');
    if (deadLetters && isOutdated && !this.#letters.isLoading) {
      this.#letterCounts = counts;
      this.#letters.load();
    }
  }

  /** Returns whether a part has yet to get its size. */
  isLoading() {
    return this.#isUpdating || (this.#letters.isLoading && !this.#letters.page);
  }

  /** Loads the shown pages again, after an action that may have changed them. */
  reload() {
    this.#letterCounts = '';
    if (this.#isUnlocked) {
      this.#events.load();
      this.#keys?.load();
    }
  }

  /** @param {import('./blocked.js').BlockedEvent} event */
  async #show({ id, publishedMs, ofDeadLetters }) {
    const time = { from: isoTime(publishedMs), until: isoTime(publishedMs) };
    await (ofDeadLetters ? this.#letters.load(time) : this.#events.load({ ...time, event: id }));
    const heading = document.getElementById(ofDeadLetters ? 'dead-letters' : 'stored-events');
    heading?.focus();
    heading?.scrollIntoView();
  }

  renderKeys() {
    return this.#isUnlocked && this.#keys ? this.#keys.render() : '';
  }

  /** @param {Status} status */
  renderBlocked(status) {
    return html`${this.#isUnlocked ? this.#blocked.render(allSubscriptions(status)) : this.#tokenForm(status)}
      <p class="serious" role="status">${this.#problem}</p>`;
  }

  /** @param {Status} status */
  #tokenForm(status) {
    /** @param {SubmitEvent} submitted */
    const unlock = (submitted) => {
      submitted.preventDefault();
      this.#rejectedToken = '';
      this.update(status, fieldsOf(submitted).token);
    };
    if ((this.#isUpdating || sessionStorage.token) && !this.#problem) {
      return html`<p class="buttons">Waiting for the node…</p>`;
    }
    return html`<form class="buttons" aria-label="Admin token" @submit=${unlock}>
      <label for="admin-token">Blocked keys, errors and events need the admin token</label>
      <input id="admin-token" name="token" type="password" pattern="[ -~]+" required autocomplete="off" />
      <button>Show them</button>
    </form>`;
  }

  /** @param {Status} status */
  renderDeadLetters({ deadLetters, openDeadLetters, deadLetterProblems, subscriptions }) {
    const columns = ['Given up', 'Subscription', 'Key', 'Reason', 'Event', 'State'];
    /** @param {DeadLetter[]} letters */
    const tableOf = (letters) => table('Dead letters', columns, ['Actions'], rowsOf(letters, (it) => this.#letterRow(it)));
    const retryAll = () => actions.retryAll(this.#topic, subscriptions.map(({ name }) => name));
    const filter = this.#letters.field('Subscription', 'subscription', 'any');
    return html`<div class="buttons">
        <h3 id="dead-letters" tabindex="-1">Dead letters</h3>
        ${deadLetters && subscriptions.length ? this.#controls.button('Retry all…', retryAll) : ''}
      </div>
      <p>The topic has ${plural(deadLetters, 'dead letter')}${openDeadLetters ? `, with ${openDeadLetters} open` : ''}.${deadLetters ? ' Resolved ones stay until they expire.' : ''}</p>
      ${deadLetterProblems.map((problem) => html`<p class="serious">Keepers refuse, because ${problem}.</p>`)}
      ${deadLetters && this.#isUnlocked ? this.#letters.render(tableOf, filter) : ''}
      ${deadLetters && !this.#isUnlocked ? html`<p><button @click=${() => document.getElementById('admin-token')?.focus()}>Enter the admin token to see them</button></p>` : ''}`;
  }

  /** @param {DeadLetter} letter */
  #letterRow(letter) {
    const { button, peer } = this.#controls;
    const { givenUpMs, givenUpBy, subscription, key, reason, attempts, state } = letter;
    const mayRetry = state === 'open' || state === 'unknown';
    return html`<tr>
      <th scope="row"><time>${isoTime(givenUpMs)}</time></th>
      <td><bdi>${subscription}</bdi></td>
      <td><bdi>${key}</bdi></td>
      <td class="wide"><bdi>${reason}</bdi><br /><small>${plural(attempts, 'attempt')}, given up by</small> ${peer(givenUpBy)}</td>
      <td class="wide">${this.#content(letter, false)}</td>
      <td class=${state === 'open' || state === 'expired' ? 'serious' : ''}>${state}</td>
      ${cell(
        html`${mayRetry ? button('Retry…', () => actions.retry(this.#topic, letter)) : ''}
        ${mayRetry ? button('Discard…', () => actions.discard(this.#topic, letter)) : ''}
        ${mayRetry || state === 'expired' ? button('Publish again…', () => actions.publishAgain(this.#topic, letter)) : ''}`,
      )}
    </tr>`;
  }

  /** @param {boolean} hasOffsets */
  renderStored(hasOffsets) {
    const columns = ['Published', ...(hasOffsets ? ['Offset'] : []), 'Key', 'Subject', 'Event'];
    /** @param {StoredEvent[]} events */
    const tableOf = (events) => table('Stored events', columns, ['Size', 'Blocking'], rowsOf(events, (it) => this.#eventRow(it, hasOffsets)));
    return this.#isUnlocked ? html`<h3 id="stored-events" tabindex="-1">Stored events</h3> ${this.#events.render(tableOf)}` : '';
  }

  /**
   * @param {StoredEvent} event
   * @param {boolean} hasOffsets
   */
  #eventRow(event, hasOffsets) {
    const blocks = this.#blocked.events
      .filter(({ id, ofDeadLetters }) => !ofDeadLetters && id === eventIdOf(event))
      .map((it) => html`<div><bdi>${it.subscription}</bdi> ${this.#controls.button('Skip…', () => actions.skip(this.#topic, it))}</div>`);
    return html`<tr>
      <th scope="row"><time>${isoTime(event.publishedMs)}</time></th>
      ${hasOffsets ? html`<td>${event.offset}</td>` : ''}
      <td><bdi>${event.key}</bdi></td>
      <td><bdi>${event.subject}</bdi></td>
      <td class="wide">${this.#content(event, 'event' in this.#events.query)}</td>
      ${cell(bytes(event.bytes))} ${cell(blocks, true)}
    </tr>`;
  }

  /**
   * The payload is not reformatted, because parsing JSON would round its large numbers.
   * @param {StoredEvent} event
   * @param {boolean} isOpen
   */
  #content(event, isOpen) {
    const { data, encoding, from, subject, headers } = event;
    const preview = data.length > PREVIEW_CHARS ? `${data.slice(0, PREVIEW_CHARS)}…` : data;
    return html`<details ?open=${isOpen}>
      <summary><bdi class="code">${encoding ? '(binary, in Base64)' : preview.trim() || '(blank)'}</bdi></summary>
      <pre class="code" tabindex="0">${data}</pre>
      <dl>
        <dt>Publisher</dt>
        <dd>${this.#controls.peer(from)}</dd>
        <dt>${event.offset ? 'Offset' : 'ID'}</dt>
        <dd><code>${eventIdOf(event)}</code></dd>
        ${subject ? html`<dt>Subject</dt><dd><bdi>${subject}</bdi></dd>` : ''}
        ${Object.entries(headers).map(([name, value]) => html`<dt>Header</dt><dd><bdi class="code">${name}=${value}</bdi></dd>`)}
      </dl>
    </details>`;
  }
}

/** @param {StoredEvent} event */
const eventIdOf = ({ from, epoch, sequence, offset }) => (offset ? String(offset) : `${from || 'kafka'}/${epoch}/${sequence}`);

/**
 * Writes a time in a form that the filters accept.
 * @param {number} timeMs
 */
const isoTime = (timeMs) => new Date(timeMs).toISOString();

/** @type {<T extends StoredEvent>(items: T[], row: (item: T) => unknown) => unknown} */
const rowsOf = (items, row) => repeat(items, (/** @type {StoredEvent} */ { id }) => id, row);
