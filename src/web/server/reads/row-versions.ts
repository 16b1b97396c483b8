import { MemoirError, platform, settled, sizeOf, startTimer, type Steps } from '../../../core/facade.js';
import { internalsOf, PAST } from '../../../store/facade.js';
import { ProblemError, problemOf } from '../http/problems.js';
import type { Charge } from '../resources/memory-account.js';
import type { Requester } from '../resources/state-reader.js';
import type { ServerParts } from '../route.js';
import { CHANGE_BYTES } from './batch-reader.js';
import { scanRow, type StoredChange } from './scan-changes.js';

/** The changes of one row in a range of batches. */
export interface RowRange {
  readonly table: string;
  /** The primary key, in the form that the store's methods accept. */
  readonly key: unknown;
  readonly from: number;
  readonly to: number;
  /** True to get what the log has recorded, also where the table's projection was stale. */
  readonly acceptsStale?: boolean;
}

/** The minimum and maximum window length in batches, and the maximum factor between consecutive windows. */
const WINDOW_MIN = 2 ** 10;
const WINDOW_MAX = 2 ** 18;
const GROWTH = 8;

/** The target memory and time for one window. Its length is adjusted to stay within both. */
const WINDOW_BYTES = 2 ** 20;
const WINDOW_MS = 80;

/** Of a window with large rows, only the newest changes up to this size are kept. The next window reads the others. */
const HELD_BYTES_MAX = 4 * WINDOW_BYTES;

/** A call of `history` is aborted after this time, which bounds what it decodes. */
const LOOKUP_MS = 200;

/**
 * `history` visits all in-memory versions of a row without pausing. It is avoided if `BUSY_SAMPLES` sampled
 * batches change the row. The sampling distance is prime, so that few periodic write patterns are missed.
 */
const BUSY_SAMPLES = 16;
const SAMPLE_DISTANCE = 1021;

/**
 * Reads the changes of a row backwards, in windows of bounded size. `history` finds the few changes of a row in a
 * long log quickly, but returns them all at once. So the batches of a row with many changes are scanned instead.
 * So are those of a recomputed table up to its boundary, since their fold must be charged.
 */
export class RowVersions {
  readonly #parts: ServerParts;
  readonly #request: Requester;
  readonly #range: RowRange;
  readonly #charge: Charge;
  /** The last batch of the next window. */
  #last: number;
  #length: number;
  /** The minimum window length. It drops below `WINDOW_MIN` for large rows. */
  #lengthMin: number;
  /** The changes of the window that is being read, and whether older ones were dropped. */
  #held: StoredChange[] = [];
  #isCut = false;
  #isBusy: boolean | undefined;

  constructor(parts: ServerParts, request: Requester, range: RowRange) {
    this.#parts = parts;
    this.#request = request;
    this.#range = range;
    this.#charge = request.charge();
    this.#last = range.to;
    const { states } = parts.reader;
    const present = states.head < this.#boundary ? undefined : states.viewAt(states.head);
    const changeBytes = 2 * sizeOf(present?.[range.table]?.get(range.key));
    this.#length = this.#lengthMin = Math.min(WINDOW_MIN, Math.ceil(HELD_BYTES_MAX / changeBytes));
  }

