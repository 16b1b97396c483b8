// The recomputed parts of `history` and `diff`, and of the batches that servers and tools scan.

import { sizeOf } from '../../codecs/values/plain-data.js';
import { allowsIncomplete } from '../../core/read-bounds.js';
import type { DiffQuery, HistoryQuery } from '../../engine/history/past-source.js';
import { changeIn, rowChangeOf, type AnyRowChange, type RowRef } from '../../engine/history/row-history.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { Abort } from '../../platform/async/abort.js';
import type { Steps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { incompleteDiffError } from '../../projections/stale-history.js';
import type { PastStateParts } from '../past-states-feature.js';
import { SlicedRead } from '../sliced-read.js';
import { RecomputedTables } from './recomputed-tables.js';

/** Gives batches the changes that the past states of some tables show. Dispose of it, so that its work is cached. */
export interface BatchConverter extends Disposable {
  /** The memory that it holds. It grows while `convert` runs. */
  readonly bytes: number;
  /**
   * It is fastest for ascending batches. The changes of other tables stay as the caller has read them.
   *
   * @throws `ProjectionStale` with the reason `NotRecomputable`, `ProjectionFailed`, `WaitAborted`, `LineageChanged`
   */
  convert(batches: readonly AnyBatch[], tables: readonly string[]): Steps<readonly AnyBatch[]>;
}

export function batchConverter(parts: PastStateParts, signal: Abort | undefined): BatchConverter {
  const read = new SlicedRead(parts, signal);
  const recomputed = new RecomputedTables(parts, read.pacer);
  const reader = parts.retained.reader(read.pacer);
  function* convertAll(batches: readonly AnyBatch[], tables: readonly string[]): Steps<readonly AnyBatch[]> {
    const converted: AnyBatch[] = [];
    recomputed.refresh();
    for (const batch of batches) {
      const folded = tables.filter((table) => batch.offset <= recomputed.plan.boundaryOf(table));
      // Fold the stored batch: the caller's may be filtered or older than an erasure, and the result is cached.
      const own = folded.length > 0 && (yield* recomputed.convert(yield* reader.at(batch.offset), folded));
      converted.push(own === false ? batch : withChangesOf(folded, own, batch));
    }
    return converted;
  }
  return {
    get bytes() {
      return recomputed.bytes;
    },
    convert: (batches, tables) => read.steps(() => convertAll(batches, tables)),
    [Symbol.dispose]: () => recomputed.close(),
  };
}

function withChangesOf(tables: readonly string[], from: AnyBatch, batch: AnyBatch): AnyBatch {
  const kept = batch.changes.filter(({ table }) => !tables.includes(table));
  return { ...batch, changes: [...kept, ...from.changes.filter(({ table }) => tables.includes(table))] };
}

/**
 * The changes of a row in batches up to the boundary of its table.
 *
 * @throws `ProjectionStale` if they cannot be recomputed
 */
export function* recomputedHistory(
  parts: PastStateParts,
  { table, key }: RowRef,
  { from, to, isExplicit, limit }: HistoryQuery,
  pacer: Pacer,
): Steps<readonly AnyRowChange[]> {
  const recomputed = new RecomputedTables(parts, pacer);
  const batches = parts.retained.reader(pacer);
  const tables = [table.name];
  const found: AnyRowChange[] = [];
  try {
    for (let offset = from; offset <= to; offset++) {
      const batch = yield* recomputed.convert(yield* batches.at(offset), tables);
      const change = changeIn(batch, table, key);
      if (change === undefined) continue;
      found.push(rowChangeOf(batch, change.before, change.after));
      limit?.add(sizeOf(change.after) + sizeOf(batch.meta));
    }
    return found;
  } catch (error) {
    const isRefusal = error instanceof MemoirError && error.reason === 'NotRecomputable';
    if (isRefusal && !isExplicit && allowsIncomplete(parts)) return [];
    throw error;
  } finally {
    recomputed.close();
  }
}

/** Reads the batches of a diff. It throws for a table that cannot be recomputed. */
export class RecomputedBatches implements BatchReader {
  readonly #parts: PastStateParts;
  readonly #recorded: BatchReader;
  readonly #recomputed: RecomputedTables;
  readonly #refused = new Set<string>();
  #tables: readonly string[];

  constructor(parts: PastStateParts, { from, tables }: DiffQuery, pacer: Pacer) {
    this.#parts = parts;
    this.#recorded = parts.retained.reader(pacer);
    this.#recomputed = new RecomputedTables(parts, pacer);
    this.#tables = this.#recomputed.plan.foldedAt(from).filter((table) => tables?.has(table) ?? true);
  }

  at(offset: number): Steps<AnyBatch> {
    return this.#tables.length === 0 ? this.#recorded.at(offset) : this.#convertedAt(offset);
  }

  /** Removes the changes of the tables that were refused, which only the rules of version 0 allow. */
  withoutRefused(changes: readonly AnyChange[]): readonly AnyChange[] {
    return this.#refused.size === 0 ? changes : changes.filter(({ table }) => !this.#refused.has(table));
  }

  close(): void {
    this.#recomputed.close();
  }

  *#convertedAt(offset: number): Steps<AnyBatch> {
    return yield* this.#recomputed.convert(yield* this.#recorded.at(offset), this.#tables, (error, table) => {
      if (!allowsIncomplete(this.#parts)) throw incompleteDiffError(table, error.projection!, error);
      this.#refused.add(table);
      this.#tables = this.#tables.filter((other) => other !== table);
    });
  }
}
