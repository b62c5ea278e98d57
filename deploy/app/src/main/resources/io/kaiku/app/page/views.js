/** What stands beside the graph, which is topics, a peer or an event; and the graph as tables. */
import { html, svg } from './lit-html/lit-html.js';
import { repeat } from './lit-html/directives/repeat.js';
import { messageOf, segmentOf, submit } from './admin-request.js';
import { groupBy } from './overlay.js';
import { SLOW_MS } from './problems.js';
import { borderLinks } from './sites.js';
import { bytes, count, dateAndTime, duration, link, millis, plural, time } from './words.js';

export function overview(overlay, topic) {
  return html`${topics(overlay, topic)} ${borderLinks(overlay)} ${events(overlay, topic)}
    ${publish(overlay, topic)}
    <reach-view .nameOf=${(id) => overlay.nameOf(id)}></reach-view>
    <dht-view .nameOf=${(id) => overlay.nameOf(id)}></dht-view>`;
}

function topics({ topics }, chosen) {
  // Peers go on reporting the totals of a topic that nobody uses any longer.
  const used = [...topics.values()].filter(({ name, peers, events }) => peers || events.rate || name === chosen);
  return html`<section aria-labelledby="topics">
    <h2 id="topics" tabindex="-1">Topics</h2>
    ${
      used.length
        ? html`<table>
            <thead>
              <tr>
                <th scope="col">Topic</th>
                <th scope="col" colspan="2">Events/s</th>
                <th scope="col" class="number">Peers</th>
                <th scope="col" class="number">Repaired</th>
                <th scope="col" class="number">Missed</th>
              </tr>
            </thead>
            <tbody>
              ${repeat(
                used,
                ({ name }) => name,
                (topic) => topicRow(topic, chosen),
              )}
            </tbody>
          </table>`
        : html`<p>No peer subscribes to a topic or publishes on one.</p>`
    }
    ${topics.has(chosen) ? repairs(topics.get(chosen)) : ''}
  </section>`;
}

/** Describes the gaps in a topic's ordered streams, at one peer or summed over all. */
const repairs = ({ name, gaps = 0, repaired = 0, unrecovered = 0 }) =>
  html`<p class=${unrecovered ? 'repairs serious' : 'repairs'}>
    <bdi>${name}</bdi>: ${plural(gaps, 'gap')}, ${plural(repaired, 'event')} repaired,
    ${count(unrecovered)} not recovered
  </p>`;

function topicRow({ name, peers, repaired, missed, events }, chosen) {
  return html`<tr class=${name === chosen ? 'chosen' : ''}>
    <th scope="row">
      <a href=${link('topic', name)} aria-current=${name === chosen}><bdi>${name}</bdi></a>
    </th>
    <td>
      <time-line .format=${(rate) => `${count(rate)}/s`} .line=${events.perSecond}></time-line>
    </td>
    <td class="number">${count(events.rate)}</td>
    <td class="number">${count(peers)}</td>
    <td class="number">${count(repaired)}</td>
    <td class=${missed ? 'number serious' : 'number'}>${count(missed)}</td>
  </tr>`;
}

let shown = [];

/** The newest events that the members follow. The list stands still while somebody points at it. */
function events(overlay, topic) {
  if (!document.querySelector('.events-list:is(:hover, :focus-within)')) {
    shown = [...overlay.events.values()].reverse();
  }
  const newest = shown.filter((event) => !topic || event.topic === topic).slice(0, 6);
  return html`<section aria-labelledby="events">
    <h2 id="events">Traced events</h2>
    ${newest.length ? '' : html`<p>No events have been traced yet.</p>`}
    <ul class="events-list">
      ${repeat(
        newest,
        ({ key }) => key,
        (event) =>
          html`<li>
            <a href=${link('event', event.key)}
              ><time>${time(event.atMs)}</time> <bdi>${event.topic}</bdi>
              ${event.metadata?.key ? html`(<bdi>${event.metadata.key}</bdi>)` : ''} from
              <bdi>${overlay.nameOf(event.publisher)}</bdi></a
            >
            <span>${plural(event.arrivals.length, 'peer')} in ${millis(slowest(event))}</span>
          </li>`,
      )}
    </ul>
  </section>`;
}

const slowest = ({ arrivals }) => Math.max(0, ...arrivals.map(({ afterMs }) => afterMs));

