/** What the members of the overlay tell, indexed and grouped as the page shows it. */
import { knownName, labelOf, nameOf, rememberName } from './names.js';

const RATE_MS = 10_000; // Members report at their own pace, so a rate is the mean over a while.
const POINTS = 300; // Of a line: five minutes, as the node tells news once a second at most.
const EVENTS = 100; // Kept here, so that the page of an event outlives its place in the sample.

const names = new Intl.Collator('en', { numeric: true });

export class Overlay {
  document = null;
  peers = new Map();
  dataCentres = new Map();
  links = [];
  wans = new Map();
  sites = [];
  borderLinks = new Map();
  topics = new Map();
  events = new Map();
  lines = { deliveredPercent: new Line(), p99Ms: new Line(), missed: new Line() };

  /** Takes a document as `GET api/overlay` gives it. */
  update(document) {
    this.document = document;
    const { sites = [], borders = [] } = document;
    this.sites = sites;
    const peers = document.peers.map((peer) => ({
      ...peer,
      name: (!peer.reports && knownName(peer.id)) || labelOf(peer),
      dataCentre: peer.dataCentre || null,
      reportedMs: peer.reportedMs ?? document.atMs,
      border: borders.find((it) => it.peer === peer.id) ?? null,
    }));
    peers.sort(byPlaceAndName);
    this.peers = new Map(peers.map((peer) => [peer.id, peer]));
    for (const { id, name, reports } of peers) {
      if (reports) {
        rememberName(id, name);
      }
    }
    // The node calls a peer by the last eight characters of its PeerId until it has reported.
    const reported = new Map(peers.filter((it) => it.reports).map(({ id, name }) => [id.slice(-8), name]));
    for (const note of document.notes ?? []) {
      note.text = note.text.replace(/\b\w{8}\b/g, (word) => reported.get(word) ?? word);
    }
    this.dataCentres = groupBy(this.peers.values(), (peer) => peer.dataCentre);
    this.links = linksOf(this.peers);
    this.#followBorderLinks(document.atMs);
    this.#followWans(document.atMs);
    this.#followTopics(document.atMs);
    this.#keepEvents(document.events);
    for (const [name, line] of Object.entries(this.lines)) {
      line.add(document.atMs, document[name]);
    }
  }

  nameOf(id) {
    return this.peers.get(id)?.name ?? nameOf(id);
  }

  /** The pairs of peers that send one another the events of a topic. */
  meshOf(topic) {
    const pairs = new Map();
    for (const { id, topics } of this.peers.values()) {
      for (const other of topics.find(({ name }) => name === topic)?.mesh ?? []) {
        pairs.set(pairOf(id, other), [id, other]);
      }
    }
    return [...pairs.values()];
  }

  subscribersOf(topic) {
    const subscribes = ({ topics }) => topics.some((it) => it.name === topic && it.subscribed);
    return [...this.peers.values()].filter(subscribes);
  }

  /** Merges the two ends of each link between border nodes. It is down if either end says so. */
  #followBorderLinks(atMs) {
    const ends = [...this.peers.values()].flatMap(({ id, border, reportedMs }) =>
      (border?.links ?? []).map((end) => ({ ...end, id, reportedMs })),
    );
    const before = this.borderLinks;
    this.borderLinks = new Map();
    for (const [pair, both] of groupBy(ends, ({ id, peer }) => pairOf(id, peer))) {
      const [{ id, peer, dataCentre, rttMs, bytes: count, reportedMs }] = both;
      const bytes = before.get(pair)?.bytes ?? new Meter();
      bytes.read(atMs, [{ key: id, count, reportedMs }]);
      const up = both.every((end) => end.up);
      this.borderLinks.set(pair, { ends: [id, peer], dataCentre, up, rttMs, bytes });
    }
  }

  /** The links between each two data centres, also where there were some and are none now. */
  #followWans(atMs) {
    const between = groupBy(this.links, ({ ends }) => {
      const [a, b] = ends.map((id) => this.peers.get(id).dataCentre);
      return a === b ? null : pairOf(a, b);
    });
    between.delete(null);
    for (const [pair, [{ ends }]] of between) {
      if (!this.wans.has(pair)) {
        const dataCentres = ends.map((id) => this.peers.get(id).dataCentre).sort();
        this.wans.set(pair, { pair, dataCentres, bytes: new Meter() });
      }
    }
    for (const [pair, wan] of this.wans) {
      const paths = this.sites.filter(({ from, to }) => pairOf(from, to) === pair);
      const [border] = paths.filter(({ how }) => how === 'border');
      // The bytes of a circuit are already counted on the links between border nodes.
      const links = (between.get(pair) ?? []).filter(
        (link) => !(border && link.isRelayed) && this.borderLinks.get(link.pair)?.up !== false,
      );
      wan.via = border?.via ?? [];
      wan.isSplit = paths.some(({ failingPeers }) => failingPeers);
      const rtts = links.map(({ rttMs }) => rttMs).filter((rttMs) => rttMs !== null);
      wan.links = links.length;
      wan.rttMs = rtts.sort((a, b) => a - b)[rtts.length >> 1] ?? null;
      wan.bytes.read(atMs, links.map(({ traffic }) => traffic).filter(Boolean));
      if (!wan.dataCentres.every((name) => this.dataCentres.has(name))) {
        this.wans.delete(pair);
      }
    }
  }

  #followTopics(atMs) {
    const published = groupBy(
      [...this.peers.values()].flatMap(({ id, topics, reportedMs }) =>
        topics.map(({ name, published }) => ({ key: id, name, count: published, reportedMs })),
      ),
      ({ name }) => name,
    );
    const before = this.topics;
    this.topics = new Map(
      this.document.topics.map((topic) => {
        const events = before.get(topic.name)?.events ?? new Meter();
        events.read(atMs, published.get(topic.name) ?? []);
        return [topic.name, { ...topic, events }];
      }),
    );
  }

  #keepEvents(newest) {
    for (const event of [...newest].sort((a, b) => a.atMs - b.atMs)) {
      const key = `${event.topic}/${event.id}`; // An id may be taken in another topic, too.
      this.events.delete(key);
      this.events.set(key, { ...event, key });
    }
    for (const key of [...this.events.keys()].slice(0, -EVENTS)) {
      this.events.delete(key);
    }
  }
}

