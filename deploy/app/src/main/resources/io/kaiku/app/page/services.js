/** The view of services: which calls which, in which data centre, with rates, errors and latency. */
import { html } from './lit-html/lit-html.js';
import { serviceMap } from './service-map.js';
import { cell, table } from './table.js';
import { count, link, millis } from './words.js';

/**
 * @typedef {{ name: string, dataCentre: string, verified: boolean, peers: string[], observed: number }} Service
 * @typedef {{ service: number, operation: string, destination: string, name: string, serverDataCentre: string, servers: number[],
 *   perSecond: number, errorsPerSecond: number, p50Ms: number | null, p99Ms: number | null }} Operations
 * @typedef {{ target: string, sends: boolean }} Kind
 * @typedef {Operations & { kind: Kind, owner: Service, called: Service[] }} Row
 */

const KINDS = new Map([
  ['call', { target: 'interface', sends: true }],
  ['serve', { target: 'interface', sends: false }],
  ['request', { target: 'subject', sends: true }],
  ['respond', { target: 'subject', sends: false }],
  ['publish', { target: 'topic', sends: true }],
  ['process', { target: 'topic', sends: false }],
]);

/**
 * @param {{ services?: Service[], operations?: Operations[], operationsOmitted?: boolean }} overlay
 * @param {string} chosen The name of the only service to show, or an empty string.
 */
export function servicesView({ services: reported = [], operations = [], operationsOmitted }, chosen) {
  // A peer chooses its own name, so it must not pass for a service that has a certificate.
  const hasCertificates = reported.some(({ verified }) => verified);
  const services = reported.map((it) => (hasCertificates && !it.verified ? { ...it, name: `${it.name} (unverified)` } : it));
  const all = operations.flatMap((it) => {
    const kind = KINDS.get(it.operation);
    return kind ? [{ ...it, kind, owner: services[it.service], called: it.servers.map((index) => services[index]) }] : [];
  });
  const rows = chosen ? around(chosen, all) : all;
  return html`<section aria-labelledby="services">
      <h2 id="services" tabindex="-1">${chosen ? html`Service <bdi>${chosen}</bdi>` : 'Services'}</h2>
      <p>
        ${rows.length ? 'The figures cover up to a minute. Wider lines carry more, and dashed red ones have errors.' : nothingFrom(chosen)}
        ${operationsOmitted ? 'There are too many operations to show all; the metrics have more.' : ''}
        ${chosen ? html`<a href="#services">Show all services</a>` : ''}
      </p>
      ${rows.length ? serviceMap(rows) : ''}
    </section>
    ${section('Calls', ['Caller', 'Method or subject', 'Server'], rows.filter(isCall), serversOf)}
    ${section('Publishes', ['Publisher', 'Topic'], rows.filter(({ operation }) => operation === 'publish'))}
    ${section('Handlers', ['Service', 'Method, subject or topic', 'Subscription or group'], rows.filter(({ kind }) => !kind.sends), subscriptionOf)}
    ${replicas(services.filter(({ name }) => !chosen || name === chosen))}`;
}

/** @param {string} chosen */
const nothingFrom = (chosen) => `No service ${chosen ? 'of this name ' : ''}has reported a publish, a handler or a call yet.`;

/** @param {Row} row */
const isCall = ({ kind }) => kind.sends && kind.target !== 'topic';

/**
 * Returns the operations of a service, and those on the other side of each.
 *
 * @param {string} chosen
 * @param {Row[]} rows
 */
function around(chosen, rows) {
  const own = rows.filter(({ owner }) => owner.name === chosen);
  /** @type {(a: Row, b: Row) => boolean} */
  const face = (a, b) => a.destination === b.destination && a.kind.target === b.kind.target && a.kind.sends !== b.kind.sends;
  return rows.filter((row) => [row.owner, ...row.called].some(({ name }) => name === chosen) || own.some((it) => face(it, row)));
}

/**
 * The rows are sorted by their names, so that they stay in place while their figures change.
 *
 * @param {string} title
 * @param {string[]} headings
 * @param {Row[]} rows
 * @param {(row: Row) => unknown} [third] Returns the content of the third column.
 */
function section(title, headings, rows, third) {
  /** @param {Row} row */
  const order = (row) => `${row.destination} ${row.name} ${row.serverDataCentre}`;
  const lines = rows
    .toSorted((a, b) => a.service - b.service || order(a).localeCompare(order(b)))
    .map(
      (row) => html`<tr>
        <th scope="row">${nameOf(row.owner)}</th>
        <td><bdi>${row.kind.target === 'interface' ? `${row.destination}.${row.name}` : row.destination}</bdi></td>
        ${third ? html`<td>${third(row)}</td>` : ''} ${cell(small(row.perSecond, count))}
        ${cell(row.errorsPerSecond ? `${small((100 * row.errorsPerSecond) / row.perSecond, count)} %` : 'none', row.errorsPerSecond > 0)}
        ${cell(small(row.p50Ms, millis))} ${cell(small(row.p99Ms, millis))}
      </tr>`,
    );
  return rows.length ? html`<section><h3>${title}</h3>${table(title, headings, ['Per second', 'Errors', 'p50', 'p99'], lines)}</section>` : '';
}

/**
 * Writes a figure without rounding it to zero.
 *
 * @type {(value: number | null, write: (value: number | null) => string) => string}
 */
const small = (value, write) => (value && value < 0.1 ? `< ${write(0.1)}` : write(value));

/** @param {string} dataCentre */
const placeOf = (dataCentre) => (dataCentre ? html` <small>in <bdi>${dataCentre}</bdi></small>` : '');

/** @param {Service} service */
const nameOf = ({ name, dataCentre }) => html`<a href=${link('services', name)}><bdi>${name}</bdi></a>${placeOf(dataCentre)}`;

/** @param {Row} row */
const serversOf = ({ called, serverDataCentre }) =>
  called.length ? called.map((server, index) => html`${index ? ', ' : ''}${nameOf(server)}`) : html`unknown${placeOf(serverDataCentre)}`;

/** @param {Row} row */
const subscriptionOf = ({ kind, name }) => (kind.target === 'topic' && name ? html`<bdi>${name}</bdi>` : '–');

/** @param {Service[]} services */
function replicas(services) {
  const lines = services.map(
    (service) => html`<tr>
      <th scope="row">${nameOf(service)}</th>
      <td>${service.peers.map((id, index) => html`${index ? ', ' : ''}<a href=${link('peer', id)}>replica ${index + 1}</a>`)}</td>
      ${cell(`${service.observed} of ${service.peers.length}`)}
    </tr>`,
  );
  return html`<section>
    <h3>Replicas</h3>
    <p>
      A replica reports its operations if its bus has an observer. Its name is that of its certificate, or else
      <code>kaiku.node.name</code>.
    </p>
    ${table('Replicas', ['Service', 'Peers'], ['Reporting'], lines)}
  </section>`;
}
