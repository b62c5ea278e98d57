/** Draws which service uses which topic or interface, and which service handles that. */
import { html, svg } from './lit-html/lit-html.js';
import { link } from './words.js';

/**
 * @typedef {import('./services.js').Service} Service
 * @typedef {import('./services.js').Row} Row
 * @typedef {{ column: number, title: string, detail: string, href?: string, y: number }} Box
 * @typedef {{ from: Box, to: Box, rate: number, isFailing: boolean }} Edge
 */

const MAX_BOXES = 12; // In each column.
const MAX_LETTERS = 28;
const WIDTH = 240;
const HEIGHT = 44;
const STEP_X = 420;
const STEP_Y = 56;
const TOP = 28;
const HEADINGS = ['Callers and publishers', 'Interfaces, subjects and topics', 'Servers and consumers'];

/**
 * A service can stand on both sides, so that the picture has no cycles and no line crosses a box.
 *
 * @param {Row[]} rows The most important come first.
 */
export function serviceMap(rows) {
  const { columns, edges, isComplete } = connect(rows);
  const tallest = Math.max(...columns.map(({ length }) => length));
  /** @param {Box} box */
  const pull = (box) => {
    const ends = edges.filter(({ from, to }) => from === box || to === box).map(({ from, to }) => (from === box ? to : from).y);
    return box.column === 1 ? 0 : ends.reduce((sum, y) => sum + y, 0) / ends.length;
  };
  // Each service goes near the middle of its destinations, so that few lines cross.
  for (const boxes of [columns[1], columns[0], columns[2]]) {
    boxes.sort((a, b) => pull(a) - pull(b) || a.title.localeCompare(b.title) || a.detail.localeCompare(b.detail));
    boxes.forEach((box, index) => (box.y = TOP + (index + (tallest - boxes.length) / 2) * STEP_Y));
  }
  return html`<div class="scrolls" tabindex="0" role="group" aria-label="Map of the services">
      <svg class="service-map" viewBox="-2 0 ${2 * STEP_X + WIDTH + 4} ${TOP + tallest * STEP_Y}">
        ${HEADINGS.map((heading, column) => svg`<text class="detail" x=${column * STEP_X} y="16">${heading}</text>`)}
        ${edges.map(drawEdge)} ${columns.flat().map(drawBox)}
      </svg>
    </div>
    ${isComplete ? '' : html`<p>The map has only the failing and the busiest connections. Select a service to see its own.</p>`}`;
}

/** @param {Row[]} rows */
function connect(rows) {
  /** @type {Box[][]} */
  const columns = [[], [], []];
  /** @type {Edge[]} */
  const edges = [];
  let isComplete = true;
  /** @param {Box} box */
  const find = ({ column, title, detail }) => columns[column].find((it) => it.title === title && it.detail === detail);
  /** @type {(ends: Box[], rate: number, isFailing: boolean) => void} */
  const join = (ends, rate, isFailing) => {
    const missing = ends.filter((box) => !find(box));
    if (missing.some(({ column }) => columns[column].length === MAX_BOXES)) {
      isComplete = false;
      return;
    }
    missing.forEach((box) => columns[box.column].push(box));
    const [from, to] = ends.map((box) => find(box) ?? box);
    const edge = edges.find((it) => it.from === from && it.to === to);
    if (edge) {
      edge.rate += rate;
      edge.isFailing ||= isFailing;
    } else {
      edges.push({ from, to, rate, isFailing });
    }
  };
  for (const { owner, called, kind, destination, perSecond, errorsPerSecond } of rows) {
    const middle = { column: 1, title: destination, detail: kind.target, y: 0 };
    join(kind.sends ? [boxOf(owner, 0), middle] : [middle, boxOf(owner, 2)], perSecond, errorsPerSecond > 0);
    // A server with an observer reports these calls itself.
    called.forEach((server) => join([middle, boxOf(server, 2)], server.observed ? 0 : perSecond / called.length, !server.observed && errorsPerSecond > 0));
  }
  return { columns, edges, isComplete };
}

/** @type {(service: Service, column: number) => Box} */
const boxOf = ({ name, dataCentre, peers }, column) => ({
  column,
  title: name,
  detail: [dataCentre, peers.length > 1 ? `${peers.length} replicas` : ''].filter(Boolean).join(', '),
  href: link('services', name),
  y: 0,
});

/** @param {Edge} edge */
function drawEdge({ from, to, rate, isFailing }) {
  const [left, right] = [from.column * STEP_X + WIDTH, to.column * STEP_X];
  const [start, end, bend] = [from.y + HEIGHT / 2, to.y + HEIGHT / 2, (left + right) / 2];
  return svg`<path class=${isFailing ? 'failing' : ''} stroke-width=${Math.min(8, 1 + Math.log10(1 + rate))}
    d="M${left} ${start}C${bend} ${start} ${bend} ${end} ${right} ${end}"></path>`;
}

/** @param {Box} box */
function drawBox({ column, title, detail, href, y }) {
  const shape = svg`<g transform="translate(${column * STEP_X} ${y})">
    <title>${title}</title>
    <rect width=${WIDTH} height=${HEIGHT} rx=${href ? 4 : HEIGHT / 2}></rect>
    <text x="18" y="19">${shorten(title)}</text>
    <text class="detail" x="18" y="35">${shorten(detail)}</text>
  </g>`;
  return href ? svg`<a href=${href}>${shape}</a>` : shape;
}

/**
 * Cuts out the middle, because DNS names differ at their start, and SPIFFE IDs at their end.
 *
 * @param {string} text
 */
const shorten = (text) => (text.length > MAX_LETTERS ? `${text.slice(0, MAX_LETTERS / 2 - 1)}…${text.slice(-MAX_LETTERS / 2)}` : text);
