/** `<reach-view>`: the NAT of the node, its relays and its punches; nothing where there are none. */
import { html, render } from './lit-html/lit-html.js';
import { read } from './admin-request.js';
import { link, millis, plural } from './words.js';

const LOOK_AGAIN_MS = 3000;
const PUNCHES = 5;

class ReachView extends HTMLElement {
  /** What a peer is called. */
  nameOf = String;
  #timer = 0;

  connectedCallback() {
    this.#timer = setInterval(() => this.#look(), LOOK_AGAIN_MS);
    this.#look();
  }

  disconnectedCallback() {
    clearInterval(this.#timer);
  }

  async #look() {
    try {
      const rows = this.#rows(await (await read('api/reach')).json());
      render(rows.length ? section(rows) : '', this);
    } catch {
      // The page says that the node does not answer.
    }
  }

  #rows({ ports, addresses, mapping, relays, relayed, reservations, circuits, punches, standbys = [] }) {
    const peer = (id) => html`<a href=${link('peer', id)}><bdi>${this.nameOf(id)}</bdi></a> `;
    const punch = (it) =>
      html`${peer(it.peer)} ${it.outcome === 'direct' ? `in ${millis(it.tookMs)}` : it.outcome}, estimated success ${share(it.probability)}`;
    return [
      ['Observed addresses', ports.map((it) => `${it.address}: ${it.nat}, ${share(it.confidence)} confidence`)],
      ['Reachable at', addresses.filter((it) => it.reached).map((it) => it.address)],
      ['Unreachable at', addresses.filter((it) => !it.reached).map((it) => it.address)],
      ['Port mapping', mapping ? [mapping] : []],
      ['Relays in use', relays.map(peer)],
      ['Relayed peers', relayed.map(peer)],
      ['Relay service', reservations ? [plural(reservations, 'reservation'), plural(circuits, 'circuit')] : []],
      ['Standbys', standbys.map((it) => html`${peer(it.peer)} ${it.role}: ${it.state}`)],
      ['Hole punches', punches.slice(0, PUNCHES).map(punch)],
    ].filter(([, lines]) => lines.length);
  }
}

const share = (probability) => `${Math.round(100 * probability)} %`;

const section = (rows) =>
  html`<section aria-labelledby="reach">
    <h2 id="reach">Reachability</h2>
    <dl>
      ${rows.map(
        ([name, lines]) =>
          html`<dt>${name}</dt>
            <dd>${lines.map((line) => html`<div>${line}</div>`)}</dd>`,
      )}
    </dl>
  </section>`;

customElements.define('reach-view', ReachView);
