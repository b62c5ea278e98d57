/** `<stalled-banner>`: names the stalled subscriptions of the topics that the node knows, checking a page of them at a time. */
import { html, render } from './lit-html/lit-html.js';
import { Poller } from './poller.js';
import { allSubscriptions, causeOfStall } from './subscriptions.js';
import { read } from './views.js';
import { link, plural } from './words.js';

/** @typedef {import('./durable.js').Topic} Topic */

/** It is long, because each poll makes the node query the keepers of a page of topics. */
const POLL_MS = 10_000;

const PAGE_SIZE = 50;

const MAX_SHOWN = 3;

class StalledBanner extends HTMLElement {
  /** @type {Topic[][]} */
  #pages = [];
  #next = 1;
  #poller = new Poller(
    POLL_MS,
    async () => (await read(`api/durable?limit=${PAGE_SIZE}&page=${this.#next}`)).json(),
    (listing) => listing?.topics && this.#onLoaded(listing),
  );

  /** @param {import('./durable.js').Listing} listing */
  #onLoaded({ topics, total, page }) {
    const pages = Math.ceil(total / PAGE_SIZE);
    this.#pages[page - 1] = topics;
    this.#pages.length = pages;
    this.#next = page < pages ? page + 1 : 1;
    render(banner(this.#pages.flat()), this);
  }

  connectedCallback() {
    this.#poller.start();
  }

  disconnectedCallback() {
    this.#poller.stop();
  }
}

/** @param {Topic[]} topics */
function banner(topics) {
  const stalled = topics.flatMap(({ name: topic, status }) =>
    allSubscriptions(status).filter((it) => it.stalled).map((subscription) => ({ topic, subscription })),
  );
  const lines = stalled.slice(0, MAX_SHOWN).map(
    ({ topic, subscription }) =>
      html`<a href=${link('durable', topic)}>The subscription <bdi>${subscription.label}</bdi> of <bdi>${topic}</bdi> is stalled</a>:
        ${causeOfStall(subscription)}.`,
  );
  if (stalled.length > MAX_SHOWN) {
    lines.push(html`<a href="#durable">Show ${plural(stalled.length - MAX_SHOWN, 'more stalled subscription')}</a>`);
  }
  const unknown = topics.filter(({ status }) => !status).length;
  if (unknown) {
    lines.push(html`<a href="#durable">The state of ${plural(unknown, 'durable topic')} is unknown</a>`);
  }
  return lines.length ? html`<ul class="flagged">${lines.map((line) => html`<li>${line}</li>`)}</ul>` : '';
}

customElements.define('stalled-banner', StalledBanner);
