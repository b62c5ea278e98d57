/** Searches the stored events or the dead letters of a topic by time and key, a page at a time. */
import { html } from './lit-html/lit-html.js';
import { remember, route } from './address.js';
import { fieldsOf, inWordsOfPage, messageOf, sendAsAdmin } from './admin-request.js';
import { nowMs } from './clock.js';
import { pathOf } from './durable-actions.js';
import { plural, time } from './words.js';

const PAGE_SIZE = 20;

const FILTERS = ['from', 'until', 'key', 'subscription', 'event'];

/** @template T */
export class LogBrowser {
  /** @type {Record<string, string>} The filter of the shown page. */
  query = {};
  isLoading = false;
  /** @type {{ items: T[], next: string | null, scanned: number, error: string | null } | null} */
  page = null;
  /** @type {string[]} The cursors of the pages after the first, up to the shown one. */
  #cursors = [];
  #problem = '';
  #lastLoad = 0;
  #loadedMs = 0;
  #topic;
  #log;
  #noun;
  #draw;

  /**
   * @param {string} topic
   * @param {'events' | 'dead-letters'} log Also begins the names of its filters in the address.
   * @param {string} noun What an item is called.
   * @param {() => void} draw
   */
  constructor(topic, log, noun, draw) {
    const given = route();
    this.query = Object.fromEntries(FILTERS.map((name) => [name, given[`${log}.${name}`]]).filter(([, value]) => value));
    this.#topic = topic;
    this.#log = log;
    this.#noun = noun;
    this.#draw = draw;
  }

  /** Loads a page; without arguments, the shown one again. */
  async load(query = this.query, cursors = query === this.query ? this.#cursors : []) {
    const load = ++this.#lastLoad;
    const cursor = cursors.at(-1);
    const parameters = new URLSearchParams({ ...query, ...(cursor && { cursor }), limit: String(PAGE_SIZE) });
    if (query !== this.query) {
      remember(Object.fromEntries(FILTERS.map((name) => [`${this.#log}.${name}`, query[name] ?? null])));
    }
    this.isLoading = true;
    this.#draw();
    let page = null;
    let problem;
    try {
      page = await (await sendAsAdmin(`${pathOf(this.#topic, this.#log, 'page')}?${parameters}`)).json();
      problem = page.error ? `The page may be incomplete: ${inWordsOfPage(page.error)}.` : '';
    } catch (failure) {
      problem = messageOf(failure);
    }
    if (load === this.#lastLoad) {
      Object.assign(this, { query, page, isLoading: false });
      this.#cursors = cursors;
      this.#problem = problem;
      this.#loadedMs = nowMs();
      this.#draw();
    }
  }

  /** Returns whether the shown page is the only one, and is not filtered. */
  hasWholeLog() {
    return this.page?.next === null && !this.#cursors.length && !Object.keys(this.query).length;
  }

  /**
   * @param {(items: T[]) => unknown} tableOf
   * @param {unknown} moreFields
   */
  render(tableOf, moreFields = '') {
    /** @param {SubmitEvent} submitted */
    const search = (submitted) => {
      submitted.preventDefault();
      this.load(fieldsOf(submitted));
    };
    const items = this.page?.items ?? [];
    const next = this.page?.next;
    return html`<form class="filter" aria-label=${`Search ${this.#noun}s`} @submit=${search}>
        ${this.field('From', 'from', '15m, offset:42 or a time')} ${this.field('Until', 'until', 'now')}
        ${this.field('Key', 'key', 'any')} ${moreFields}
        <button>Search</button>
      </form>
      <p class="serious" role="status"><bdi>${this.#problem}</bdi></p>
      <div class="log">${items.length ? tableOf(items) : ''}</div>
      <div class="buttons">
        ${this.#pageButton('Previous', this.#cursors.length ? this.#cursors.slice(0, -1) : null)}
        ${this.#pageButton('Next', next ? [...this.#cursors, next] : null)}
        <small role="status">${this.isLoading ? 'Searching…' : this.#summary()}</small>
        ${this.page ? html`<small>Searched at ${time(this.#loadedMs)}.</small>` : ''}
      </div>`;
  }

  /** @type {(label: string, name: string, placeholder: string) => unknown} */
  field = (label, name, placeholder) =>
    html`<label>
      ${label} <input name=${name} placeholder=${placeholder} autocomplete="off" .value=${this.query[name] ?? ''} />
    </label>`;

  /**
   * @param {string} label
   * @param {string[] | null} cursors Null if there is no such page.
   */
  #pageButton(label, cursors) {
    const turn = () => cursors && this.load(this.query, cursors);
    return this.#cursors.length || this.page?.next
      ? html`<button aria-label=${`${label} ${this.#noun}s`} aria-disabled=${!cursors} @click=${turn}>${label}</button>`
      : '';
  }

  #summary() {
    if (!this.page) {
      return '';
    }
    const { items, next, scanned } = this.page;
    const found = `Page ${this.#cursors.length + 1}: ${plural(items.length, this.#noun)}`;
    return next && items.length < PAGE_SIZE
      ? `${found} after scanning ${plural(scanned, this.#noun)}. The search goes on with the next page.`
      : `${found}${items.length > 1 ? ', oldest first' : ''}.`;
  }
}
