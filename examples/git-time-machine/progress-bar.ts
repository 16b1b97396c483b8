import { count, say } from './terminal.ts';

const DRAW_EVERY_MS = 100;
const BAR_COLUMNS = 30;

/** Shows the progress of the import on a terminal, and prints its duration at the end, also without a terminal. */
export class ProgressBar {
  readonly #terminal = process.stderr.isTTY;
  readonly #beganAt = performance.now();
  #drawnAt = 0;
  #ended = false;

  update(done: number, total: number): void {
    if (this.#ended) return;
    const now = performance.now();
    if (done >= total) {
      this.#clear();
      say(`Read ${count(total, 'commit')} in ${((now - this.#beganAt) / 1000).toFixed(1)} s.`);
    } else if (this.#terminal && now - this.#drawnAt >= DRAW_EVERY_MS) {
      this.#drawnAt = now;
      const part = done / total;
      const bar = '█'.repeat(Math.round(BAR_COLUMNS * part)).padEnd(BAR_COLUMNS, '░');
      process.stderr.write(`\r\x1b[K${bar} ${Math.floor(100 * part)}% of ${count(total, 'commit')}`);
    }
  }

  /** Stops all output. */
  end(): void {
    this.#clear();
    this.#ended = true;
  }

  #clear(): void {
    if (this.#drawnAt > 0) process.stderr.write('\r\x1b[K');
    this.#drawnAt = 0;
  }
}
