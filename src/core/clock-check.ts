import { MemoirError, show } from '../platform/errors.js';
import type { AnyBatch } from '../log/batch.js';
import type { Listener } from '../log/memory/feed.js';
import type { StoreParts } from './store-parts.js';

const HOUR_MS = 3_600_000;

/**
 * Reports batches whose timestamps are in the future. Log timestamps never decrease, so the batches that follow such a
 * batch inherit its timestamp.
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
}
