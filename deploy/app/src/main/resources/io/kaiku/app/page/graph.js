/**
 * `<overlay-graph>`: a disc for each data centre with its peers, a thick line for each WAN, and a
 * thin one for each link that is asked for. Who stays, stays in place when others come and go.
 */
import { html, render, svg } from './lit-html/lit-html.js';
import { repeat } from './lit-html/directives/repeat.js';
import { bytes, link, millis, plural } from './words.js';

const MARGIN = 26; // Around all discs, for names.
const DOTS = 300; // That travel at the same time: more would be a blur, and slow.
const TRAVEL_MS = 1500; // What the way of an event is stretched to: it really takes a blink.
const HOP_MS = 200; // So long a hop is seen, however short it was.

class OverlayGraph extends HTMLElement {
  #size = { width: 0, height: 0 };
  #view = null;
  #seats = [];
  #seatsIn = new Map();
  #places = new Map();
  #drawn = '';
  #dots = [];

  connectedCallback() {
    new ResizeObserver(([{ contentRect }]) => {
      this.#size = contentRect;
      this.#draw();
    }).observe(this);
  }

  /** `{ overlay, links, chosen }`: pairs of ids to draw, and whom they are about; null for all. */
  set view(view) {
    this.#view = view;
    this.#draw();
  }

