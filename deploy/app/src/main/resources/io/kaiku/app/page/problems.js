/** `<problem-list>`: names everything that needs an operator, with a link to the place where it is mended. */
import { html, render } from './lit-html/lit-html.js';
import { inWordsOfPage, read } from './admin-request.js';
import { Poller } from './poller.js';
import { allSubscriptions, causeOfStall } from './subscriptions.js';
import { duration, link, plural } from './words.js';

/**
 * @typedef {import('./durable.js').Status} Status
 * @typedef {import('./durable.js').Topic} Topic
 * @typedef {import('./keeper-groups.js').Group} Group
 * @typedef {{ href: string, title: unknown, cause: string }} Problem
 * @typedef {{ id: string, name: string, topics: { name: string, delayMs?: number }[] }} Member
 * @typedef {{ atMs: number, notes: { atMs: number, peer: string, kind: string, text: string }[] }} Snapshot
 * @typedef {{ document: Snapshot | null, peers: Map<string, Member>, nameOf: (id: string) => string }} Overlay
 */

/** It is long, because each poll makes the node query the keepers of a page of topics. */
const POLL_MS = 10_000;

const PAGE_SIZE = 50;
const FIRST_SHOWN = 5;

/** The delay from which a subscriber is slow, and the one from which a site lags. */
export const SLOW_MS = 2000;

const LAGGING_MS = 30_000;

/** How long missed events and a peer that has not returned are listed. */
const RECENT_MS = 300_000;

class ProblemList extends HTMLElement {
  /** @type {Overlay | null} */
  #overlay = null;
  /** @type {Topic[][]} */
  #pages = [];
  /** @type {Group[]} */
  #groups = [];
  #next = 1;
  /** @type {'loading' | 'known' | 'unknown'} */
  #state = 'loading';
  #poller = new Poller(
    POLL_MS,
    () => Promise.all([`api/durable?limit=${PAGE_SIZE}&page=${this.#next}`, 'api/group'].map(async (path) => (await read(path)).json())),
    (results) => this.#onLoaded(results?.[0], results?.[1].groups ?? []),
  );

  /** @param {Overlay} overlay */
  set overlay(overlay) {
    this.#overlay = overlay;
    this.#draw();
  }

  /**
   * @param {import('./durable.js').Listing | undefined} listing
   * @param {Group[]} groups
   */
  #onLoaded(listing, groups) {
    this.#state = listing?.topics ? 'known' : 'unknown';
    this.#groups = groups;
    if (listing?.topics) {
      const pages = Math.ceil(listing.total / PAGE_SIZE);
      this.#pages[listing.page - 1] = listing.topics;
      this.#pages.length = pages;
      this.#next = listing.page < pages ? listing.page + 1 : 1;
      this.#state = Object.keys(this.#pages).length < pages ? 'loading' : 'known';
    }
    this.#draw();
  }

  #draw() {
    const nameOf = (/** @type {string} */ id) => this.#overlay?.nameOf(id) ?? id;
    const problems = [
      ...this.#groups.filter(({ role, healthy }) => role !== 'waiting' && !healthy).map(ofGroup),
      ...this.#pages.flat().flatMap((topic) => ofTopic(topic, nameOf)),
      ...(this.#state === 'unknown' ? [problem('#durable', 'The state of the durable topics is unknown', 'the node has not reported it')] : []),
      ...(this.#overlay ? ofOverlay(this.#overlay) : []),
    ];
    const calm = this.#state === 'loading' ? 'Checking the durable topics…' : 'No subscriber, durable topic or keeper needs attention.';
    render(problems.length ? list(problems) : html`<section class="calm" aria-label="Problems">${calm}</section>`, this);
  }

  connectedCallback() {
    this.#poller.start();
  }

  disconnectedCallback() {
    this.#poller.stop();
  }
}

/** @type {(href: string, title: unknown, cause: string) => Problem} */
const problem = (href, title, cause) => ({ href, title, cause });

