/** The failing events of a durable topic, for which the later events of their keys wait. */
import { html } from './lit-html/lit-html.js';
import { repeat } from './lit-html/directives/repeat.js';
import { ageMs, nowMs } from './clock.js';
import * as actions from './durable-actions.js';
import { labelOf } from './subscriptions.js';
import { duration, plural } from './words.js';

/**
 * @typedef {import('./durable.js').Controls} Controls
 * @typedef {import('./subscriptions.js').ListedSubscription} ListedSubscription
 */

/**
 * @typedef {object} BlockedEvent
 * @property {string} subscription
 * @property {boolean} ofDeadLetters Whether it is a dead letter that blocks a consumer of those.
 * @property {string} id
 * @property {string | null} key
 * @property {number} publishedMs
 * @property {number} attempts
 * @property {string | null} error
 * @property {number} sinceMs
 * @property {number | null} nextAttemptMs
 * @property {string | null} consumer
 */

/** The events of each subscription that are shown at first. */
const FIRST_SHOWN = 3;

export class BlockedList {
  /** @type {BlockedEvent[]} */
  events = [];
  #showsAll = false;
  #topic;
  #controls;
  #onShow;

  /**
   * @param {string} topic
   * @param {Controls} controls
   * @param {(event: BlockedEvent) => void} onShow Shows the payload of an event.
   */
  constructor(topic, controls, onShow) {
    this.#topic = topic;
    this.#controls = controls;
    this.#onShow = onShow;
  }

  /** @param {ListedSubscription[]} subscriptions */
  render(subscriptions) {
    const shown = subscriptions.flatMap(({ name, ofDeadLetters }) =>
      this.events
        .filter((it) => it.subscription === name && it.ofDeadLetters === ofDeadLetters)
        .slice(0, this.#showsAll ? undefined : FIRST_SHOWN),
    );
    const peers = new Map(subscriptions.flatMap(({ members }) => members).map(({ id, peer }) => [id, peer]));
    const cards = repeat(
      shown,
      (/** @type {BlockedEvent} */ { subscription, ofDeadLetters, id }) => `${labelOf(subscription, ofDeadLetters)}/${id}`,
      (/** @type {BlockedEvent} */ event) => this.#card(event, peers.get(event.consumer ?? '')),
    );
    const toggle = () => {
      this.#showsAll = !this.#showsAll;
      this.#controls.draw();
    };
    const toggleButton = html`<button aria-pressed=${this.#showsAll} @click=${toggle}>
      Show all ${plural(this.events.length, 'event')}
    </button>`;
    return shown.length
      ? html`<div class="buttons">
            <h3 id="blocked" tabindex="-1">Blocked events</h3>
            ${this.#showsAll || shown.length < this.events.length ? toggleButton : ''}
          </div>
          <ul aria-label="Blocked events">${cards}</ul>`
      : '';
  }

  /**
   * @param {BlockedEvent} event
   * @param {string | undefined} peer
   */
  #card(event, peer) {
    const { subscription, id, key, attempts, error, sinceMs, consumer } = event;
    const label = labelOf(subscription, event.ofDeadLetters);
    return html`<li class="flagged">
      <div class="buttons">
        <strong><bdi>${label}</bdi> waits for an event ${key ? html`of key <bdi>${key}</bdi>` : ''}</strong>
        <button aria-label="Show event" @click=${() => this.#onShow(event)}>Show event</button>
        ${this.#controls.button('Skip…', () => actions.skip(this.#topic, event), `for ${label}`)}
      </div>
      <dl>
        <dt>Last error</dt>
        <dd class="serious"><bdi>${error ?? 'This node may not read it.'}</bdi></dd>
        <dt>Attempts</dt>
        <dd>${plural(attempts, 'failure')} in ${duration(ageMs(sinceMs))}; ${nextStep(event)}</dd>
        <dt>Consumer</dt>
        <dd>${peer ? this.#controls.peer(peer) : ''} ${consumer ? html`<code>${consumer}</code>` : 'none'}</dd>
        <dt>Event</dt>
        <dd><code>${id}</code></dd>
      </dl>
    </li>`;
  }
}

/** @param {BlockedEvent} event */
function nextStep({ nextAttemptMs }) {
  if (nextAttemptMs === null) {
    return 'it waits until its dead letter is stored';
  }
  const waitMs = nextAttemptMs - nowMs();
  return waitMs > 0 ? `the next attempt is in ${duration(waitMs)}` : 'the next attempt is due';
}
