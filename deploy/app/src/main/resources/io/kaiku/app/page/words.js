/** How values are written, and where links go. */

export const NOT_KNOWN = 'unknown';

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const tenths = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const clock = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const calendar = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'short' });

const known = (write) => (value) => (value == null ? NOT_KNOWN : write(value));

export const count = known((value) => (value < 10 ? tenths : whole).format(value));

export const millis = known((ms) => `${(ms < 10 ? tenths : whole).format(ms)} ms`);

/** Never rounded up: 100 % means every one. */
export const percent = known((value) => `${Math.floor(value * 100 + 1e-6) / 100} %`);

export const bytes = known((value) => {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  const unit = Math.min(Math.floor(Math.log10(Math.max(value, 1)) / 3), units.length - 1);
  return `${count(value / 1000 ** unit)} ${units[unit]}`;
});

export const duration = known((ms) => {
  const units = Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000 });
  const [unit, unitMs] = units.find(([, size]) => ms >= size) ?? ['s', 1000];
  return `${count(ms / unitMs)} ${unit}`;
});

export const time = known((ms) => clock.format(ms));

export const dateAndTime = known((ms) => calendar.format(ms));

export const plural = (value, noun) => `${whole.format(value)} ${noun}${value === 1 ? '' : 's'}`;

/** The address of a page here: of a peer, a topic or an event. */
export const link = (kind, name) => `#${kind}=${encodeURIComponent(name)}`;
