/** The tables of the views of durable topics and of services. */
import { html } from './lit-html/lit-html.js';
import { ageMs } from './clock.js';
import { duration } from './words.js';

/** @param {number | null} timeMs */
export const age = (timeMs) => (timeMs === null ? 'none' : `${duration(ageMs(timeMs))} old`);

/** @param {unknown} content */
export const cell = (content, isSerious = false) => html`<td class=${isSerious ? 'number serious' : 'number'}>${content}</td>`;

/**
 * @param {string} label
 * @param {string[]} texts The headings of the columns that are aligned left.
 * @param {string[]} numbers The headings of the remaining columns.
 * @param {unknown} rows
 */
export const table = (label, texts, numbers, rows) =>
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
