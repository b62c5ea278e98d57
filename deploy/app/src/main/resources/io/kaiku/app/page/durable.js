/** `<durable-view>`: the durable topics, and the keepers, subscriptions and events of one. */
import { html, render } from './lit-html/lit-html.js';
import { ActionDialog } from './action-dialog.js';
import { remember, route } from './address.js';
import { fieldsOf } from './admin-request.js';
import * as actions from './durable-actions.js';
import { INCOMPLETE, loadGroups, loadTopics } from './durable-status.js';
import { groupSection } from './keeper-groups.js';
import { nameOf, withNames } from './names.js';
import { loadOwners, ownerSection } from './owners.js';
import { Poller } from './poller.js';
import { allSubscriptions, consumerTable, lacksLeader, subscriptionTable } from './subscriptions.js';
import { age, cell, table } from './table.js';
import { changeTopic, createTopic, deleteTopic, UNLIMITED_AGE_MS } from './topic-actions.js';
import { TopicEvents } from './topic-events.js';
import { bytes, count, duration, link, plural } from './words.js';

/**
 * @typedef {import('./subscriptions.js').Subscription} Subscription
 * @typedef {{ name: string, status: Status | null, error: string | null }} Topic
 * @typedef {{ topics: Topic[], total: number, page: number, complete?: boolean }} Listing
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
 * @property {number} streams
 * @property {number | null} oldestMs
 * @property {number} behind
 * @property {number} unavailable
 * @property {number} underReplicated
 */

/**
 * @typedef {object} Site
 * @property {string} name
 * @property {number} lag
 * @property {number | null} oldestMs
 * @property {number} awaited
 * @property {string | null} problem
 */

/**
 * @typedef {object} Status
 * @property {string} name
 * @property {'topic' | 'publisher' | 'partition'} order
 * @property {string | null} kafkaTopic
 * @property {string | null} leader
 * @property {number | null} lastOffset
 * @property {import('./topic-actions.js').Settings | null} settings
 * @property {number} copies
 * @property {number} dataCentres
 * @property {number} maxAgeMs
 * @property {boolean} autoMaxAge
 * @property {number | null} maxBytes
 * @property {number} deadLetters
 * @property {number | null} openDeadLetters
 * @property {string[]} deadLetterProblems
 * @property {string | null} site
 * @property {Site[]} otherSites
 * @property {Keeper[]} keepers
 * @property {Subscription[]} subscriptions
 * @property {Subscription[]} deadLetterSubscriptions
 */

/**
 * @typedef {object} Controls What the view offers to its parts.
 * @property {(label: string, action: () => import('./action-dialog.js').Action, object?: string) => unknown} button
 * @property {(id: string | null) => unknown} peer Returns a link to a peer. Kafka does not record all peers.
 * @property {() => void} draw
 */

const POLL_MS = 3000;

/** How long the result of an action is shown. */
const RESULT_MS = 10_000;

/** The node asks the keepers only about the topics of one page. */
const PAGE_SIZE = 25;