  /** Lets events run along their links once. */
  travel(events) {
    if (document.hidden || matchMedia('(prefers-reduced-motion: reduce)').matches) {
      return;
    }
    const idle = !this.#dots.length;
    const now = performance.now();
    for (const { publisher, atMs, arrivals } of events) {
      const startMs = now + (atMs % 1000);
      const pace = TRAVEL_MS / Math.max(...arrivals.map(({ afterMs }) => afterMs), 1);
      const after = new Map(arrivals.map(({ peer, afterMs }) => [peer, afterMs * pace]));
      after.set(publisher, 0);
      for (const { peer, via } of arrivals.slice(0, DOTS - this.#dots.length)) {
        const way = this.#way([via, peer]);
        const fromMs = startMs + (after.get(via) ?? 0);
        const toMs = Math.max(startMs + after.get(peer), fromMs + HOP_MS);
        if (way) {
          this.#dots.push({ way, fromMs, toMs });
        }
      }
    }
    if (idle && this.#dots.length) {
      requestAnimationFrame(this.#run);
    }
  }

  #run = (now) => {
    const { width, height } = this.#size;
    const context = this.#contextOf('.events');
    context.clearRect(0, 0, width, height);
    context.beginPath();
    this.#dots = this.#dots.filter(({ toMs }) => toMs > now);
    for (const { way, fromMs, toMs } of this.#dots) {
      if (fromMs <= now) {
        const { x, y } = pointOn(way, (now - fromMs) / (toMs - fromMs));
        context.moveTo(x, y);
        context.arc(x, y, 3.5, 0, 2 * Math.PI);
      }
    }
    context.fill();
    if (this.#dots.length) {
      requestAnimationFrame(this.#run);
    }
  };

  #draw() {
    if (!this.#size.width || !this.#view) {
      return;
    }
    const { overlay, links, chosen } = this.#view;
    const discs = this.#arrange(overlay.dataCentres);
    const wans = [...overlay.wans.values()];
    const peers = discs.flatMap((disc) => disc.peers);
    render(
      html`<svg aria-hidden="true">
          ${discs.map(({ x, y, radius }) => svg`<circle cx=${x} cy=${y} r=${radius}></circle>`)}
          ${wans.map((wan) => wanLine(wan, discs))}
          ${[...overlay.borderLinks.values()].map((it) => this.#borderLink(it))}
        </svg>
        <canvas class=${chosen ? 'links chosen' : 'links'}></canvas>
        <svg
          role="group"
          aria-label="Peers by data centre. Use the arrow keys to move between them."
          class=${wans.length > 10 ? 'crowded' : ''}
          @keydown=${goToNext}
        >
          ${discs.map((disc) => discLabel(disc, this.#size.width))} ${wans.map((wan) => wanLabel(wan, discs))}
          ${repeat(
            peers,
            ({ id }) => id,
            (peer, index) => this.#peer(peer, index, chosen),
          )}
        </svg>
        <canvas class="events"></canvas>`,
      this,
    );
    this.#drawLinks(links);
  }

  /** Thousands of links take long to draw, so that is done only when they would look different. */
  #drawLinks(links) {
    const context = this.#contextOf('.links');
    const { strokeStyle, canvas } = context;
    const seats = [...this.#seatsIn.values()];
    const drawn = [links, this.#seats, seats, strokeStyle, canvas.width, canvas.height].join();
    if (drawn === this.#drawn) {
      return;
    }
    this.#drawn = drawn;
    context.clearRect(0, 0, this.#size.width, this.#size.height);
    context.lineWidth = Math.min(1, 12 / Math.sqrt(links.length));
    context.beginPath();
    for (const [a, b, c, d] of links.map((ends) => this.#way(ends)).filter((way) => way)) {
      context.moveTo(a.x, a.y);
      context.bezierCurveTo(b.x, b.y, c.x, c.y, d.x, d.y);
    }
    context.stroke();
  }

  /** A canvas as sharp as the screen, in the colour that it has by its style. */
  #contextOf(selector) {
    const canvas = this.querySelector(selector);
    const [width, height] = [this.#size.width, this.#size.height].map((it) =>
      Math.round(it * devicePixelRatio),
    );
    if (canvas.width !== width || canvas.height !== height) {
      Object.assign(canvas, { width, height });
    }
    const context = canvas.getContext('2d');
    context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    context.strokeStyle = context.fillStyle = getComputedStyle(canvas).color;
    return context;
  }

  #borderLink({ ends, up }) {
    const way = this.#way(ends);
    return way
      ? svg`<path
          class=${up ? 'border-link' : 'border-link down'}
          d="M${point(way[0])}C${way.slice(1).map(point).join(' ')}"
        ></path>`
      : '';
  }

  #peer({ id, name, reports, connections, border }, index, chosen) {
    const { x, y, size, crowded } = this.#places.get(id);
    const about = reports ? plural(connections.length, 'connection') : 'reported by other peers';
    const kind = [
      'peer',
      reports ? '' : 'silent',
      border ? 'border' : '',
      id === this.#view.overlay.document.self ? 'self' : '',
      chosen && !chosen.has(id) ? 'aside' : '',
      crowded ? 'crowded' : '',
    ];
    return svg`<a
      href=${link('peer', id)}
      class=${kind.join(' ')}
      tabindex=${index ? -1 : 0}
      transform="translate(${x} ${y})"
      ><title>${name}, ${border ? 'border node, ' : ''}${about}</title
      >${border ? diamond(size) : svg`<circle r=${size}></circle>`}<text y=${size + (border ? 17 : 13)}>${name.length > 18 ? `${name.slice(0, 17)}…` : name}</text
    ></a>`;
  }

  /** Where each data centre and each peer has its place. */
  #arrange(dataCentres) {
    const names = seat(this.#seats, [...dataCentres.keys()]);
    this.#seats = names;
    const most = Math.max(1, ...[...dataCentres.values()].map((peers) => peers.length));
    const { radius, centres } = spread(names.length, 50 + 16 * Math.sqrt(most), this.#size);
    const seatsBefore = this.#seatsIn;
    this.#seatsIn = new Map();
    this.#places.clear();
    return [...dataCentres].map(([name, peers]) => {
      const ids = peers.map(({ id }) => id);
      const seats = seat(seatsBefore.get(name) ?? [], ids);
      this.#seatsIn.set(name, seats);
      const disc = centres[names.indexOf(name)];
      const { x, y } = disc;
      const size = Math.min(7, (radius * 0.62) / Math.sqrt(seats.length));
      const inwards = Math.atan2(this.#size.height / 2 - y, this.#size.width / 2 - x);
      peers.forEach(({ id }) => {
        const place = placeIn(seats.indexOf(id), seats.length, radius * 0.75, inwards);
        const crowded = seats.length > 12;
        this.#places.set(id, { x: x + place.x, y: y + place.y, disc, size, crowded });
      });
      return { name, peers, x, y, radius };
    });
  }

  /** The curve between two peers: it bends to the middle of their disc, or along their WAN. */
  #way(ends) {
    const [a, b] = ends.map((id) => this.#places.get(id));
    if (!a || !b) {
      return null;
    }
    return a.disc === b.disc
      ? [a, between(a, a.disc, 0.4), between(b, b.disc, 0.4), b]
      : [a, between(a.disc, b.disc, 0.4), between(a.disc, b.disc, 0.6), b];
  }
}

/** The mark of a border node, which stays visible among many peers. */
function diamond(size) {
  const r = Math.max(size, 4) * 1.5;
  return svg`<path d="M0 ${-r}L${r} 0L0 ${r}L${-r} 0Z"></path>`;
}

/** The class of a WAN, and the two lines of its label. */
function wanState({ isSplit, via, links, rttMs, bytes: { rate } }) {
  if (isSplit) {
    return ['cut', 'network', 'split'];
  }
  if (via.length) {
    return ['detour', 'through', via.join(', ')];
  }
  return links ? ['', millis(rttMs), `${bytes(rate ?? 0)}/s`] : ['cut', 'link', 'lost'];
}

/** The label of a disc at an edge moves inwards, by an estimate of its width. */
function discLabel({ name, peers, x, y, radius }, width) {
  const title = name ?? 'unknown data centre';
  const half = Math.min(width / 2, 4.2 * title.length + 30);
  return svg`<text class="data-centre" x=${Math.min(Math.max(x, half), width - half)} y=${y - radius - 8}
    >${title} <tspan>${plural(peers.length, 'peer')}</tspan></text>`;
}

function wanLine(wan, discs) {
  const [a, b] = rims(wan, discs);
  const width = 2 + Math.min(14, Math.log2(1 + (wan.bytes.rate ?? 0) / 256));
  const [kind] = wanState(wan);
  return svg`<path
    class="wan ${kind}"
    d="M${point(a)}L${point(b)}"
    stroke-width=${kind ? 2 : width}
  ></path>`;
}

function wanLabel(wan, discs) {
  const aside = discs.length > 3 ? 0.3 : 0.5; // In the middle, many would cross.
  const { x, y } = between(...rims(wan, discs), aside);
  const [kind, first, second] = wanState(wan);
  return svg`<g class="wan-label ${kind}" transform="translate(${x} ${y})">
    <rect x="-36" y="-18" width="72" height="36" rx="8"></rect>
    <text y="-2">${first}</text>
    <text y="13">${second}</text>
  </g>`;
}

/** Where a WAN leaves its two discs. */
function rims({ dataCentres }, discs) {
  const [a, b] = dataCentres.map((name) => discs.find((disc) => disc.name === name));
  const share = a.radius / Math.hypot(a.x - b.x, a.y - b.y);
  return [between(a, b, share), between(b, a, share)];
}

/** Who is still there keeps its seat; who is new takes the first that is free. */
function seat(seats, present) {
  const there = new Set(present);
  const kept = seats.map((who) => (there.has(who) ? who : undefined));
  const seated = present.length < kept.length / 2 ? kept.filter((who) => who !== undefined) : kept;
  seated.forEach((who) => there.delete(who));
  for (const who of there) {
    const free = seated.indexOf(undefined);
    seated[free < 0 ? seated.length : free] = who;
  }
  return seated;
}

/** So many discs around the middle, with room for what is written between them. */
function spread(count, largest, { width, height }) {
  const angles = Array.from({ length: count }, (_, i) => ((2 * i - 1) / count - 0.5) * Math.PI);
  const xs = stretch(angles.map(Math.cos));
  const ys = stretch(angles.map(Math.sin));
  let radius = Math.min(largest, Math.min(width, height) / 2 - MARGIN);
  for (; ; radius -= 2) {
    const inset = radius + MARGIN;
    const centres = angles.map((_, i) => ({
      x: inset + xs[i] * (width - 2 * inset),
      y: inset + ys[i] * (height - 2 * inset),
    }));
    const gaps = centres.map((a, i) => {
      const b = centres[(i + 1) % count];
      return count === 1 ? Infinity : Math.hypot(a.x - b.x, a.y - b.y);
    });
    if (radius < 12 || Math.min(...gaps) > 2 * radius + 90) {
      return { radius: Math.max(radius, 10), centres };
    }
  }
}

/** Values between 0 and 1 that fill that range; 0.5 if all are the same. */
function stretch(values) {
  const [min, max] = [Math.min(...values), Math.max(...values)];
  return values.map((value) => (max - min < 1e-9 ? 0.5 : (value - min) / (max - min)));
}

/** A few peers stand in a circle, with a gap where the WANs end; many like sunflower seeds. */
function placeIn(index, count, radius, inwards) {
  const few = count <= 8;
  const turn = few ? (2 * Math.PI) / count : Math.PI * (3 - Math.sqrt(5));
  const angle = inwards - Math.PI / 2 + index * turn;
  const distance = count === 1 ? 0 : few ? radius : radius * 1.1 * Math.sqrt((index + 0.5) / count);
  return { x: Math.cos(angle) * distance, y: Math.sin(angle) * distance };
}

const between = (a, b, share) => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });

/** Where one is on a Bézier curve after this share of it, by de Casteljau's rule. */
function pointOn(curve, share) {
  return curve.length === 1
    ? curve[0]
    : pointOn(
        curve.slice(1).map((to, i) => between(curve[i], to, share)),
        share,
      );
}

const point = ({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`;

function goToNext(event) {
  const peers = [...event.currentTarget.querySelectorAll('a')];
  const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
  if (step) {
    event.preventDefault();
    peers.at((peers.indexOf(document.activeElement) + step) % peers.length).focus();
  }
}

customElements.define('overlay-graph', OverlayGraph);