/** What is known of each two connected peers, from one of them or from both. */
function linksOf(peers) {
  // The neighbours of a frozen peer repeat the last round trip until their connections time out.
  const hasFallenSilent = (id) => !peers.get(id).reports && knownName(id);
  const links = new Map();
  for (const { id, connections, reports, reportedMs } of peers.values()) {
    for (const { peer: other, transport, rttMs, bytesIn, bytesOut } of connections) {
      if (peers.has(other)) {
        const pair = pairOf(id, other);
        const link = links.get(pair) ?? { pair, ends: [id, other], rttMs: null };
        link.rttMs ??= link.ends.some(hasFallenSilent) ? null : rttMs;
        link.isRelayed = transport === 'relay';
        if (reports) {
          link.traffic ??= { key: `${id}\0${other}`, count: bytesIn + bytesOut, reportedMs };
        }
        links.set(pair, link);
      }
    }
  }
  return [...links.values()];
}

/** Some value over the last minutes. */
class Line {
  times = [];
  values = [];

  add(atMs, value) {
    while (this.times.at(-1) >= atMs) {
      this.times.pop(); // The clock of the node was put back.
      this.values.pop();
    }
    this.times.push(atMs);
    this.values.push(value);
    if (this.times.length > POINTS) {
      this.times.shift();
      this.values.shift();
    }
  }
}

/**
 * How fast the sum of some counters grows, though they come, go and start again from nothing. Each
 * counter is measured between two of its reports, by the times of those reports: a document repeats
 * a report until the next one arrives.
 */
class Meter {
  perSecond = new Line();
  #samples = new Map();
  #startedMs = null;

  /** Takes the current counters, each as `{ key, count, reportedMs }`. */
  read(atMs, counters) {
    const before = this.#samples;
    this.#samples = new Map();
    let rate = 0;
    let complete = true;
    for (const { key, count, reportedMs } of counters) {
      const older = (it) => it.reportedMs < reportedMs && it.count <= count;
      const samples = (before.get(key) ?? []).filter(older);
      while (samples[1]?.reportedMs <= reportedMs - RATE_MS) {
        samples.shift();
      }
      const [first] = samples;
      rate += first ? ((count - first.count) * 1000) / (reportedMs - first.reportedMs) : 0;
      complete &&= Boolean(first);
      this.#samples.set(key, [...samples, { count, reportedMs }]);
    }
    // The first rate waits until every counter has two reports, unless new ones keep appearing.
    this.#startedMs ??= atMs;
    const known = complete || typeof this.rate === 'number' || atMs - this.#startedMs > RATE_MS;
    this.perSecond.add(atMs, known ? rate : null);
  }

  get rate() {
    return this.perSecond.values.at(-1);
  }
}

/** Those whose data centre is not known come last. */
const byPlaceAndName = (a, b) =>
  (a.dataCentre === null) - (b.dataCentre === null) ||
  names.compare(a.dataCentre, b.dataCentre) ||
  names.compare(a.name, b.name);

const pairOf = (a, b) => (a < b ? `${a}\0${b}` : `${b}\0${a}`);

export function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) {
    const key = keyOf(item);
    groups.has(key) ? groups.get(key).push(item) : groups.set(key, [item]);
  }
  return groups;
}