  /**
   * The changes in the next older window, oldest first; undefined at the end. They are charged until the next call.
   *
   * @throws an error for which `isUnreadable` is true, once it has returned all later changes
   */
  *older(): Steps<readonly StoredChange[] | undefined> {
    for (;;) {
      this.#clear();
      const { retainedFrom } = this.#parts.store;
      if (this.#last < this.#range.from) return undefined;
      if (this.#last < retainedFrom) throw incompleteError('OffsetCompacted', retainedFrom);
      const oldest = Math.max(this.#range.from, retainedFrom, this.#last + 1 - this.#length);
      if (this.#last <= this.#boundary) return yield* this.#recomputedWindow(oldest);
      const first = Math.max(oldest, this.#boundary + 1);
      const start = platform.elapsed();
      const changes = yield* this.#tryWindow(first);
      if (changes === undefined) continue;
      if (this.#isCut) this.#length = this.#lengthMin = Math.min(WINDOW_MIN, changes.length);
      this.#last = (this.#isCut ? changes[0]!.offset : first) - 1;
      const ms = Math.max(1, platform.elapsed() - start);
      this.#scaleWindow(Math.min(GROWTH, WINDOW_BYTES / this.#charge.bytes, WINDOW_MS / ms));
      return changes;
    }
  }

  [Symbol.dispose](): void {
    this.#charge.release();
  }

  get #boundary(): number {
    return this.#parts.reader.boundaryOf([this.#range.table]);
  }

  /** Each such window may fold from the first batch again. So only memory limits their length, and not time. */
  *#recomputedWindow(first: number): Steps<readonly StoredChange[]> {
    try {
      const changes = yield* this.#scan(first);
      const reached = this.#isCut ? changes[0]!.offset : first;
      const growth = Math.min(GROWTH, HELD_BYTES_MAX / this.#charge.bytes);
      this.#length = Math.ceil((this.#last + 1 - reached) * growth);
      this.#last = reached - 1;
      return changes;
    } catch (error) {
      if (isOvertaken(error, this.#parts, first)) return [];
      throw error;
    }
  }

  #clear(): void {
    this.#charge.resize(0);
    this.#held = [];
    this.#isCut = false;
  }

  #scaleWindow(factor: number): void {
    this.#length = Math.min(Math.max(Math.round(this.#length * factor), this.#lengthMin), WINDOW_MAX);
  }

  /** Undefined if another window must be tried. */
  *#tryWindow(first: number): Steps<readonly StoredChange[] | undefined> {
    try {
      if ((this.#isBusy ??= yield* this.#hasManyVersions())) return yield* this.#checkedScan(first);
      const changes = yield* this.#lookUp(first);
      if (changes !== undefined || this.#length <= WINDOW_MIN) return changes ?? (yield* this.#checkedScan(first));
      this.#scaleWindow(1 / GROWTH);
      return undefined;
    } catch (error) {
      if (isOvertaken(error, this.#parts, first)) return undefined;
      if (!(error instanceof MemoirError) || error.code !== 'ProjectionStale') throw error;
      if (this.#range.acceptsStale === true) return yield* this.#scan(first);
      if (first === this.#last) throw incompleteError('ProjectionStale', first + 1);
      // The later half may be complete, and enough for the reader.
      this.#length = Math.floor((this.#last + 1 - first) / 2);
      return undefined;
    }
  }

  *#checkedScan(first: number): Steps<readonly StoredChange[]> {
    const { table, acceptsStale = false } = this.#range;
    const changes = yield* this.#scan(first);
    const past = acceptsStale ? undefined : internalsOf(this.#parts.store)[PAST]?.();
    if (past !== undefined) yield* settled(past.checkHistory(table, { from: first, to: this.#last }, changes));
    return changes;
  }

  *#hasManyVersions(): Steps<boolean> {
    const { reader, scheduler } = this.#parts;
    const { table, key } = this.#range;
    let changed = 0;
    for (let offset = reader.states.head; changed < BUSY_SAMPLES; offset -= SAMPLE_DISTANCE) {
      if (scheduler.isDue()) yield;
      if (offset <= this.#boundary) break;
      const before = reader.states.viewAt(offset - 1);
      if (before === undefined) break;
      if (before[table]!.get(key) !== reader.states.viewAt(offset)![table]!.get(key)) changed++;
    }
    return changed === BUSY_SAMPLES;
  }

  /** Undefined if the lookup takes too much time or memory. */
  *#lookUp(first: number): Steps<readonly StoredChange[] | undefined> {
    const { store, reader, scheduler } = this.#parts;
    const { table, key } = this.#range;
    const controller = new AbortController();
    const cancelTimer = startTimer(LOOKUP_MS, () => controller.abort());
    const reading = store.history(table, key, { from: first, to: this.#last, signal: controller.signal });
    const inTime = Promise.resolve(reading)
      .finally(cancelTimer)
      .catch((error: unknown) => {
        const isTooLarge = error instanceof MemoirError && error.reason === 'PastTooLarge';
        if (!controller.signal.aborted && !isTooLarge) throw error;
      });
    const changes = (yield* settled(inTime)) as readonly StoredChange[] | undefined;
    const isInMemory = reader.states.viewAt(first - 1) !== undefined;
    for (const change of changes ?? []) {
      if (scheduler.isDue()) yield;
      this.#hold(change, isInMemory);
    }
    return changes && this.#held;
  }

  *#scan(first: number): Steps<readonly StoredChange[]> {
    const isInMemory = first > this.#boundary && this.#parts.reader.states.viewAt(first - 1) !== undefined;
    const range = { ...this.#range, from: first, to: this.#last };
    yield* scanRow(this.#parts, this.#request, range, (change) => this.#hold(change, isInMemory));
    return this.#held;
  }

  /**
   * Keeps a change, and drops the oldest beyond the size limit. Rows shared with an in-memory state are not counted.
   */
  #hold(change: StoredChange, isInMemory: boolean): void {
    const bytesOf = (one: StoredChange): number => CHANGE_BYTES + sizeOf(isInMemory ? one.meta : one);
    let bytes = this.#charge.bytes + bytesOf(change);
    while (bytes > HELD_BYTES_MAX && this.#held.length > 0) {
      bytes -= bytesOf(this.#held.shift()!);
      this.#isCut = true;
    }
    this.#held.push(change);
    this.#charge.resize(bytes);
  }
}

/** @param first the oldest batch that can be read */
function incompleteError(code: 'OffsetCompacted' | 'ProjectionStale', first: number): ProblemError {
  const detail = `the history before batch ${first} cannot be read: for the rest, pass "oldest" as from`;
  return new ProblemError(410, { code, detail, path: 'from' });
}

/** True if a read has failed because the store no longer has a part of the past. */
export function isUnreadable(error: unknown): boolean {
  return problemOf(error).status === 410;
}

/** True if a read has failed because retention has removed the batch at an offset meanwhile. */
function isOvertaken(error: unknown, { store }: ServerParts, offset: number): boolean {
  return error instanceof MemoirError && error.code === 'OffsetCompacted' && offset < store.retainedFrom;
}
