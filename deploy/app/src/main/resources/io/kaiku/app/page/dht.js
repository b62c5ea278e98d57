/** `<dht-view>`: the servers of the DHT that the node knows, and a search that shows its steps. */
import { html, render } from './lit-html/lit-html.js';
import { read, submit } from './admin-request.js';
import { link, millis, plural } from './words.js';

const LOOK_AGAIN_MS = 5000;
const STEP_TEXT = { asked: 'queried', answered: 'responded', failed: 'failed' };

class DhtView extends HTMLElement {
  /** What a peer is called. */
  nameOf = String;
  #buckets = null;
  #steps = [];
  #timer = 0;

  connectedCallback() {
    this.#look();
  }

  disconnectedCallback() {
    clearTimeout(this.#timer);
  }

  async #look() {
    try {
      const { on, servers } = await (await read('api/dht')).json();
      this.#buckets = on ? Map.groupBy(servers, ({ sharedBits }) => sharedBits) : null;
      this.#draw();
    } catch {
      // The page says that the node does not answer.
    }
    if (this.isConnected) {
      this.#timer = setTimeout(() => this.#look(), LOOK_AGAIN_MS);
    }
  }

  #draw() {
    render(this.#buckets ? this.#section([...this.#buckets]) : '', this);
  }

  #section(buckets) {
    const known = buckets.reduce((sum, [, servers]) => sum + servers.length, 0);
    return html`<section aria-labelledby="dht">
      <h2 id="dht">DHT</h2>
      <p>${plural(known, 'server')} in the routing table, by common prefix length:</p>
      <dl>
        ${buckets.map(
          ([bits, servers]) =>
            html`<dt>${bits}</dt>
              <dd>${servers.map(({ id }) => this.#peer(id))}</dd>`,
        )}
      </dl>
      <form @submit=${(submitted) => this.#search(submitted)}>
        <label for="sought">Look up a peer or providers</label>
        <label for="dht-token">Token</label>
        <input id="sought" name="sought" required placeholder="PeerId or content name" />
        <input
          id="dht-token"
          name="token"
          type="password"
          required
          autocomplete="off"
          .defaultValue=${sessionStorage.token ?? ''}
        />
        <button>Search</button>
        <output name="answer"></output>
      </form>
      <ol class="steps">
        ${this.#steps.map(
          ({ afterMs, peer, what, closer }) =>
            html`<li>
              <span>${millis(afterMs)}</span> ${this.#peer(peer)} ${STEP_TEXT[what]}
              ${what === 'answered' ? `with ${plural(closer, 'closer peer')}` : ''}
            </li>`,
        )}
      </ol>
    </section>`;
  }

  #peer(id) {
    return html`<a href=${link('peer', id)}><bdi>${this.nameOf(id)}</bdi></a> `;
  }

  async #search(submitted) {
    submitted.preventDefault();
    const { sought, answer } = submitted.target.elements;
    answer.value = 'Searching…';
    const request = { path: 'api/dht/search', type: 'text/plain', body: sought.value };
    answer.value = await submit(submitted.target, request, ({ steps, found }) => {
      this.#steps = steps;
      this.#draw();
      return found.length
        ? `Found: ${found.map(({ peer, addresses }) => [this.nameOf(peer), ...addresses].join(' ')).join(', ')}`
        : 'Not found.';
    });
  }
}

customElements.define('dht-view', DhtView);