/** @param {Problem[]} problems */
function list(problems) {
  const lines = problems.map(({ href, title, cause }) => html`<li><a href=${href}>${title}</a>: <bdi>${cause}</bdi>.</li>`);
  const rest = lines.slice(FIRST_SHOWN);
  return html`<section class="flagged" aria-label="Problems">
    <ul>${lines.slice(0, FIRST_SHOWN)}</ul>
    ${rest.length ? html`<details><summary>${plural(rest.length, 'more problem')}</summary><ul>${rest}</ul></details>` : ''}
  </section>`;
}

/** @param {Group} group */
const ofGroup = ({ summary }) => problem('#durable', 'A keeper group is not healthy', summary);

/** @type {(topic: Topic, nameOf: (id: string) => string) => Problem[]} */
function ofTopic({ name, status, error }, nameOf) {
  const topic = html`<bdi>${name}</bdi>`;
  /** @type {(title: unknown, cause: string) => Problem} */
  const here = (title, cause) => problem(link('durable', name), title, cause);
  if (!status) {
    return [here(html`The state of ${topic} is unknown`, inWordsOfPage(String(error)))];
  }
  const { deadLetters, openDeadLetters, deadLetterProblems, otherSites, keepers } = status;
  const subscriptions = allSubscriptions(status).filter(({ stalled, blockedCount }) => stalled || blockedCount);
  const sites = otherSites.filter((site) => site.problem || Date.now() - (site.oldestMs ?? Infinity) > LAGGING_MS);
  return [
    ...subscriptions.map((it) =>
      here(html`The subscription <bdi>${it.label}</bdi> of ${topic} is ${it.stalled ? 'stalled' : 'blocked'}`, causeOfStall(it)),
    ),
    ...(openDeadLetters ? [here(html`${topic} has ${plural(openDeadLetters, 'open dead letter')}`, 'retry or discard them')] : []),
    ...(openDeadLetters === null && deadLetters ? [here(html`${topic} has ${plural(deadLetters, 'dead letter')}`, 'some may be open')] : []),
    ...deadLetterProblems.map((cause) => here(html`Keepers refuse the dead letters of ${topic}`, cause)),
    ...sites.map((site) => here(html`The site <bdi>${site.name}</bdi> lags in ${topic}`, site.problem ?? `it lacks ${plural(site.lag, 'event')}`)),
    ...keepers.flatMap((keeper) =>
      causesAt(keeper).map((cause) => here(html`The keeper <bdi>${nameOf(keeper.id)}</bdi> of ${topic} needs attention`, cause)),
    ),
  ];
}

/** @param {import('./durable.js').Keeper} keeper */
const causesAt = ({ retired, problem: cause, warnings, unavailable }) =>
  retired ? [] : [...(cause ? [cause] : []), ...warnings, ...(unavailable ? [`it finds no copy of ${plural(unavailable, 'event')}`] : [])];

/** @param {Overlay} overlay */
function ofOverlay({ document, peers }) {
  const slow = [...peers.values()].flatMap(({ id, name, topics }) =>
    topics
      .filter(({ delayMs = 0 }) => delayMs >= SLOW_MS)
      .map((topic) =>
        problem(link('peer', id), html`<bdi>${name}</bdi> is a slow subscriber of <bdi>${topic.name}</bdi>`, `events wait for ${duration(topic.delayMs)}`),
      ),
  );
  const recent = (document?.notes ?? []).filter(({ atMs }) => (document?.atMs ?? 0) - atMs < RECENT_MS).toSorted((a, b) => a.atMs - b.atMs);
  /** @param {string[]} kinds */
  const latestOfEachPeer = (...kinds) => [...new Map(recent.filter(({ kind }) => kinds.includes(kind)).map((it) => [it.peer, it])).values()];
  return [
    ...slow,
    ...latestOfEachPeer('missed').map(({ peer, text }) => problem(link('peer', peer), 'A subscriber has missed events', text)),
    ...latestOfEachPeer('lost', 'left')
      .filter(({ kind, peer }) => kind === 'lost' && !peers.has(peer))
      .map(({ peer, text }) => problem(link('peer', peer), 'A peer is missing', text)),
  ];
}

customElements.define('problem-list', ProblemList);
