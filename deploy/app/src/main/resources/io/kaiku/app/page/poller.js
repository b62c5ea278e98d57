/**
 * Loads a value repeatedly, except while the tab is hidden. Only the latest request takes effect.
 * @template T
 */
export class Poller {
  #intervalMs;
  #load;
  #onResult;
  #timer = 0;
  #lastPoll = 0;

  /**
   * @param {number} intervalMs
   * @param {() => Promise<T>} load
   * @param {(value: T | null) => void} onResult Receives null if loading has failed.
   */
  constructor(intervalMs, load, onResult) {
    this.#intervalMs = intervalMs;
    this.#load = load;
    this.#onResult = onResult;
  }

  /** Loads the value now, and then after each interval. */
  async start() {
    this.stop();
    const poll = this.#lastPoll;
    const value = await this.#load().catch(() => null);
    if (poll === this.#lastPoll) {
      this.#schedule();
      this.#onResult(value);
    }
  }

  stop() {
    clearTimeout(this.#timer);
    this.#lastPoll++;
  }

  #schedule() {
    this.#timer = window.setTimeout(() => (document.hidden ? this.#schedule() : this.start()), this.#intervalMs);
  }
}