function publish({ topics }, topic) {
  const send = async (submitted) => {
    submitted.preventDefault();
    const { elements } = submitted.target;
    elements.answer.value = 'Publishing…';
    try {
      const path = `api/topics/${segmentOf(elements.topic.value)}/events`;
      const request = { path, type: 'text/plain', body: elements.event.value };
      elements.answer.value = await submit(submitted.target, request, whoHasIt);
    } catch (failure) {
      elements.answer.value = messageOf(failure);
    }
  };
  return html`<section aria-labelledby="publish">
    <h2 id="publish">Publish</h2>
    <form @submit=${send}>
      <label for="topic-name">Topic</label>
      <label for="token">Token</label>
      <input id="topic-name" name="topic" list="known" required .defaultValue=${topic ?? ''} />
      <datalist id="known">
        ${[...topics.keys()].map((name) => html`<option>${name}</option>`)}
      </datalist>
      <input
        id="token"
        name="token"
        type="password"
        required
        autocomplete="off"
        .defaultValue=${sessionStorage.token ?? ''}
      />
      <label for="event">Event</label>
      <textarea id="event" name="event" rows="2"></textarea>
      <button>Publish</button>
      <output name="answer"></output>
    </form>
  </section>`;
}

function whoHasIt({ stored, received, sent, dataCentres }) {
  if (stored) {
    return 'Stored in the durable topic.';
  }
  return received.length
    ? `Acknowledged by ${plural(received.length, 'peer')} in ${dataCentres.join(', ')}.`
    : `Sent to ${plural(sent.length, 'peer')}, without an acknowledgement.`;
}

export function peerPage(overlay, id) {
  const peer = overlay.peers.get(id);
  if (!peer) {
    return html`<section>
      <h2 tabindex="-1">${overlay.nameOf(id)}</h2>
      <p>This peer is not in the overlay. It may have left, or restarted with a different key.</p>
      <p class="code">${id}</p>
    </section>`;
  }
  const { name, dataCentre, version, startedMs, reports, addresses, protocols, border } = peer;
  return html`<section class="peer-page">
    <h2 tabindex="-1"><bdi>${name}</bdi></h2>
    ${reports ? '' : html`<p>This peer sends no reports. The data below comes from its neighbours.</p>`}
    <dl>
      <dt>PeerId</dt>
      <dd class="code">${id}</dd>
      <dt>Data centre</dt>
      <dd><bdi>${dataCentre ?? 'unknown'}</bdi></dd>
      ${
        border
          ? html`<dt>Border node</dt>
              <dd>${plural(border.circuits, 'circuit')}</dd>`
          : ''
      }
      <dt>Version</dt>
      <dd><bdi>${version || 'unknown'}</bdi></dd>
      <dt>Up since</dt>
      <dd>${dateAndTime(startedMs)}</dd>
    </dl>
    ${repeat(overlay.document.demo ? [id] : [], String, () => breaking(overlay, peer))}
    ${connections(overlay, peer)}
    ${topicsOf(peer)} ${limits(peer)} ${list('Addresses', addresses)}
    ${list('Protocols', protocols)}
  </section>`;
}

/** In the demo people may break things, and see them heal. */
function breaking(overlay, { id, connections }) {
  const act = (action, done) => async (click) => {
    const { other, answer } = click.target.form.elements;
    const body = JSON.stringify({ peer: id, other: other.value });
    const request = { path: `api/demo/${action}`, type: 'application/json', body };
    answer.value = await submit(click.target.form, request, () => done);
  };
  return html`<h3>Inject a fault</h3>
    <form class="demo">
      <button type="button" @click=${act('kill', 'Killed. The mesh will recover.')}>
        Kill
      </button>
      <button type="button" @click=${act('slow', 'Slowed down. Publishers do not wait for it.')}>
        Slow down
      </button>
      <button type="button" @click=${act('cut', 'Disconnected. Events take another path.')}>
        Disconnect from
      </button>
      <select name="other" aria-label="The peer to disconnect from">
        ${repeat(
          connections,
          ({ peer }) => peer,
          ({ peer }) => html`<option value=${peer}>${overlay.nameOf(peer)}</option>`,
        )}
      </select>
      <label>
        Token
        <input name="token" type="password" autocomplete="off" .defaultValue=${sessionStorage.token ?? ''} />
      </label>
      <output name="answer"></output>
    </form>`;
}

