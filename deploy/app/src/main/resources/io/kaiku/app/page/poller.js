import { nowMs } from './clock.js';
import { time } from './words.js';

/** It exceeds the time for which a node waits for a keeper that is down. */
const OVERDUE_MS = 6000;

/**
 * Loads a value repeatedly, except while the tab is hidden. Only the latest request takes effect.
 * @template T
 */
export class Poller {
  /** @type {T | null} The latest value, which is null after a failure. */
  value = null;
  /** Why the latest request has failed, or an empty string. */
  error = '';
  /** Says since when the value is outdated, while its successor is overdue. */
  warning = '';
  #intervalMs;
  #load;
  #onChange;
  #timer = 0;
  #lastPoll = 0;
  #loadedMs = 0;
  #restart = () => this.start();

  /**
   * @param {number} intervalMs
   * @param {() => Promise<T>} load
   * @param {() => void} onChange
   */
  constructor(intervalMs, load, onChange) {
    this.#intervalMs = intervalMs;
    this.#load = load;
    this.#onChange = onChange;
  }

  /** Loads the value now, and then after each interval. */
  async start() {
    this.stop();
    const poll = this.#lastPoll;
    if (this.value) {
      this.#timer = window.setTimeout(() => this.#onOverdue(), this.#loadedMs + this.#intervalMs + OVERDUE_MS - Date.now());
    }
    const result = await this.#load().then(
      (value) => ({ value, error: '' }),
      (failure) => ({ value: null, error: failure.message }),
    );
    if (poll === this.#lastPoll) {
      Object.assign(this, result, { warning: '' });
      this.#loadedMs = Date.now();
      clearTimeout(this.#timer);
      this.#timer = window.setTimeout(() => this.#onDue(), this.#intervalMs);
      this.#onChange();
    }
  }

  stop() {
    clearTimeout(this.#timer);
    document.removeEventListener('visibilitychange', this.#restart);
    this.#lastPoll++;
  }

  #onDue() {
    if (document.hidden) {
      document.addEventListener('visibilitychange', this.#restart);
    } else {
      this.start();
    }
  }

  #onOverdue() {
    this.warning = `The node is slow to report a new state, so this is the state of ${time(nowMs() - (Date.now() - this.#loadedMs))}.`;
    this.#onChange();
  }
}
