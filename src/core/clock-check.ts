import { MemoirError, show } from '../platform/errors.js';
import type { AnyBatch } from '../log/batch.js';
import type { Listener } from '../log/memory/feed.js';
import type { StoreParts } from './store-parts.js';

const HOUR_MS = 3_600_000;

/**
 * Reports batches that are dated ahead of the present. Since the time of a log never goes back, one of them gives its
 * date to all later ones.
 */
export class ClockCheck implements Listener {
  readonly #parts: Pick<StoreParts, 'retention' | 'settings'>;
  /** The date that was reported last. */
  #reported = -Infinity;

  constructor(parts: Pick<StoreParts, 'retention' | 'settings'>) {
    this.#parts = parts;
  }

  deliver({ offset, at }: AnyBatch): void {
    const made = this.#parts.retention.times.correctionOf(offset);
    if (made === undefined || at <= this.#reported + HOUR_MS) return;
    this.#reported = at;
    const message =
      `batch ${offset} is dated ${show(new Date(at))}, ${Math.floor((at - made) / HOUR_MS)} hours ahead: the clock ` +
      'is or was wrong, or the machine was suspended. Later batches have at least this date. Check the clock';
    this.#parts.settings.onError(new MemoirError('OptionInvalid', message, { offset, path: 'clock' }));
  }

  reset(): void {
    this.#reported = -Infinity;
  }

  end(): void {}
}
