/** The page of a node: follows what the node tells of the overlay, and shows it. */
import { html, render } from './lit-html/lit-html.js';
import { remember, route } from './address.js';
import { read } from './admin-request.js';
import { setClock } from './clock.js';
import { knownName, labelOf, rememberName } from './names.js';
import { Overlay } from './overlay.js';
import { servicesView } from './services.js';
import { splitBanner } from './sites.js';
import { eventPage, overview, peerPage, tables } from './views.js';
import { count, link, millis, percent, plural, time } from './words.js';
import './dht.js';
import './durable.js';
import './reach.js';
import './problems.js';
import './telemetry.js';
import './graph.js';
import './line.js';

const CONNECTING = 'Connecting to the node…';
const DATA = 'data: ';
const LOST = 'Connection to the node lost. Reconnecting…';
const RETRY_MS = 500;
const SILENCE_MS = 4000; // The node writes at least every two seconds.
const SETTLED_MS = 4000; // After so long, members have told whom an event has reached.
const SERIOUS = new Set(['lost', 'disconnected', 'missed']); // Notes that are read out.

const overlay = new Overlay();
let connection = CONNECTING;
let needsToken = false;
let refusal = ''; // Why the node sends no overlay. The other views work without one.
let asTable = route().view === 'table';
let heardMs = 0;
let refreshing = 0;
let stream = new AbortController();
let pause = null;

// A browser opens at most six connections to a node, so hidden tabs give theirs up to a newer tab.
const tabs = new BroadcastChannel('console');
tabs.addEventListener('message', () => document.hidden && pauseStream());
tabs.postMessage('opened');
addEventListener('pagehide', pauseStream);
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) {
    tabs.postMessage('shown');
    pause?.resolve();
    pause = null;
  }
});

takeToken();
follow();
addEventListener('error', ({ error }) => error && onScriptError(error));
addEventListener('unhandledrejection', ({ reason }) => onScriptError(reason));
addEventListener('hashchange', () => {
  if (takeToken() && needsToken) {
    connect();
  }
  asTable ||= route().view === 'table';
  rememberView();
  draw();
  // The view of durable topics follows the address itself, after this listener.
  setTimeout(() => document.querySelector(':is(.side, .services, durable-view, telemetry-view) h2')?.focus());
  const event = overlay.events.get(route().event);
  document.querySelector('overlay-graph')?.travel(event ? [event] : []);
});

/** A view whose script has failed keeps its old content. The banner needs no rendering, which may be what fails. */
function onScriptError(error) {
  if (!document.getElementById('script-error')) {
    const textContent = `The console has failed, so this page may be outdated. Reload it. ${error}`;
    document.body.prepend(Object.assign(document.createElement('p'), { id: 'script-error', className: 'outage', role: 'alert', textContent }));
  }
}

/** Learns the names of the peers that have failed before this page was opened. */
async function loadNames() {
  const { peers = [] } = await read('api/peers').then((response) => response.json()).catch(() => ({}));
  peers.filter(({ id, name }) => name && !knownName(id)).forEach((peer) => rememberName(peer.id, labelOf(peer)));
}

/** The demo hands its token over in the address, of which nobody else learns this part. */
function takeToken() {
  const { token } = route();
  if (token) {
    sessionStorage.token = sessionStorage.readToken = token;
    remember({ token: null });
  }
  return Boolean(token);
}

function rememberView() {
  const { durable, telemetry, services } = route();
  if ((durable ?? telemetry ?? services) === undefined) {
    remember({ view: asTable ? 'table' : null });
  }
}

function pauseStream() {
  pause ??= Promise.withResolvers();
  stream.abort();
}

/** The node skips documents that we are too slow for, and we draw once a frame at most. */
async function follow() {
  await pause?.promise;
  const silence = new AbortController();
  stream = silence;
  let timer = setTimeout(() => silence.abort(), SILENCE_MS);
  const onHeard = () => {
    heardMs = Date.now();
    clearTimeout(timer);
    timer = setTimeout(() => silence.abort(), SILENCE_MS);
  };
  try {
    const response = await read('api/stream', silence.signal); // EventSource cannot send a token.
    if (response.status === 401) {
      needsToken = true;
      connection = sessionStorage.readToken
        ? 'The node rejected this token.'
        : 'This node requires a token.';
      refresh();
      return;
    }
    if (response.ok) {
      loadNames();
      await readEvents(response.body, onHeard, show);
    } else if (response.status === 503) {
      refusal = (await response.json()).error;
      onHeard();
      connection = 'Live';
      refresh();
      setTimeout(follow, RETRY_MS);
      return;
    }
  } catch (failure) {
    console.warn(failure);
  }
  connection = pause ? CONNECTING : LOST;
  refresh();
  setTimeout(follow, RETRY_MS);
}

