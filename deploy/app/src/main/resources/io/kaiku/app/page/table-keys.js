/** Lists the keys of a table with their values, a page at a time, or its timers in the order of their times. */
import { html } from './lit-html/lit-html.js';
import { fieldsOf, messageOf, segmentOf, sendAsAdmin } from './admin-request.js';
import { cell, table } from './table.js';
import { bytes, duration, plural } from './words.js';

/** @typedef {{ key: string, version: string, writtenMs: number, from: string, bytes: number, data: string, encoding?: string, dueMs?: number, periodMs?: number | null }} Row */

const PAGE_SIZE = 20;
const PREVIEW_CHARS = 60;

export class TableKeys {
  /** @type {{ items: Row[], next?: string | null } | null} */
  #page = null;
  #prefix = '';
  /** @type {string[]} The keys after which the pages begin, from the second up to the shown one. */
  #cursors = [];
  #problem = '';
  #lastLoad = 0;
  #isLoading = false;
  #showsTimers = false;
  #table;
  #controls;

  /**
   * @param {string} name
   * @param {import('./durable.js').Controls} controls
   */
  constructor(name, controls) {
    this.#table = name;
    this.#controls = controls;
  }

  /** Loads a page; without arguments, the shown one again. */
  async load(prefix = this.#prefix, cursors = this.#cursors, showsTimers = this.#showsTimers) {
    const load = ++this.#lastLoad;
    const parameters = new URLSearchParams({ prefix, after: cursors.at(-1) ?? '', limit: String(PAGE_SIZE) });
    const path = showsTimers ? `timers?limit=${PAGE_SIZE}` : `keys?${parameters}`;
    this.#isLoading = true;
    this.#controls.draw();
    let page = null;
    let problem = '';
    try {
      page = await (await sendAsAdmin(`api/tables/${segmentOf(this.#table)}/${path}`)).json();
    } catch (failure) {
      problem = messageOf(failure);
    }
    if (load === this.#lastLoad) {
      [this.#page, this.#prefix, this.#cursors, this.#problem, this.#isLoading] = [page, prefix, cursors, problem, false];
      this.#showsTimers = showsTimers;
      this.#controls.draw();
    }
  }

  render() {
    /** @param {SubmitEvent} submitted */
    const search = (submitted) => {
      submitted.preventDefault();
      this.load(fieldsOf(submitted).prefix ?? '', [], false);
    };
    const { items = [], next = null } = this.#page ?? {};
    const found = this.#showsTimers ? `The next ${plural(items.length, 'timer')}.` : `Page ${this.#cursors.length + 1}: ${plural(items.length, 'key')}.`;
    const summary = this.#page ? found : '';
    const headings = ['Key', 'Value', this.#showsTimers ? 'Due' : 'Written'];
    return html`<h3 id="keys" tabindex="-1">Keys</h3>
      <form class="filter" aria-label="Search keys" @submit=${search}>
        <label>Begins with <input name="prefix" autocomplete="off" .value=${this.#prefix} /></label>
        <button>Search</button>
        <button type="button" aria-label="Show the timers that are due first" @click=${() => this.load('', [], true)}>Show the timers</button>
      </form>
      <p class="serious" role="status"><bdi>${this.#problem}</bdi></p>
      <div class="log">${items.length ? table('Keys', headings, ['Size'], items.map((row) => this.#row(row))) : ''}</div>
      <div class="buttons">
        ${this.#pageButton('Previous', this.#cursors.length ? this.#cursors.slice(0, -1) : null)}
        ${this.#pageButton('Next', next === null ? null : [...this.#cursors, next])}
        <small role="status">${this.#isLoading ? 'Searching…' : summary}</small>
      </div>`;
  }

  /**
   * @param {string} label
   * @param {string[] | null} cursors Null if there is no such page.
   */
  #pageButton(label, cursors) {
    const turn = () => cursors && this.load(this.#prefix, cursors);
    return html`<button aria-label=${`${label} keys`} aria-disabled=${!cursors} @click=${turn}>${label}</button>`;
  }

  /** @param {Row} row */
  #row({ key, data, encoding, version, writtenMs, dueMs, periodMs, from, bytes: size }) {
    const preview = data.length > PREVIEW_CHARS ? `${data.slice(0, PREVIEW_CHARS)}…` : data;
    return html`<tr>
      <th scope="row"><bdi>${key}</bdi></th>
      <td class="wide">
        <details>
          <summary><bdi class="code">${encoding ? '(binary, in Base64)' : preview.trim() || '(blank)'}</bdi></summary>
          <pre class="code" tabindex="0">${data}</pre>
          <dl>
            <dt>Writer</dt>
            <dd>${this.#controls.peer(from)}</dd>
            <dt>Version</dt>
            <dd><code>${version}</code></dd>
          </dl>
        </details>
      </td>
      <td><time>${new Date(dueMs ?? writtenMs).toISOString()}</time>${periodMs ? `, every ${duration(periodMs)}` : ''}</td>
      ${cell(bytes(size))}
    </tr>`;
  }
}
