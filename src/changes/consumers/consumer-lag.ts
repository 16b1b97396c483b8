import type { StoreParts } from '../../core/store-parts.js';
import type { AnyBatch } from '../../log/batch.js';
import type { ConsumerPosition } from '../../log/byte-log.js';
import { isCompacted } from '../../log/position.js';
import { Cursor, streamFloor } from '../../log/streams/cursor.js';
import { detached } from '../../platform/async/async-context.js';
import { platform } from '../../platform/platform.js';
import type { ConsumerStats } from './consumer-types.js';

/** The batches that a consumer can read. */
export interface LogBounds {
  readonly lineage: string;
  readonly floor: number;
  readonly head: number;
}

export function boundsOf({ log, streams }: StoreParts): LogBounds {
  return { lineage: log.lineage, floor: streamFloor(streams.source), head: log.head };
}

/** The current time, for ages. The clock of a state machine stands still between its entries. */
export function currentTime(settings: StoreParts['settings'] & { readonly machine?: unknown }): number {
  return settings.machine === undefined ? settings.clock() : platform.clock();
}

/** An invalid position belongs to a replaced history, so all retained batches count as unacknowledged. */
export function firstUnacknowledged({ offset, status }: ConsumerPosition, { floor }: LogBounds): number {
  return status === 'invalid' ? floor : offset + 1;
}

/** `oldest` is the offset of the batch from which `ageMs` is measured. */
export function lagOf(position: ConsumerPosition, log: LogBounds): Omit<ConsumerStats, 'ageMs'> & { oldest: number } {
  const { name, offset } = position;
  const first = firstUnacknowledged(position, log);
  // Do not trust a stored `held`: each attempt to read stores that status, even if the batches are gone.
  const status = first < log.floor ? 'released' : (position.status ?? 'held');
  return { name, status, offset, lag: Math.max(0, log.head + 1 - first), oldest: Math.max(first, log.floor) };
}

/** Reads a batch from memory or from the stored log; undefined if neither has it. */
export async function readBatch(parts: StoreParts, from: number): Promise<AnyBatch | undefined> {
  const { floor, head } = boundsOf(parts);
  if (from < floor || from > head) return undefined;
  const cursor = new Cursor(parts.streams.source, { from, narrow: (batch) => batch, progressEvery: undefined });
  try {
    for (;;) {
      parts.streams.checkOpen();
      const batch = cursor.take() as AnyBatch | undefined;
      if (batch !== undefined) return batch;
      await new Promise<void>((resolve) => (cursor.onLoaded = resolve));
    }
  } catch (error) {
    if (isCompacted(error)) return undefined;
    throw error;
  } finally {
    cursor.close();
  }
}

/** The cached time of a consumer's oldest unacknowledged batch, read from the stored log. */
interface StoredTime {
  batch?: string;
  at?: number | undefined;
  isReading?: boolean;
}

/** Measures the lag of named consumers for `stats`, which must neither wait nor fail. */
export class ConsumerLag {
  readonly #parts: StoreParts;
  #times = new Map<string, StoredTime>();

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  stats(positions: readonly ConsumerPosition[]): readonly ConsumerStats[] {
    const { log, retention, settings } = this.#parts;
    const bounds = boundsOf(this.#parts);
    const known = this.#times;
    this.#times = new Map();
    return positions.map((position) => {
      const { oldest, ...stats } = lagOf(position, bounds);
      if (stats.lag === 0) return { ...stats, ageMs: 0 };
      let at = log.floor > log.head ? retention.times.newest : retention.times.of(Math.max(oldest, log.floor));
      if (oldest < log.floor) {
        const time = known.get(stats.name) ?? {};
        this.#times.set(stats.name, time);
        void detached(() => this.#refresh(time, oldest));
        at = Math.min(at, time.at ?? at);
      }
      return { ...stats, ageMs: Math.max(0, currentTime(settings) - at) };
    });
  }

  /** Updates `time` with the commit time of the batch at `offset`; synchronously, if the log allows it. */
  async #refresh(time: StoredTime, offset: number): Promise<void> {
    const { retained, streams } = this.#parts;
    const batch = `${retained.version} ${offset}`;
    if (time.batch === batch || time.isReading === true || !streams.isOpen) return;
    time.isReading = true;
    try {
      time.at = retained.find(offset)?.at ?? (await readBatch(this.#parts, offset))?.at;
      time.batch = batch;
    } catch {
      // The next call tries again. The consumer gets the error when it reads the batch.
    }
    time.isReading = false;
  }
}
