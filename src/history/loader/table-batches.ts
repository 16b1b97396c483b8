import type { BatchReader } from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { Steps } from '../../platform/async/steps.js';
import { binarySearch } from '../../platform/collections/binary-search.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { LoadedRows } from './loaded-rows.js';
import { THRESHOLDS } from './thresholds.js';
import type { PastChanges } from './shared-keys.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';

/** The result of a search. */
interface Searched {
  readonly from: number;
  readonly to: number;
  /** Undefined if all batches have to be read. */
  readonly offsets: readonly number[] | undefined;
  readonly reader: BatchReader;
}

/**
 * Reads the batches that may change some tables, oldest first, and skips the others if the log has an index.
 * The batches may lack their `meta`, their events, and the changes of other tables.
 */
export class TableBatches {
  readonly tables: readonly string[];
  /** Reads any batch, for its changes of the tables. */
  readonly reader: BatchReader;
  readonly #retained: RetainedLog;
  readonly #pacer: Pacer;
  #searched: Searched | undefined;

  constructor(
    retained: RetainedLog,
    tables: readonly string[],
    pacer: Pacer,
    updates: Pick<BatchSelection, 'updateFilters' | 'withoutBefore'> = {},
  ) {
    this.tables = tables;
    this.#retained = retained;
    this.#pacer = pacer;
    this.reader = retained.reader(pacer, undefined, { tables, events: [], withoutMeta: true, ...updates });
  }

  /** A fast path for `first`. Undefined unless all batches are being read, and this one is ready. */
  find(offset: number): AnyBatch | undefined {
    const searched = this.#searched;
    if (searched === undefined || searched.offsets !== undefined) return undefined;
    return offset >= searched.from && offset <= searched.to ? searched.reader.find?.(offset) : undefined;
  }

  /** The first batch in [from, to] that may change the tables. */
  *first(from: number, to: number): Steps<AnyBatch | undefined> {
    for (let next = from; next <= to && this.tables.length > 0; next = this.#searched.to + 1) {
      if (this.#searched === undefined || next < this.#searched.from || next > this.#searched.to)
        this.#searched = yield* this.#search(next, Math.min(to, next + THRESHOLDS.searchedMax - 1));
      const { offsets, reader } = this.#searched;
      const found = offsets === undefined ? next : offsets[binarySearch(0, offsets.length, (i) => offsets[i]! >= next)];
      if (found !== undefined) return found > to ? undefined : (reader.find?.(found) ?? (yield* reader.at(found)));
    }
    return undefined;
  }

  /** Adds the changes of the tables between two states to `net`, oldest first. */
  *collect(from: number, to: number, rows: LoadedRows, net: PastChanges): Steps<void> {
    const tables = new Set(this.tables);
    const last = Math.max(from, to);
    for (let batch = yield* this.first(Math.min(from, to) + 1, last); batch !== undefined;) {
      const changes = batch.changes.filter(({ table }) => tables.has(table));
      net.add(rows.changes(changes));
      batch = this.find(batch.offset + 1) ?? (yield* this.first(batch.offset + 1, last));
    }
  }

  *#search(from: number, to: number): Steps<Searched> {
    const retained = this.#retained;
    const archive = to - from < THRESHOLDS.scannedMax ? undefined : retained.archive;
    const found = archive && (yield* archive.batchesOfTables(this.tables, { from, to }, this.#pacer));
    // Check that the range is still retained: the index silently omits batches that were removed meanwhile.
    retained.checkBatch(from, this.#pacer);
    const reader = found?.reader === undefined ? this.reader : retained.reader(this.#pacer, found.reader);
    return { from, to, offsets: found?.offsets, reader };
  }
}
