import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { AnyBatch } from '../../../log/batch.js';
import { platform } from '../../../platform/platform.js';
import { isThenable } from '../../../platform/async/promises.js';
import { runSteps } from '../../../platform/async/steps.js';
import { UntypedTableReader } from '../../../engine/views/table-reader.js';
import { HEAD_SCOPE } from '../../../projections/building/table-replacement.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import { encodedStates } from '../../../history/loader/state-sources.js';
import { EVERYTHING, type ByteSearch } from '../texts/byte-search.js';
import type { ErasureParts } from '../erasure-parts.js';
import { keyId } from '../targets/erasure-plan.js';
import type { WrittenRow } from '../older-schemas/written-rows.js';
import type { PinnedState } from '../../../engine/views/view.js';

/** Where the batches of a store are read from. */
export interface BatchSource {
  /** The oldest batch. */
  readonly floor: () => number;
  /** The batches between two offsets, inclusive. May leave out those for whose bytes `isWanted` returns false. */
  batches(from: number, to: number, isWanted: ByteSearch): AsyncIterable<AnyBatch> | Iterable<AnyBatch>;
  /** For each batch in the range, a table's rows as originally written, if that was under other definitions. */
  writtenRows?(
    table: string,
    range: Record<'floor' | 'head', number>,
    isWanted: ByteSearch,
  ): AsyncIterable<readonly WrittenRow[]>;
}

/** The batches that a store has in memory. */
export function batchesInMemory({ log }: ErasureParts): BatchSource {
  return {
    floor: () => log.floor,
    *batches(from, to, isWanted) {
      for (const batch of log.search(isWanted)) {
        if (batch.offset > to) return;
        if (batch.offset >= from) yield batch;
      }
    },
  };
}

/** Visits items one after the other, and lets other work run in between. */
export async function forEachInSlices<A>(
  items: AsyncIterable<A> | Iterable<A>,
  visit: (item: A) => unknown = () => undefined,
): Promise<void> {
  const slice = new TimeSlice(platform);
  for await (const item of items) {
    const visited = visit(item);
    if (isThenable(visited)) await visited;
    if (slice.isDue()) await slice.pause();
  }
}

/** Rows by table and `keyId`. */
export type RowsByTable = ReadonlyMap<string, ReadonlyMap<string, Row | undefined>>;

/** A store's state at one offset, and its history. These and all later batches stay pinned until `close`. */
export class History {
  readonly floor: number;
  readonly head: number;
  readonly tables: readonly string[];
  /** False if all data are known to have been written under the present definitions. */
  readonly hasOtherDefinitions: boolean;
  readonly #parts: ErasureParts;
  readonly #source: BatchSource;
  readonly #view: ReturnType<ErasureParts['views']['open']>;
  readonly #release: () => void;

  constructor(parts: ErasureParts, source: BatchSource) {
    const { log, views, retention } = parts;
    this.floor = source.floor();
    this.head = log.head;
    this.tables = [...parts.engine.tables.keys()];
    this.hasOtherDefinitions = (parts.settings.releases?.of().history.releases.length ?? 0) > 1;
    this.#parts = parts;
    this.#source = source;
    this.#view = views.open('erase()');
    const needed = this.floor < log.floor ? this.head + 1 : this.floor;
    const release = retention.pinBatches('erase()', () => needed);
    // Later batches stay in memory, even if the files have them: they are read while the files are replaced.
    const later = retention.pinTransaction(this.head, 'erase()');
    this.#release = () => {
      release();
      later.release();
    };
  }

  /** @throws (rejects) `StoreClosed` */
  async forEachBatch(visit: (batch: AnyBatch) => void | Promise<void>, isWanted = EVERYTHING): Promise<void> {
    if (this.floor > this.head) return;
    await forEachInSlices(this.#source.batches(this.floor, this.head, isWanted), (batch) => {
      this.#parts.streams.checkOpen();
      return visit(batch);
    });
  }

  /** Visits the versions of the rows of a table that were written under other definitions. */
  async forEachWrittenRow(table: string, visit: (row: WrittenRow) => void, isWanted: ByteSearch): Promise<void> {
    if (this.floor > this.head) return;
    await forEachInSlices(this.#source.writtenRows?.(table, this, isWanted) ?? [], (rows) => {
      for (const row of rows) visit(row);
    });
  }

  /** The tables at the head. */
  get state(): PinnedState {
    return this.#view.state;
  }

  /** A row at the head. */
  row(table: string, key: unknown): Row | undefined {
    return this.#view.reader(table).get(key);
  }

  /** The rows of a table at the head. */
  rows(table: string): Iterable<Row> {
    return this.#view.reader(table).scan();
  }

  /** The rows of tables before the oldest batch. Takes as much memory as that state, at any length of log. */
  async oldestRows(tables: readonly string[]): Promise<RowsByTable> {
    // Undefined marks a row that was inserted later and still exists.
    const oldest = new Map(tables.map((table) => [table, new Map<string, Row | undefined>()]));
    if (this.floor === 1) return oldest;
    await this.forEachBatch(({ changes }) => {
      for (const { table, key, before, after } of changes) {
        const rows = oldest.get(table);
        if (rows === undefined) continue;
        const id = keyId(table, key);
        if (!rows.has(id)) rows.set(id, before);
        else if (after === undefined && rows.get(id) === undefined) rows.delete(id);
      }
    });
    return addUnchanged(oldest, this.state);
  }

  /**
   * The rows of tables after a _conversion_: a batch at which a node has replaced them without logging the changes.
   *
   * @param isNext true for a batch that converts the same tables
   */
  async convertedRows(
    tables: readonly string[],
    offset: number,
    isNext: (batch: AnyBatch) => boolean,
  ): Promise<RowsByTable> {
    const { reconstruction, retention } = this.#parts;
    const rows = new Map(tables.map((table) => [table, new Map<string, Row | undefined>()]));
    const pacer = new TimeSlice(platform);
    let last = offset;
    for await (const batch of this.#source.batches(offset, this.head, EVERYTHING)) {
      if (batch.offset === offset) continue;
      if (isNext(batch)) break;
      for (const { table, key, before } of batch.changes)
        if (rows.get(table)?.has(keyId(table, key)) === false) rows.get(table)!.set(keyId(table, key), before);
      last = batch.offset;
      if (pacer.isDue()) await pacer.pause();
    }
    // The rows that have not changed until the next conversion are only in the snapshots of that time, if any are left.
    if (last === this.head) return addUnchanged(rows, this.state);
    const snapshots = await runSteps(encodedStates(reconstruction.parts, [], pacer));
    const known = [retention.oldestInMemory, ...snapshots.map((one) => one.offset)];
    const kept = known.filter((one) => offset <= one && one <= last).sort((a, b) => a - b)[0] ?? offset;
    const { pinned } = await runSteps(reconstruction.rebuildUnshared(kept, pacer));
    return addUnchanged(rows, pinned);
  }

  close(): void {
    this.#view.close();
    this.#release();
  }
}

/** Completes the rows that are known from their next change by the other rows of a later state. */
async function addUnchanged(
  known: Map<string, Map<string, Row | undefined>>,
  { tables, version }: PinnedState,
): Promise<RowsByTable> {
  const scope = { ...HEAD_SCOPE, version, snapshotVersion: () => version };
  for (const [name, rows] of known) {
    const table = tables.get(name)!;
    await forEachInSlices(new UntypedTableReader(table, scope).scan(), (row) => {
      const id = keyId(name, table.keyOf(row));
      if (!rows.has(id)) rows.set(id, row);
    });
  }
  return known;
}