/** Passes on the data of each server-sent event. The node writes it on a single line. */
async function readEvents(body, onHeard, onData) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    let partial = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      onHeard();
      const lines = (partial + chunk.value).split('\n');
      partial = lines.pop();
      lines.filter((line) => line.startsWith(DATA)).forEach((it) => onData(it.slice(DATA.length)));
    }
  } finally {
    await reader.cancel();
  }
}

function show(data) {
  connection = 'Live';
  refusal = '';
  const before = overlay.document?.atMs;
  overlay.update(JSON.parse(data));
  setClock(overlay.document.atMs);
  refresh();
  travel(before ?? overlay.document.atMs);
}

function signIn(submitted) {
  submitted.preventDefault();
  sessionStorage.token = sessionStorage.readToken = submitted.target.elements.token.value.trim();
  connect();
}

function connect() {
  needsToken = false;
  connection = CONNECTING;
  refresh();
  follow();
}

function refresh() {
  refreshing ||= requestAnimationFrame(draw);
}

function draw() {
  refreshing = 0;
  render((overlay.document || refusal) && !needsToken ? page(route()) : opening(), document.body);
}

/** Shows the events that have settled since the document before. */
function travel(beforeMs) {
  const { topic, event } = route();
  const from = beforeMs - SETTLED_MS;
  const to = overlay.document.atMs - SETTLED_MS;
  const settled = [...overlay.events.values()].filter(({ atMs }) => atMs > from && atMs <= to);
  const asked = settled.filter((it) => !event && (!topic || topic === it.topic));
  document.querySelector('overlay-graph')?.travel(asked);
}

const opening = () =>
  html`<main class="opening">
    <p role="status">${connection}</p>
    ${needsToken ? signInForm() : ''}
  </main>`;

/** The pattern admits only what an HTTP header can carry. */
const signInForm = () =>
  html`<form @submit=${signIn}>
    <label for="token">Token</label>
    <input id="token" name="token" type="password" pattern="[ -~]+" required autocomplete="off" />
    <button>Sign in</button>
  </form>`;

function page({ topic, peer, event, durable, telemetry, services }) {
  const { self, atMs } = refusal ? {} : overlay.document;
  const live = connection === 'Live';
  const isDurable = durable !== undefined;
  const isTelemetry = !isDurable && telemetry !== undefined;
  const isOverlay = !isDurable && !isTelemetry;
  document.title = self ? `${overlay.nameOf(peer ?? self)} · Kaiku` : 'Kaiku';
  return html`
    <p class="outage" role="alert">${connection === LOST ? outage() : ''}</p>
    <header>
      <h1>
        <a href="#"><img src="icon.svg" alt="" />Kaiku</a>
      </h1>
      <nav>
        <a href="#" aria-current=${isOverlay && services === undefined}>Overlay</a>
        <a href="#services" aria-current=${isOverlay && services !== undefined}>Services</a>
        <a href="#durable" aria-current=${isDurable}>Durable topics</a>
        <a href="#telemetry" aria-current=${isTelemetry}>Private telemetry</a>
      </nav>
      <p>${self ? seenFrom(self) : ''}</p>
      <p class=${live ? 'live' : 'lost'}>
        <span role="status">${connection}</span> ${atMs ? html`<time>${time(atMs)}</time>` : ''}
      </p>
    </header>
    ${isOverlay ? html`<problem-list .overlay=${overlay}></problem-list>` : ''}
    <div class="split" role="status">${refusal ? '' : splitBanner(overlay)}</div>
    ${isDurable ? durableMain() : ''} ${isTelemetry ? telemetryMain() : ''}
    ${isOverlay ? overlayMain({ topic, peer, event, services }) : ''}
  `;
}

const outage = () => `The node has not responded since ${time(heardMs)}. Everything on this page is from before that time.`;

const seenFrom = (self) =>
  html`Seen from <a href=${link('peer', self)}><bdi>${overlay.nameOf(self)}</bdi></a>`;

const durableMain = () =>
  html`<main class="durable">
    <durable-view></durable-view>
  </main>`;

const telemetryMain = () => html`<main class="telemetry"><telemetry-view></telemetry-view></main>`;

