// Reads recorded batches for the jobs of one request, from memory, a folder or a shared log.
//
// Invariants:
// - It reads only batches that exist, so a job never holds its user's queue while it waits for a write.
// - The store reads and decodes a small group of batches at a time, while the job waits. So each user causes one such
//   read at a time.
// - It returns no erased values: a job of `StateReader` begins again when an erasure commits, and then waits
//   here until the values are gone.
// - It prevents no compaction and no write. What it holds is charged.

import type { HistoryStamp } from '../../../core/facade.js';
import { platform, settled, sizeOf, type AnyBatch, type Steps } from '../../../core/facade.js';
import { closedError } from '../http/problems.js';
import type { Charge } from '../resources/memory-account.js';
import type { Scheduler } from '../resources/scheduler.js';
import type { Requester } from '../resources/state-reader.js';
import type { ServerParts } from '../route.js';

/** A group ends when it has this many batches, changes and events, or has taken this long to read. */
const GROUP_ITEMS = 512;
const GROUP_MS = 1;

/** The bytes that a follower of a log outside the process reads ahead. */
const READ_AHEAD_BYTES = 2 ** 20;

/** The memory of a change without its rows. */
export const CHANGE_BYTES = 100;

export class BatchReader {
  readonly #parts: ServerParts;
  readonly #lineage: string;
  readonly #charge: Charge;
  #follower: AsyncIterator<AnyBatch> | undefined;
  /** The offset of the follower's next batch. */
  #next = 0;
  /** The history stamp from before the follower's last read. */
  #stamp: HistoryStamp | undefined;

  constructor(parts: ServerParts, request: Requester, lineage = parts.store.lineage) {
    this.#parts = parts;
    this.#lineage = lineage;
    this.#charge = request.charge();
  }

  /** The batches from an offset on: at least one, and none after `last`. They are charged until the next call. */
  *group(first: number, last: number): Steps<readonly AnyBatch[]> {
    const { store, reader, scheduler } = this.#parts;
    if (first !== this.#next || this.#stamp?.wasErased === true) this.#stopFollowing();
    this.#stamp = reader.stamp();
    yield* reader.awaitErasure();
    const from = { lineage: this.#lineage, offset: first };
    this.#follower ??= store.follow({ from, erasures: 'handled', label: 'memoir/server' }) as AsyncIterator<AnyBatch>;
    this.#next = first;
    const isInMemory = reader.states.viewAt(first - 1) !== undefined;
    const batches = yield* settled(this.#read(this.#follower, last));
    const bytes = yield* bytesOfBatches(scheduler, batches, isInMemory);
    this.#charge.resize(isInMemory ? bytes : bytes + READ_AHEAD_BYTES);
    return batches;
  }

  /** Call when the job no longer holds the last group. */
  releaseGroup(): void {
    const hasReadAhead = this.#follower !== undefined && this.#charge.bytes >= READ_AHEAD_BYTES;
    this.#charge.resize(hasReadAhead ? READ_AHEAD_BYTES : 0);
  }

  /** Drops what has been read ahead. The reader can still be used. */
  rest(): void {
    this.#stopFollowing();
    this.#charge.resize(0);
  }

  [Symbol.dispose](): void {
    this.#stopFollowing();
    this.#charge.release();
  }

  async #read(follower: AsyncIterator<AnyBatch>, last: number): Promise<AnyBatch[]> {
    const end = platform.elapsed() + GROUP_MS;
    const batches: AnyBatch[] = [];
    for (let items = 0; ;) {
      const next = await follower.next();
      if (next.done === true) throw closedError();
      batches.push(next.value);
      items += 1 + next.value.changes.length + next.value.events.length;
      if (++this.#next > last || items >= GROUP_ITEMS || platform.elapsed() >= end) return batches;
    }
  }

  #stopFollowing(): void {
    void this.#follower?.return?.();
    this.#follower = undefined;
  }
}

export function* bytesOfBatches(
  scheduler: Scheduler,
  batches: readonly AnyBatch[],
  isInMemory: boolean,
): Steps<number> {
  let bytes = 0;
  for (const { changes, events } of batches) {
    for (const item of [changes, events].flat()) {
      if (scheduler.isDue()) yield;
      // Rows of an in-memory state are shared with the store, so count only the overhead of the change.
      bytes += isInMemory && 'table' in item ? CHANGE_BYTES : sizeOf(item);
    }
  }
  return bytes;
}
