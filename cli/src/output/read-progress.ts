import { formatBytes } from './byte-size.js';
import type { Terminal } from './terminal.js';

/** Work that takes less time than this, in ms, shows no progress, and between two lines passes as much. */
export const PROGRESS_INTERVAL_MS = 200;

/** Shows how much of a log has been read. */
export class ReadProgress {
  readonly #terminal: Terminal;
  readonly #what: string;
  readonly #total: number;
  #done = 0;
  #shownAt = performance.now();

  /** @param total its size in bytes, if that is known */
  constructor(terminal: Terminal, what: string, total = 0) {
    this.#terminal = terminal;
    this.#what = what;
    this.#total = total;
  }

  /** To be called after each read. */
  readonly bytes = (count: number): void => {
    this.#done += count;
    const now = performance.now();
    if (now - this.#shownAt < PROGRESS_INTERVAL_MS) return;
    this.#shownAt = now;
    // Some work reads files twice.
    const share = this.#done < this.#total ? ` of ${formatBytes(this.#total)}` : '';
    this.#terminal.progress(`${this.#what}: ${formatBytes(this.#done)}${share}`);
  };
}