function connections(overlay, { connections }) {
  return html`<h3>Connections</h3>
    <div class="scrolls" tabindex="0" role="region" aria-label="Connections">
      <table>
        <thead>
          <tr>
            <th scope="col">Peer</th>
            <th scope="col">Transport</th>
            <th scope="col" class="number">Round trip</th>
            <th scope="col" class="number">Received</th>
            <th scope="col" class="number">Sent</th>
            <th scope="col" class="number">Score</th>
          </tr>
        </thead>
        <tbody>
          ${repeat(
            connections,
            ({ peer }) => peer,
            ({ peer, outbound, transport, rttMs, bytesIn, bytesOut, score }) =>
              html`<tr>
                <th scope="row">
                  <a href=${link('peer', peer)}><bdi>${overlay.nameOf(peer)}</bdi></a>
                </th>
                <td>${transport}, ${outbound ? 'outbound' : 'inbound'}</td>
                <td class="number">${millis(rttMs)}</td>
                <td class="number">${bytes(bytesIn)}</td>
                <td class="number">${bytes(bytesOut)}</td>
                <td class="number">${score ?? '–'}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>`;
}

function topicsOf({ topics }) {
  return html`<h3>Topics</h3>
    <table>
      <thead>
        <tr>
          <th scope="col">Topic</th>
          <th scope="col" class="number">Mesh peers</th>
          <th scope="col" class="number">Published</th>
          <th scope="col" class="number">Received</th>
          <th scope="col" class="number">Delay</th>
          <th scope="col" class="number">Missed</th>
        </tr>
      </thead>
      <tbody>
        ${topics.map(
          ({ name, mesh, published, received, missed, delayMs }) =>
            html`<tr>
              <th scope="row">
                <a href=${link('topic', name)}><bdi>${name}</bdi></a>
              </th>
              <td class="number">${count(mesh.length)}</td>
              <td class="number">${count(published)}</td>
              <td class="number">${count(received)}</td>
              <td class=${delayMs >= SLOW_MS ? 'number serious' : 'number'}>${delayMs ? duration(delayMs) : '–'}</td>
              <td class=${missed ? 'number serious' : 'number'}>${count(missed)}</td>
            </tr>`,
        )}
      </tbody>
    </table>
    ${topics.filter(({ gaps, repaired, unrecovered }) => gaps || repaired || unrecovered).map(repairs)}`;
}

/** What a peer holds of what it may hold; former versions do not tell. */
function limits({ limits }) {
  const write = (name, value) => (name === 'memory' ? bytes(value) : count(value));
  return limits?.length
    ? html`<h3>Limits</h3>
        <dl>
          ${limits.map(
            ({ name, held, most }) =>
              html`<dt>${name}</dt>
                <dd>${write(name, held)} of ${write(name, most)}</dd>`,
          )}
        </dl>`
    : '';
}

const list = (title, values) =>
  html`<h3>${title}</h3>
    ${
      values.length
        ? html`<ul class="code">
            ${values.map((value) => html`<li>${value}</li>`)}
          </ul>`
        : html`<p>None.</p>`
    }`;

export function eventPage(overlay, key) {
  const event = overlay.events.get(key);
  if (!event) {
    return html`<section>
      <h2 tabindex="-1">Unknown event</h2>
      <p>
        This node has no trace of the event. Only a sample of events is traced, and the node keeps the latest 50 traces for at most a minute.
      </p>
    </section>`;
  }
  const { id, topic, publisher, atMs, arrivals, metadata } = event;
  const reached = new Set([publisher, ...arrivals.map(({ peer }) => peer)]);
  const silent = overlay.subscribersOf(topic).filter(({ id }) => !reached.has(id));
  return html`<section>
    <h2 tabindex="-1">Event in <bdi>${topic}</bdi></h2>
    <p>
      Published by <a href=${link('peer', publisher)}><bdi>${overlay.nameOf(publisher)}</bdi></a> at
      <time>${time(atMs)}</time>. It reached ${plural(arrivals.length, 'peer')} in
      ${millis(slowest(event))}.
    </p>
    ${metadata ? metadataOf(metadata) : ''} ${wayOf(event, overlay)}
    ${
      silent.length
        ? html`<p>
            No arrival reported by
            ${silent.map(({ name }, i) => html`${i ? ', ' : ''}<bdi>${name}</bdi>`)}
          </p>`
        : ''
    }
    <p class="code">${id}</p>
  </section>`;
}

/** Lists what the publisher has reported. It reports no header values except the trace context. */
function metadataOf({ key, subject, headers, epoch, sequence }) {
  const header = ([name, value]) =>
    html`<li><bdi>${name}</bdi>: ${value ? html`<bdi>${value}</bdi>` : html`<i>not reported</i>`}</li>`;
  const given = Object.entries(headers);
  return html`<dl class="metadata">
    <dt>Key</dt>
    <dd><bdi>${key || '–'}</bdi></dd>
    <dt>Subject</dt>
    <dd><bdi>${subject || '–'}</bdi></dd>
    <dt>Headers</dt>
    <dd>${given.length ? html`<ul class="code">${given.map(header)}</ul>` : '–'}</dd>
    <dt>Epoch</dt>
    <dd class="code"><bdi>${epoch}</bdi></dd>
    <dt>Sequence</dt>
    <dd>${count(sequence)}</dd>
  </dl>`;
}

/** Who got the event from whom, as a tree, and when, as bars. */
function wayOf(event, overlay) {
  const sentBy = groupBy(event.arrivals, ({ via }) => via);
  const end = Math.max(slowest(event), 1);
  const branch = (peer, from, to) => {
    const next = sentBy.get(peer) ?? [];
    sentBy.delete(peer); // Each once: what members tell could go in circles.
    return html`<li>
      <div class="hop">
        <a href=${link('peer', peer)}><bdi>${overlay.nameOf(peer)}</bdi></a>
        <small><bdi>${overlay.peers.get(peer)?.dataCentre}</bdi></small>
        <svg aria-hidden="true">
          <rect
            x="${(from / end) * 98}%"
            width="${(Math.max(to - from, 0) / end) * 98 + 1}%"
            height="100%"
          ></rect>
        </svg>
        <span class="number">${millis(to)}</span>
      </div>
      ${
        next.length
          ? html`<ol>
              ${next.map((hop) => branch(hop.peer, to, hop.afterMs))}
            </ol>`
          : ''
      }
    </li>`;
  };
  const told = new Set([event.publisher, ...event.arrivals.map(({ peer }) => peer)]);
  const untold = [...sentBy.keys()].filter((peer) => !told.has(peer));
  return html`<div class="scrolls" tabindex="0" role="region" aria-label="Propagation tree">
    <ol class="way">
      ${branch(event.publisher, 0, 0)} ${untold.map((peer) => branch(peer, 0, null))}
    </ol>
  </div>`;
}

/** What the graph shows, for those who read rather than look. */
export function tables({ wans, peers }) {
  return html`<div class="scrolls" tabindex="0" role="region" aria-label="The overlay as tables">
    <table>
      <caption>
        Between data centres
      </caption>
      <thead>
        <tr>
          <th scope="col">Between</th>
          <th scope="col" class="number">Connections</th>
          <th scope="col" class="number">Round trip</th>
          <th scope="col" class="number">Bytes/s</th>
        </tr>
      </thead>
      <tbody>
        ${[...wans.values()].map(
          ({ dataCentres: [a, b], links, via, rttMs, bytes: { rate } }) =>
            html`<tr>
              <th scope="row"><bdi>${a}</bdi> and <bdi>${b}</bdi></th>
              <td class="number">${links || (via.length ? `through ${via.join(', ')}` : 'lost')}</td>
              <td class="number">${millis(rttMs)}</td>
              <td class="number">${bytes(rate)}</td>
            </tr>`,
        )}
      </tbody>
    </table>
    <table>
      <caption>
        Peers
      </caption>
      <thead>
        <tr>
          <th scope="col">Peer</th>
          <th scope="col">Data centre</th>
          <th scope="col">Version</th>
          <th scope="col" class="number">Connections</th>
        </tr>
      </thead>
      <tbody>
        ${repeat(
          peers.values(),
          ({ id }) => id,
          ({ id, name, dataCentre, version, connections }) =>
            html`<tr>
              <th scope="row">
                <a href=${link('peer', id)}><bdi>${name}</bdi></a>
              </th>
              <td><bdi>${dataCentre ?? 'unknown'}</bdi></td>
              <td><bdi>${version || 'unknown'}</bdi></td>
              <td class="number">${count(connections.length)}</td>
            </tr>`,
        )}
      </tbody>
    </table>
  </div>`;
}