function overlayMain({ topic, peer, event, services }) {
  if (refusal) {
    return html`<main class="opening"><p>The overlay is not available: ${refusal}</p></main>`;
  }
  if (services !== undefined) {
    return html`<main class="services">
      ${servicesView(overlay.document, services)}
    </main>`;
  }
  const { notes } = overlay.document;
  return html`
    <main>
      ${numbers()}
      <section class="overlay" aria-labelledby="overlay">
        ${picture({ topic, peer, event })}
      </section>
      <div class="side">
        ${side({ topic, peer, event })}
      </div>
      <section class="notes" aria-labelledby="notes">
        <h2 id="notes">Recent activity</h2>
        ${notes.length ? '' : html`<p>No activity yet.</p>`}
        <div class="scrolls" tabindex="0" role="region" aria-label="Activity, newest first">
          <ol>
            ${newest(notes).map(
              ({ atMs, kind, text }) =>
                html`<li class=${SERIOUS.has(kind) ? 'serious' : ''}>
                  <time>${time(atMs)}</time> <bdi>${text}</bdi>
                </li>`,
            )}
          </ol>
        </div>
        <p class="unseen" role="status">
          ${newest(notes).find(({ kind }) => SERIOUS.has(kind))?.text}
        </p>
      </section>
    </main>
  `;
}

function side({ topic, peer, event }) {
  if (peer) {
    return peerPage(overlay, peer);
  }
  return event ? eventPage(overlay, event) : overview(overlay, topic);
}

const newest = (notes) => [...notes].sort((a, b) => b.atMs - a.atMs);

const numbers = () =>
  html`<section class="numbers" aria-label="Summary">
    ${number('Delivered', 'of the last minute’s events', percent, 'deliveredPercent')}
    ${number('p99 between data centres', 'delivery latency in the last minute', millis, 'p99Ms')}
    ${number('Missed', 'by subscribers in the last minute', count, 'missed')}
  </section>`;

function number(name, meaning, write, field) {
  const value = overlay.document[field];
  const [figure, unit] = write(value).split(' ');
  const tone = field === 'missed' && value ? 'serious' : '';
  return html`<article>
    <h2>${name}</h2>
    ${
      value === null
        ? html`<p class="figure unknown">no data yet</p>`
        : html`<p class="figure ${tone}">${figure}<small> ${unit}</small></p>`
    }
    <p>${meaning}</p>
    <time-line .format=${write} .line=${overlay.lines[field]}></time-line>
  </article>`;
}

/** The graph, and as its equal the tables. */
function picture(route) {
  const { title, links, chosen } = subject(route);
  const turn = () => {
    asTable = !asTable;
    rememberView();
    draw();
  };
  return html`
    <div class="title">
      <h2 id="overlay">${title}</h2>
      ${chosen ? html`<a href="#">Show all</a>` : ''}
      <button aria-pressed=${asTable} @click=${turn}>Table view</button>
    </div>
    <overlay-graph ?hidden=${asTable} .view=${{ overlay, links, chosen }}></overlay-graph>
    ${asTable ? tables(overlay) : ''} ${overlay.peers.size > 1 ? '' : alone()}
  `;
}

/** What the graph is about: the links that it draws, and whose they are. */
function subject({ topic, peer, event }) {
  if (topic) {
    const chosen = new Set(overlay.subscribersOf(topic).map(({ id }) => id));
    return { title: html`Mesh of <bdi>${topic}</bdi>`, links: overlay.meshOf(topic), chosen };
  }
  if (event) {
    const { publisher, arrivals } = overlay.events.get(event) ?? { arrivals: [] };
    const chosen = new Set([publisher, ...arrivals.map((arrival) => arrival.peer)]);
    return {
      title: 'Event trace',
      links: arrivals.map(({ peer, via }) => [via, peer]),
      chosen,
    };
  }
  const links = overlay.links
    .map(({ ends }) => ends)
    .filter((ends) => !peer || ends.includes(peer));
  const title = peer
    ? html`Connections of <bdi>${overlay.nameOf(peer)}</bdi>`
    : html`Overlay
        <small
          >${plural(overlay.peers.size, 'peer')}, ${plural(links.length, 'connection')}</small
        >`;
  return { title, links, chosen: peer ? new Set([peer, ...links.flat()]) : null };
}

function alone() {
  const [address] = overlay.peers.get(overlay.document.self)?.addresses ?? [];
  return html`<p class="alone">
    No other peers are connected yet.
    ${address ? html`Start another node: <code>kaiku node --seed ${address}</code>` : ''}
  </p>`;
}
