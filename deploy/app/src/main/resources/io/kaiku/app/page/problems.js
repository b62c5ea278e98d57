/** `<problem-list>`: names everything that needs an operator, with a link to the place where it is mended. */
import { html, render } from './lit-html/lit-html.js';
import { ageMs } from './clock.js';
import { INCOMPLETE, loadGroups, loadTopics } from './durable-status.js';
import { keeperName, withNames } from './names.js';
import { Poller } from './poller.js';
import { allSubscriptions, troubleOf } from './subscriptions.js';
import { duration, link, plural } from './words.js';

/**
 * @typedef {import('./durable.js').Status} Status
 * @typedef {import('./durable.js').Topic} Topic
 * @typedef {import('./keeper-groups.js').Group} Group
 * @typedef {{ href: string, title: unknown, cause: string }} Problem
 * @typedef {{ id: string, name: string, reports: boolean, topics: { name: string, delayMs?: number }[] }} Member
 * @typedef {{ atMs: number, notes: { atMs: number, peer: string, kind: string, text: string }[] }} Snapshot
 * @typedef {{ document: Snapshot | null, peers: Map<string, Member> }} Overlay
 */

/**
 * @typedef {object} Finding A problem of one topic.
 * @property {string} topic
 * @property {string} section The ID of the heading below which it is mended.
 * @property {(topics: unknown) => unknown} title
 * @property {string} cause
 * @property {string} [source] The keeper, site or cluster that has it. Equal findings of several topics then share a line.
 */

/** It is long, because each poll makes the node query the keepers of a page of topics. */
const POLL_MS = 10_000;

const PAGE_SIZE = 50;
const FIRST_SHOWN = 5;
const CHECKING = 'Checking the durable topics…';
const GROUPS = '#durable&section=keeper-groups';

/** The delay from which a subscriber is slow, and the one from which a site lags. */
export const SLOW_MS = 2000;

const LAGGING_MS = 30_000;

/** How long missed events and a peer that has not returned are listed. */
const RECENT_MS = 300_000;

/** The parts of a topic's page for the causes of a keeper's warning that it holds back space. */
const HOLDERS = new Map([
  ['because the subscription ', 'subscriptions'],
  ['because no subscription ', 'subscriptions'],
  ['because the open dead letters ', 'dead-letters'],
  ['because the site ', 'sites'],
]);

class ProblemList extends HTMLElement {
  /** @type {Overlay | null} */
  #overlay = null;
  /** @type {Topic[][]} */
  #pages = [];
  #topics = new Poller(POLL_MS, () => this.#loadNextPage(), () => this.#onTopics());
  #groups = new Poller(POLL_MS, loadGroups, () => this.#draw());

  /** @param {Overlay} overlay */
  set overlay(overlay) {
    this.#overlay = overlay;
    this.#draw();
  }

  /** @returns {Promise<import('./durable.js').Listing>} */
  #loadNextPage() {
    const page = this.#topics.value?.page ?? 0;
    return loadTopics({ page: page < this.#pages.length ? page + 1 : 1, limit: PAGE_SIZE });
  }

  #onTopics() {
    const listing = this.#topics.value;
    if (listing) {
      this.#pages[listing.page - 1] = listing.topics;
    }
    this.#pages.length = Math.ceil((listing?.total ?? 0) / PAGE_SIZE);
    this.#draw();
  }

