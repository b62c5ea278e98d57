/** `<telemetry-view>`: the histograms of the telemetry tasks that the node aggregates. */
import { html, render } from './lit-html/lit-html.js';
import { read } from './admin-request.js';
import { count, duration, plural } from './words.js';

/**
 * @typedef {object} Result
 * @property {number} startMs
 * @property {number} reports
 * @property {number} rejected
 * @property {number[]} counts
 * @property {string | null} withheld
 */

/**
 * @typedef {object} Task
 * @property {string} id
 * @property {string} metric
 * @property {string} role
 * @property {string} leader
 * @property {string[]} buckets
 * @property {number} periodMs
 * @property {number} epsilon
 * @property {number} errorBound
 * @property {number} pendingReports
 * @property {string | null} problem
 * @property {Result[]} results
 */

const POLL_MS = 3000;

/** Periods start at multiples of their length in UTC. */
const utc = new Intl.DateTimeFormat('en-GB', {
  dateStyle: 'medium',
  timeStyle: 'long',
  timeZone: 'UTC',
});

class TelemetryView extends HTMLElement {
  /** @type {Task[] | null} */
  #tasks = null;
  /** @type {Map<string, number>} The start of the chosen period by task; by default the newest. */
  #chosen = new Map();
  #problem = '';
  #timer = 0;

  connectedCallback() {
    this.#draw();
    this.#poll();
  }

  disconnectedCallback() {
    clearTimeout(this.#timer);
  }

  async #poll() {
    const tasks = await loadTasks().catch(() => null);
    this.#tasks = tasks ?? this.#tasks;
    this.#problem = tasks ? '' : 'The node does not respond, so this view may be outdated.';
    if (this.isConnected) {
      this.#draw();
      this.#timer = window.setTimeout(() => this.#poll(), POLL_MS);
    }
  }

  #draw() {
    render(
      html`<section aria-labelledby="telemetry">
          <h2 id="telemetry" tabindex="-1">Private telemetry</h2>
          <p class="serious" role="status">${this.#problem}</p>
          ${this.#tasks?.length === 0 ? noTasks() : ''}
        </section>
        ${this.#tasks?.map((task) => this.#task(task))}`,
      this,
    );
  }

  /** @param {Task} task */
  #task(task) {
    const { id, metric, role, leader, periodMs, epsilon, pendingReports, problem } = task;
    return html`<section aria-labelledby="task-${id}">
      <h3 id="task-${id}">${metric} <small class="code">${id.slice(0, 8)}</small></h3>
      <p>
        One report for each peer every ${duration(periodMs)}, with ε = ${epsilon}.
        ${
          role === 'leader'
            ? `Pending: ${plural(pendingReports, 'report')}.`
            : html`This node is the helper; the leader <code>${leader}</code> has the results.`
        }
      </p>
      ${problem ? html`<p class="serious">Delayed: <bdi>${problem}</bdi></p>` : ''}
      ${role === 'leader' ? this.#results(task) : ''}
    </section>`;
  }

  /** @param {Task} task */
  #results(task) {
    const { id, results } = task;
    if (!results.length) {
      return html`<p>No period has a result yet.</p>`;
    }
    const chosen = results.find(({ startMs }) => startMs === this.#chosen.get(id));
    const { reports, rejected, counts, withheld } = chosen ?? results[0];
    /** @param {Event} event */
    const choose = (event) => {
      this.#chosen.set(id, Number(/** @type {HTMLSelectElement} */ (event.target).value));
      this.#draw();
    };
    return html`<p class="period">
        <label for="period-${id}">Period</label>
        <select id="period-${id}" @change=${choose}>
          <option value="0" .selected=${!chosen}>Newest: ${utc.format(results[0].startMs)}</option>
          ${results.map(
            (result) =>
              html`<option value=${result.startMs} .selected=${result === chosen}>
                ${utc.format(result.startMs)}${result.withheld ? ' (withheld)' : ''}
              </option>`,
          )}
        </select>
        ${plural(reports, 'report')}, ${count(rejected)} rejected.
      </p>
      ${withheld ? html`<p>Withheld: <bdi>${withheld}</bdi>.</p>` : histogram(task, counts)}`;
  }
}

/** @returns {Promise<Task[]>} */
async function loadTasks() {
  return (await (await read('api/telemetry')).json()).tasks;
}

const noTasks = () =>
  html`<p>
    This node aggregates no task. The results are on a task's leader, which runs with
    <code>kaiku node --aggregate TASK</code>.
  </p>`;

/**
 * @param {Task} task
 * @param {number[]} counts
 */
function histogram({ buckets, errorBound }, counts) {
  const full = Math.max(...counts, 1) + errorBound;
  /** @param {number} value */
  const x = (value) => `${(100 * Math.max(value, 0)) / full}%`;
  return html`<table>
    <caption>
      Each count includes noise. With 99 % confidence, the true count is within ±${errorBound} of
      it, as the lines show.
    </caption>
    <thead>
      <tr>
        <th scope="col">Bucket</th>
        <th scope="col" class="number">Count</th>
        <th scope="col"><span class="unseen">Chart</span></th>
      </tr>
    </thead>
    <tbody>
      ${counts.map(
        (value, bucket) =>
          html`<tr>
            <th scope="row"><bdi>${buckets[bucket]}</bdi></th>
            <td class="number">${count(value)} <small>±${errorBound}</small></td>
            <td class="bar">
              <svg aria-hidden="true">
                <rect height="100%" width=${x(value)}></rect>
                <line y1="50%" y2="50%" x1=${x(value - errorBound)} x2=${x(value + errorBound)}></line>
              </svg>
            </td>
          </tr>`,
      )}
    </tbody>
  </table>`;
}

customElements.define('telemetry-view', TelemetryView);