class DurableView extends HTMLElement {
  #chosen = '';
  /** @type {Listing | null} */
  #listing = null;
  #match = '';
  #page = 1;
  /** The ID of the heading that the address names, until that has been shown. */
  #section = '';
  /** @type {{ element: Element, heading?: HTMLElement } | null} The heading takes over the focus if the element goes. */
  #focused = null;
  #result = '';
  #resultTimer = 0;
  #dialog = new ActionDialog();
  #poller = new Poller(
    POLL_MS,
    () => loadTopics({ match: this.#match, page: this.#page, limit: PAGE_SIZE }, this.#chosen),
    () => this.#onLoaded(),
  );
  #groupPoller = new Poller(POLL_MS, loadGroups, () => this.#draw());
  #ownerPoller = new Poller(POLL_MS, loadOwners, () => this.#draw());
  /** @type {Controls} */
  #controls = { button: this.#button.bind(this), peer: this.#peer.bind(this), draw: this.#draw.bind(this) };
  #events = new TopicEvents('', this.#controls);

  constructor() {
    super();
    this.#dialog.addEventListener('done', (event) => {
      this.#result = /** @type {CustomEvent<string>} */ (event).detail;
      clearTimeout(this.#resultTimer);
      this.#resultTimer = window.setTimeout(() => {
        this.#result = '';
        this.#draw();
      }, RESULT_MS);
      this.#events.reload();
      this.#poll();
    });
  }

  /** Shows what the address names. */
  #onAddress = () => {
    const { durable = '', match = '', page, section = '' } = route();
    this.#section = section;
    this.#dialog.close();
    this.#chosen = durable;
    this.#events = new TopicEvents(durable, this.#controls);
    this.#match = match;
    this.#page = Math.max(1, Number.parseInt(page, 10) || 1);
    this.#poll();
  };

  connectedCallback() {
    addEventListener('hashchange', this.#onAddress);
    this.#groupPoller.start();
    this.#ownerPoller.start();
    this.#onAddress();
  }

  disconnectedCallback() {
    removeEventListener('hashchange', this.#onAddress);
    this.#poller.stop();
    this.#groupPoller.stop();
    this.#ownerPoller.stop();
  }

  #poll() {
    this.#draw();
    this.#poller.start();
  }

  /**
   * @param {string} match
   * @param {number} page
   */
  #show(match, page) {
    this.#match = match;
    this.#page = page;
    remember({ match: match || null, page: page > 1 ? String(page) : null });
    this.#poll();
  }

  #onLoaded() {
    const { value, warning } = this.#poller;
    this.#listing = value ?? this.#listing;
    const status = this.#status();
    if (value && !warning && status) {
      this.#events.update(status);
    }
    this.#draw();
  }

  #status() {
    return this.#listing?.topics.find(({ name }) => name === this.#chosen)?.status;
  }

  #draw() {
    const status = this.#status();
    this.#noteFocus();
    const { error, warning } = this.#poller;
    const outdated = error ? `This view is outdated: ${error}.` : warning;
    render(
      html`<p class="outdated" role="status">${outdated}</p>
        ${this.#chosen ? this.#chosenTopic(status) : ''}
        <section aria-labelledby="durable">
          <div class="buttons">
            <h2 id="durable" tabindex="-1">Durable topics</h2>
            ${this.#button('Create…', createTopic, 'a topic')}
          </div>
          ${this.#listing ? this.#list(this.#listing) : html`<p>Waiting for the node…</p>`}
          <form class="buttons" @submit=${openTopic}>
            <label for="other-topic">Another topic</label>
            <input id="other-topic" name="topic" required />
            <button>Open</button>
          </form>
        </section>
        ${ownerSection(this.#ownerPoller, this.#controls)} ${groupSection(this.#groupPoller, this.#controls)}
        <p class="result" role="status">${this.#result}</p>
        ${this.#dialog}`,
      this,
    );
    if (this.#focused?.element.isConnected === false && document.activeElement === document.body) {
      const { heading } = this.#focused;
      (heading?.isConnected ? heading : this.querySelector('h2'))?.focus({ preventScroll: true });
    }
    this.#showSection();
  }

  #noteFocus() {
    const element = document.activeElement;
    if (element && this.contains(element) && !element.closest('dialog')) {
      const headings = /** @type {HTMLElement[]} */ ([...this.querySelectorAll(':is(h2, h3)[tabindex]')]);
      const heading = headings.findLast((it) => it.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_FOLLOWING);
      this.#focused = { element, heading };
    }
  }

  /** Goes to the part that a link has named, once the parts above it have their size. */
  #showSection() {
    const heading = this.#section && this.#listing && !this.#events.isLoading() && document.getElementById(this.#section);
    if (heading) {
      this.#section = '';
      // The page focuses its first heading in the task after a change of the address.
      setTimeout(() => {
        heading.focus({ preventScroll: true });
        heading.scrollIntoView();
      });
    }
  }

  /** @param {Listing} listing */
  #list({ topics, total, page, complete = true }) {
    const pages = Math.max(1, Math.ceil(total / PAGE_SIZE));
    /** @param {SubmitEvent} submitted */
    const search = (submitted) => {
      submitted.preventDefault();
      this.#show(fieldsOf(submitted).match?.trim() ?? '', 1);
    };
    /** @type {(label: string, target: number) => unknown} */
    const pageButton = (label, target) => {
      const exists = target >= 1 && target <= pages;
      const turn = () => exists && this.#show(this.#match, target);
      return html`<button type="button" aria-label=${`${label} topics`} aria-disabled=${!exists} @click=${turn}>${label}</button>`;
    };
    const form = html`<form class="buttons" aria-label="Search topics" @submit=${search}>
      <label for="match">Name contains</label>
      <input id="match" name="match" autocomplete="off" .value=${this.#match} />
      <button>Search</button>
      ${pageButton('Previous', page - 1)} ${pageButton('Next', page + 1)}
      <small role="status">Page ${page} of ${pages}, ${plural(total, 'topic')}</small>
    </form>`;
    return html`${complete ? '' : html`<p class="serious">Topics may be missing, because ${INCOMPLETE}.</p>`}
    ${pages > 1 || this.#match ? form : ''} ${topics.length || (complete && !this.#match) ? topicTable(topics, this.#chosen, this.#match) : ''}`;
  }

  /** @param {Status | null | undefined} status */
  #chosenTopic(status) {
    const error = this.#listing?.topics.find(({ name }) => name === this.#chosen)?.error;
    return html`<section aria-labelledby="durable-topic">
      <div class="buttons">
        <h2 id="durable-topic" tabindex="-1"><bdi>${this.#chosen}</bdi></h2>
        ${status ? this.#button('Publish…', () => actions.publish(this.#chosen)) : ''}
        ${status && status.order !== 'publisher' ? this.#topicButtons(status) : ''}
      </div>
      ${status ? this.#details(status) : html`<p class="serious"><bdi>${error}</bdi></p>`}
    </section>`;
  }

  /** @param {Status} status */
  #topicButtons(status) {
    return html`${this.#button('Change…', () => changeTopic(status), 'the topic')}
    ${this.#button('Delete…', () => deleteTopic(status, highest(status.keepers, 'events')), 'the topic')}`;
  }

  /** @param {Status} status */
  #order({ order, leader, lastOffset, settings }) {
    if (order !== 'topic') {
      return 'Events are in order only within each run of a publisher.';
    }
    const windowMs = settings?.deduplicationWindowMs;
    return html`All events have one order${lastOffset ? `, and the last offset is ${lastOffset}` : ''}.
    ${leader ? html`The leader is ${this.#peer(leader)}.` : html`<span class="serious">Publishers wait for a leader.</span>`}
    ${windowMs ? `Event IDs are remembered for ${duration(windowMs)}.` : ''}`;
  }

  /** @param {Status} status */
  #kafkaDetails(status) {
    const { kafkaTopic, copies, maxAgeMs, maxBytes, keepers } = status;
    return html`
      <p>
        The events are on the Kafka topic <bdi>${kafkaTopic}</bdi>, and in order within each partition. An event is acknowledged
        by ${plural(copies, 'broker')}, and kept
        ${maxAgeMs > UNLIMITED_AGE_MS ? 'without a limit of age' : `for ${duration(maxAgeMs)}`}${maxBytes ? `, within ${bytes(maxBytes)}` : ''}.
      </p>
      ${this.#events.renderBlocked(status)} ${subscriptionTable(status, this.#controls)}
      ${consumerTable(status, this.#controls)}
      <h3 id="keepers" tabindex="-1">Kafka</h3>
      ${table(
        'Kafka',
        ['Cluster', 'State'],
        ['Partitions', 'Events, at most', 'Oldest event', 'Under-replicated'],
        keepers.map(
          ({ id, problem, streams, events, oldestMs, underReplicated }) =>
            html`<tr>
              <th scope="row"><bdi>${id}</bdi></th>
              <td class=${problem ? 'serious' : ''}>${problem ?? 'in service'}</td>
              ${cell(count(streams))} ${cell(count(events))} ${cell(age(oldestMs))} ${cell(count(underReplicated), underReplicated > 0)}
            </tr>`,
        ),
      )}
      ${this.#events.renderDeadLetters(status)} ${this.#events.renderStored(status.order === 'topic')}
    `;
  }

  /** @param {Status} status */
  #details(status) {
    if (status.kafkaTopic) {
      return this.#kafkaDetails(status);
    }
    const { name, copies, dataCentres, maxBytes, keepers } = status;
    const unavailable = unavailableIn(keepers);
    return html`
      <p>
        An event is acknowledged by ${plural(copies, 'keeper')} in ${plural(dataCentres, 'data centre')}, and kept
        ${retentionOf(status)}${maxBytes ? `, within ${bytes(maxBytes)}` : ''}.
        ${this.#order(status)}
      </p>
      ${
        unavailable
          ? html`<p class="buttons serious">
              No copy of ${plural(unavailable, 'event')} is known. Later events of the same streams wait until a copy is
              restored. ${this.#button('Give up…', () => actions.giveUp(name, unavailable))}
            </p>`
          : ''
      }
      ${this.#events.renderKeys()} ${this.#events.renderBlocked(status)} ${subscriptionTable(status, this.#controls)}
      ${consumerTable(status, this.#controls)}
      ${siteTable(status)}
      <h3 id="keepers" tabindex="-1">Keepers</h3>
      ${table(
        'Keepers',
        ['Keeper', 'Data centre', 'State'],
        ['Events', 'Size', 'Oldest event', 'Behind', 'Unavailable', 'Under-replicated'],
        keepers.map((keeper) => this.#keeperRow(keeper)),
      )}
      ${this.#events.renderDeadLetters(status)} ${this.#events.renderStored(status.order === 'topic')}
    `;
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

  /**
   * @param {string} label
   * @param {() => import('./action-dialog.js').Action} action
   * @param {string} object Completes the label for a screen reader.
   */
  #button(label, action, object = '') {
    const open = () => {
      this.#noteFocus();
      this.#dialog.open(action());
    };
    return html`<button aria-label=${`${label} ${object}`.trim()} @click=${open}>${label}</button>`;
  }

  /** @param {string | null} id */
  #peer(id) {
    return id ? html`<a href=${link('peer', id)}><bdi>${nameOf(id)}</bdi></a>` : 'an unknown peer';
  }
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
 * @param {string} match Stays in the address when a topic is chosen.
 */
function topicTable(topics, chosen, match) {
  if (!topics.length) {
    return html`<p>
      This node knows no durable topic yet. Open one by its name, or create one, which needs a keeper such as
      <code>kaiku node --keeper</code>.
    </p>`;
  }
  /** @param {Topic} topic */
  const rank = ({ status }) => (allSubscriptions(status).some((it) => it.stalled) ? 0 : 1);
  const rows = topics.toSorted((a, b) => rank(a) - rank(b)).map(
    ({ name, status, error }) =>
      html`<tr class=${name === chosen ? 'chosen' : ''}>
        <th scope="row">
          <a href=${link('durable', name) + (match && `&match=${encodeURIComponent(match)}`)} aria-current=${name === chosen}><bdi>${name}</bdi></a>
        </th>
        ${status ? summary(status) : html`<td colspan="7" class="serious"><bdi>${error}</bdi></td>`}
      </tr>`,
  );
  const numbers = ['Events', 'Size', 'Subscriptions', 'Largest lag', 'Dead letters'];
  return table('Durable topics', ['Topic', 'State', 'Order'], numbers, rows);
}

/** @param {Status} status */
function siteTable({ site, otherSites }) {
  if (!site) {
    return '';
  }
  // During an outage, this site does not hear of the events that it lacks.
  const rows = otherSites.map(
    ({ name, lag, oldestMs, awaited, problem }) =>
      html`<tr>
        <th scope="row"><bdi>${name}</bdi></th>
        <td class=${problem ? 'serious' : ''}><bdi>${withNames(problem ?? 'in contact')}</bdi></td>
        ${cell(count(lag))} ${cell(age(oldestMs))} ${cell(count(problem && !awaited ? null : awaited))}
      </tr>`,
  );
  return html`<h3 id="sites" tabindex="-1">Sites</h3>
    <p>The topic is replicated. This page shows its offsets, subscriptions and keepers in the site <bdi>${site}</bdi>.</p>
    ${table('Other sites', ['Other site', 'State'], [`Lacks from ${site}`, 'Oldest of those', `${site} lacks`], rows)}`;
}

/** @param {Status} status */
function summary(status) {
  const { keepers, deadLetters, deadLetterProblems, otherSites } = status;
  const subscriptions = allSubscriptions(status);
  const active = keepers.filter(({ retired }) => !retired);
  const working = active.filter(({ problem }) => !problem).length;
  const commonProblem = active.every(({ problem }) => problem === active[0].problem) ? active[0]?.problem : null;
  const unavailable = unavailableIn(keepers);
  const warnings = Math.max(0, ...active.map((keeper) => keeper.warnings.length)) + deadLetterProblems.length;
  const troubled = otherSites.filter(({ problem }) => problem).length;
  const stalled = subscriptions.filter((it) => it.stalled).length;
  const notes = [
    lacksLeader(status) && 'no leader',
    stalled && plural(stalled, 'stalled subscription'),
    commonProblem ?? (status.kafkaTopic ? 'on Kafka' : `${working} of ${plural(active.length, 'keeper')} in service`),
    unavailable && `${plural(unavailable, 'event')} unavailable`,
    troubled && `${plural(troubled, 'site')} with a problem`,
    warnings && plural(warnings, 'warning'),
  ];
  return html`<td class=${lacksLeader(status) || stalled || unavailable || troubled || warnings || working < active.length ? 'serious' : ''}>
      ${notes.filter(Boolean).join(', ')}
    </td>
    <td>${status.order}${status.site ? ', in each site' : ''}</td>
    ${cell(`${status.kafkaTopic ? '≤ ' : ''}${count(highest(keepers, 'events'))}`)} ${cell(status.kafkaTopic ? '' : bytes(highest(keepers, 'bytes')))}
    ${cell(count(subscriptions.length))} ${cell(count(highest(subscriptions, 'lag')))}
    ${cell(count(deadLetters), (status.openDeadLetters ?? deadLetters) > 0)}`;
}

/** @param {Status} status */
function retentionOf({ settings, maxAgeMs, autoMaxAge }) {
  if (settings?.table) {
    return `in this table until its key is written again${settings.keyExpiryMs ? `, or expires after ${duration(settings.keyExpiryMs)}` : ''}`;
  }
  return `for ${duration(maxAgeMs)}${autoMaxAge ? ' and then while it is needed' : ''}`;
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

customElements.define('durable-view', DurableView);