  #draw() {
    const { value: listing, error, warning } = this.#topics;
    const groups = this.#groups;
    const problems = [
      ...(groups.value ?? []).flatMap(ofGroup),
      ...(groups.error ? [problem(GROUPS, 'The state of the keeper groups is unknown', groups.error)] : []),
      ...merge(this.#pages.flat().flatMap(ofTopic)),
      ...(error ? [problem('#durable', 'The state of the durable topics is unknown', error)] : []),
      ...(this.#overlay ? ofOverlay(this.#overlay) : []),
      ...(listing?.complete === false ? [problem('#durable', 'Durable topics may be missing here', INCOMPLETE)] : []),
    ];
    const isLoading = (!listing && !error) || (!groups.value && !groups.error) || Object.keys(this.#pages).length < this.#pages.length;
    const calm = html`<section class="calm" aria-label="Problems">
      ${isLoading ? CHECKING : 'No subscriber, durable topic or keeper needs attention.'}
    </section>`;
    render(html`<p class="outdated" role="status">${warning || groups.warning}</p> ${problems.length ? list(problems, isLoading) : calm}`, this);
  }

  connectedCallback() {
    this.#topics.start();
    this.#groups.start();
  }

  disconnectedCallback() {
    this.#topics.stop();
    this.#groups.stop();
  }
}

/** @type {(href: string, title: unknown, cause: string) => Problem} */
const problem = (href, title, cause) => ({ href, title, cause });

/** @type {(problems: Problem[], isLoading: boolean) => unknown} */
function list(problems, isLoading) {
  const lines = problems.map(({ href, title, cause }) => html`<li><a href=${href}>${title}</a>: <bdi>${withNames(cause)}</bdi>.</li>`);
  const rest = lines.slice(FIRST_SHOWN);
  return html`<section class="flagged" aria-label="Problems">
    <ul>${lines.slice(0, FIRST_SHOWN)}</ul>
    ${rest.length ? html`<details><summary>${plural(rest.length, 'more problem')}</summary><ul>${rest}</ul></details>` : ''}
    ${isLoading ? html`<p>${CHECKING}</p>` : ''}
  </section>`;
}

/** @param {Group} group */
const ofGroup = ({ role, healthy, summary, warnings }) =>
  role === 'waiting' ? [] : [...(healthy ? [] : [summary]), ...warnings].map((cause) => problem(GROUPS, 'A keeper group needs attention', cause));

/**
 * One keeper that is down must not hide all other problems behind a line for each of its topics.
 * @param {Finding[]} findings
 */
function merge(findings) {
  /** @type {Map<unknown, { first: Finding, others: number }>} */
  const merged = new Map();
  for (const finding of findings) {
    const key = finding.source === undefined ? finding : `${finding.source}\0${finding.cause}`;
    const earlier = merged.get(key);
    merged.set(key, earlier ? { ...earlier, others: earlier.others + 1 } : { first: finding, others: 0 });
  }
  return [...merged.values()].map(({ first: { topic, section, title, cause }, others }) =>
    problem(
      link('durable', topic) + (section && `&section=${section}`),
      title(html`<bdi>${topic}</bdi>${others ? ` and ${plural(others, 'more topic')}` : ''}`),
      cause,
    ),
  );
}

/** @type {(topic: Topic) => Finding[]} */
function ofTopic({ name, status, error }) {
  /** @type {Omit<Finding, 'topic'>[]} */
  const findings = status
    ? [...ofKeepers(status), ...ofSites(status), ...ofSubscriptions(status), ...ofDeadLetters(status)]
    : [{ section: '', title: (topics) => html`The state of ${topics} is unknown`, cause: String(error), source: '' }];
  return findings.map((finding) => ({ ...finding, topic: name }));
}

/** @type {(status: Status) => Omit<Finding, 'topic'>[]} */
const ofSubscriptions = (status) =>
  allSubscriptions(status).flatMap((it) => {
    const { state, cause } = troubleOf(it) ?? {};
    /** @param {unknown} topic */
    const title = (topic) => html`The subscription <bdi>${it.label}</bdi> of ${topic} is ${state}`;
    // Blocked events, or the field for the token that they need, are at the top of the page.
    return cause ? [{ section: it.blockedCount ? '' : 'subscriptions', title, cause: it.expiresSoon ? `${cause}; its events expire soon` : cause }] : [];
  });

/** @type {(status: Status) => Omit<Finding, 'topic'>[]} */
function ofDeadLetters({ deadLetters, openDeadLetters, deadLetterProblems }) {
  /** @type {(title: Finding['title'], cause: string) => Omit<Finding, 'topic'>} */
  const here = (title, cause) => ({ section: 'dead-letters', title, cause });
  return [
    ...(openDeadLetters ? [here((topic) => html`${topic} has ${plural(openDeadLetters, 'open dead letter')}`, 'retry or discard them')] : []),
    ...(openDeadLetters === null && deadLetters ? [here((topic) => html`${topic} has ${plural(deadLetters, 'dead letter')}`, 'some may be open')] : []),
    ...deadLetterProblems.map((cause) => here((topic) => html`${topic} takes no dead letters`, cause)),
  ];
}

/** @type {(status: Status) => Omit<Finding, 'topic'>[]} */
const ofSites = ({ otherSites }) =>
  otherSites
    .filter(({ problem: cause, oldestMs }) => cause || (oldestMs !== null && ageMs(oldestMs) > LAGGING_MS))
    .map(({ name, problem: cause, lag }) => ({
      section: 'sites',
      title: (topics) => html`The site <bdi>${name}</bdi> lags in ${topics}`,
      cause: cause ?? `it lacks ${plural(lag, 'event')}`,
      source: cause ? `site ${name}` : undefined,
    }));

/**
 * All keepers of a topic have the same warning about its space, so each cause is listed once.
 * @type {(status: Status) => Omit<Finding, 'topic'>[]}
 */
function ofKeepers({ keepers, kafkaTopic }) {
  /** @type {Map<string, string[]>} */
  const byCause = new Map();
  for (const { id, problem: cause, warnings, unavailable, underReplicated } of keepers.filter(({ retired }) => !retired)) {
    const causes = [
      cause,
      ...warnings,
      unavailable && `it finds no copy of ${plural(unavailable, 'event')}`,
      kafkaTopic && underReplicated && 'a broker is not in sync, so events have too few copies',
    ];
    causes.filter(Boolean).map(String).forEach((text) => byCause.set(text, [...(byCause.get(text) ?? []), id]));
  }
  return [...byCause].flatMap(([cause, ids]) => {
    const holder = [...HOLDERS].find(([words]) => cause.includes(words));
    if (holder) {
      return [{ section: holder[1], title: (/** @type {unknown} */ topic) => html`${topic} cannot free its space`, cause }];
    }
    const source = kafkaTopic ? 'Kafka cluster' : ids.map(keeperName).join(' and the ');
    const verb = ids.length > 1 ? 'need' : 'needs';
    return [{ section: 'keepers', title: (topics) => html`The <bdi>${source}</bdi> of ${topics} ${verb} attention`, cause, source }];
  });
}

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
      .filter(({ kind, peer }) => kind === 'lost' && !peers.get(peer)?.reports)
      .map(({ peer, text }) => problem(link('peer', peer), 'A peer is missing', text)),
  ];
}

customElements.define('problem-list', ProblemList);
