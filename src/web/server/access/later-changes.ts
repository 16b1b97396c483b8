// Finds out what has happened to rows between a past state and the present one, for the rules of one request.
//
// There are two sources, which give the same answers. The history of one key is cheap for a few rows of a long log. A
// scan of the batches is cheap for many rows, and is the only way to find deleted rows by other fields than their key.
// Histories are read until they have taken as long as a scan would, so the cost is about that of the better choice.

import { idBytes, idOfAll } from '../../../query/facade.js';
import type { HistoryStamp } from '../../../core/facade.js';
import { platform, type AnyBatch, type Steps } from '../../../core/facade.js';
import type { ReadParts } from '../reads/read-parts.js';
import { RowVersions } from '../reads/row-versions.js';
import { scanBatches, scanRow, type BatchRange, type StoredChange } from '../reads/scan-changes.js';
import type { Charge } from '../resources/memory-account.js';
import type { Requester } from '../resources/state-reader.js';
import { keyIn, type LinkedKey } from './link-keys.js';
import { erasureIn, type Erasure } from './past-erasures.js';
import { TableNeeds, TableTimeline } from './table-timeline.js';

/** The estimated time that a scan takes for a batch, in ms. */
const SCAN_MS = 0.004;

/** Scanning up to this many batches is always cheaper than reading the history of a key. */
const SCAN_MIN = 16;

/** The memory of a `Reading` without its entries. */
const READING_BYTES = 1000;

/** What has been found in the batches after `after`, up to `last`. */
interface Reading<A> {
  after: number;
  last: number;
  readonly found: A;
}

interface Scanned {
  readonly tables: ReadonlyMap<string, TableTimeline>;
  readonly erasures: Erasure[];
}

export class LaterChanges {
  readonly #parts: ReadParts;
  readonly #request: Requester;
  readonly #charge: Charge;
  readonly #needs = new Map<string, TableNeeds>();
  /** By the id of a table and a key. */
  readonly #histories = new Map<unknown, Reading<TableTimeline>>();
  /** The time spent reading key histories, minus the estimated cost of the scans chosen instead, in ms. */
  #historiesMs = 0;
  #scan: Reading<Scanned> | undefined;
  #head = 0;
  /** The head when the oldest of the present readings began. */
  #firstHead = Infinity;
  /** The readings are valid while this stays the same. */
  #stamp: HistoryStamp | undefined;
  #needCounts = '';

  constructor(parts: ReadParts, request: Requester) {
    this.#parts = parts;
    this.#request = request;
    this.#charge = request.charge();
  }

  /** What the access rules need to know about a table. Call `update` after adding to it. */
  needsOf(table: string): TableNeeds {
    const needs = this.#needs.get(table) ?? new TableNeeds(this.#parts.policy.allTables.get(table)!);
    this.#needs.set(table, needs);
    return needs;
  }

