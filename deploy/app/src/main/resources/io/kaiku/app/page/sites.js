/** Shows which data centres reach which, and the links between border nodes. */
import { html } from './lit-html/lit-html.js';
import { bytes, link, millis, plural } from './words.js';

/**
 * @typedef {{ from: string, to: string, how: string, via: string[], failingPeers: number }} SitePath
 * @typedef {{ ends: string[], dataCentre: string, up: boolean, rttMs: number | null, bytes: { rate?: number | null } }} BorderLink
 * @typedef {{ sites: SitePath[], borderLinks: Map<string, BorderLink>, nameOf: (id: string) => string }} Overlay
 */

const MAX_SHOWN = 3;

/**
 * Flags the data centres whose running peers cannot be dialed. A mere lack of connections is not
 * flagged, because the first reports of a healthy network can lack them too.
 *
 * @param {Overlay} overlay
 */
export function splitBanner({ sites }) {
  const failing = sites.filter(({ failingPeers }) => failingPeers);
  if (!failing.length) {
    return '';
  }
  const more = failing.length - MAX_SHOWN;
  return html`<ul class="flagged">
    <li><strong class="serious">The network is split.</strong> Live events, calls and queue groups may not cross between data centres.</li>
    ${failing
      .slice(0, MAX_SHOWN)
      .map(({ from, to, failingPeers }) => html`<li>${plural(failingPeers, 'peer')} in <bdi>${from}</bdi> cannot connect to running peers in <bdi>${to}</bdi>.</li>`)}
    ${more > 0 ? html`<li>The same holds for ${plural(more, 'more pair')} of data centres.</li>` : ''}
    <li>Run <code>kaiku node --border</code> in each data centre and let the border nodes reach each other, or open the firewall between all peers.</li>
  </ul>`;
}

/**
 * Lists the links between border nodes, those that are down first.
 *
 * @param {Overlay} overlay
 */
export function borderLinks(overlay) {
  const rows = [...overlay.borderLinks.values()].sort((a, b) => Number(a.up) - Number(b.up));
  if (!rows.length) {
    return '';
  }
  /** @param {string} id */
  const name = (id) => html`<a href=${link('peer', id)}><bdi>${overlay.nameOf(id)}</bdi></a>`;
  return html`<section aria-labelledby="border-links">
    <h2 id="border-links">Links between border nodes</h2>
    <div class="scrolls border-links" tabindex="0" role="group" aria-label="The links as a table">
      <table>
        <thead>
          <tr>
            <th scope="col">Between</th>
            <th scope="col">State</th>
            <th scope="col" class="number">Round trip</th>
            <th scope="col" class="number">Bytes/s</th>
          </tr>
        </thead>
        <tbody>
          ${rows.map(
            ({ ends: [a, b], dataCentre, up, rttMs, bytes: { rate } }) =>
              html`<tr>
                <th scope="row">${name(a)} and ${name(b)} (<bdi>${dataCentre}</bdi>)</th>
                <td class=${up ? '' : 'serious'}>${up ? 'up' : 'down'}</td>
                <td class="number">${up ? millis(rttMs) : '–'}</td>
                <td class="number">${up ? bytes(rate) : '–'}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
  </section>`;
}