  /** Sets the offset of the current state. Clears the cache after an erasure, a restore, or a change in `needsOf`. */
  update(head: number): void {
    const needCounts = Array.from(this.#needs.values(), ({ size }) => size).join();
    if (this.#stamp?.isValid !== true || needCounts !== this.#needCounts) this.#forget();
    this.#stamp = this.#parts.reader.stamp();
    this.#needCounts = needCounts;
    this.#head = head;
  }

  /** Call when no state before `offset` will be requested again, so that a long stream's cache can be freed. */
  advance(offset: number): void {
    if (offset >= this.#firstHead) this.#forget();
  }

  /** A timeline that has all changes of one key after an offset. */
  *ofKey(table: string, key: readonly unknown[], after: number): Steps<TableTimeline> {
    const id = idOfAll([table, ...key]);
    let reading = this.#histories.get(id);
    if (reading !== undefined && reading.after <= after && reading.last === this.#head) return reading.found;
    const unscanned = this.#scan === undefined ? this.#head - after : this.#scan.after - after;
    const scanMs = Math.max(0, unscanned - SCAN_MIN) * SCAN_MS;
    if (scanMs <= this.#historiesMs) {
      this.#historiesMs -= scanMs;
      return (yield* this.ofAll(after)).tables.get(table)!;
    }
    if (reading === undefined) {
      this.#charge.add(READING_BYTES + idBytes(id));
      this.#histories.set(id, (reading = this.#begin(after, new TableTimeline(this.#needs.get(table)!))));
    }
    const { found } = reading;
    yield* this.#extend(reading, after, (from, to) => this.#readHistory(found, table, key, { from, to }));
    return found;
  }

  /** A timeline that has all later changes of the rows that a link may lead to. @param target as in `LinkKeys` */
  *ofLink(
    table: string,
    target: LinkedKey | undefined,
    values: readonly unknown[],
    after: number,
  ): Steps<TableTimeline> {
    if (target !== undefined) return yield* this.ofKey(table, keyIn(values, target), after);
    return (yield* this.ofAll(after)).tables.get(table)!;
  }

  /** All changes after an offset. */
  *ofAll(after: number): Steps<Scanned> {
    this.#scan ??= this.#begin(after, {
      tables: new Map(Array.from(this.#needs, ([table, needs]) => [table, new TableTimeline(needs)])),
      erasures: [],
    });
    const { found } = this.#scan;
    yield* this.#extend(this.#scan, after, (from, to) =>
      scanBatches(this.#parts, this.#request, { tables: this.#testedTables, from, to }, (batches) =>
        this.#addBatches(found, batches),
      ),
    );
    return found;
  }

  [Symbol.dispose](): void {
    this.#charge.release();
  }

  /** The tables of which the rules read a field. */
  get #testedTables(): readonly string[] {
    return [...this.#needs].flatMap(([table, { size }]) => (size > 0 ? table : []));
  }

  /** How far to extend a reading backwards. If each extension may fold from the first batch, it at least doubles. */
  #extendedStart(reading: Reading<unknown>, after: number): number {
    if (after >= reading.after) return reading.after;
    const { store, reader } = this.#parts;
    if (store.retainedFrom > 1 || after >= reader.boundaryOf(this.#testedTables)) return after;
    const length = reading.last - reading.after;
    return Math.max(0, Math.min(after, reading.after - length));
  }

  #begin<A>(after: number, found: A): Reading<A> {
    this.#firstHead = Math.min(this.#firstHead, this.#head);
    return { after, last: after, found };
  }

  *#extend(reading: Reading<unknown>, after: number, read: (from: number, to: number) => Steps<void>): Steps<void> {
    const start = this.#extendedStart(reading, after);
    try {
      if (start < reading.after) yield* read(start + 1, reading.after);
      if (reading.last < this.#head) yield* read(reading.last + 1, this.#head);
    } catch (error) {
      // Discard the partial results, or a retry would add the same changes twice.
      this.#forget();
      throw error;
    }
    reading.after = start;
    reading.last = this.#head;
  }

  *#readHistory(
    timeline: TableTimeline,
    table: string,
    parts: readonly unknown[],
    { from, to }: BatchRange,
  ): Steps<void> {
    const { policy, reader, scheduler } = this.#parts;
    const start = platform.elapsed();
    const key = policy.allTables.get(table)!.bare ? parts[0] : parts;
    const add = (change: StoredChange): void => this.#charge.add(timeline.add(change, key, change));
    // The order of the changes does not matter here, so fold the recomputed ones in a single pass.
    const boundary = Math.min(to, reader.boundaryOf([table]));
    if (from <= boundary) yield* scanRow(this.#parts, this.#request, { table, key, from, to: boundary }, add);
    using versions = new RowVersions(this.#parts, this.#request, {
      table,
      key,
      from: Math.max(from, boundary + 1),
      to,
      // As the scan of `ofAll` does.
      acceptsStale: true,
    });
    for (let changes; (changes = yield* versions.older()) !== undefined;) {
      for (const change of changes) {
        if (scheduler.isDue()) yield;
        add(change);
      }
    }
    this.#historiesMs += platform.elapsed() - start;
  }

  *#addBatches({ tables, erasures }: Scanned, batches: readonly AnyBatch[]): Steps<void> {
    for (const batch of batches) {
      erasures.push(...erasureIn(batch, this.#parts, this.#needs));
      for (const change of batch.changes) {
        if (this.#parts.scheduler.isDue()) yield;
        const bytes = tables.get(change.table)?.add(batch, change.key, change) ?? 0;
        if (bytes > 0) this.#charge.add(bytes);
      }
    }
  }

  #forget(): void {
    this.#histories.clear();
    this.#historiesMs = 0;
    this.#scan = undefined;
    this.#firstHead = Infinity;
    this.#charge.resize(0);
  }
}
