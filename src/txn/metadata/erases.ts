import { createBatch, type AnyBatch } from '../../log/batch.js';
import { erasedTables, erasesOf } from '../../log/erasure/erasure-batch.js';
import { erasureOffset } from '../../log/system-catalog/erasures.js';
import { MemoirError } from '../../platform/errors.js';
import type { BatchSource } from './find-batch.js';

/** Strips `meta.erases.old` before a batch is logged. These values are for replicas, and can exceed the size limit. */
export function withoutOldValues(batch: AnyBatch): AnyBatch {
  const erases = erasesOf(batch);
  if (erases === undefined) return batch;
  const { old: _, ...stored } = erases;
  return createBatch({ ...batch, meta: { ...batch.meta, erases: stored } });
}

/** The batches of a store, and its metadata including the batches that are not in the log yet. */
export interface ErasureSource {
  readonly metadata: { readonly sequences: ReadonlyMap<string, number> };
  readonly committer: BatchSource;
  readonly log: BatchSource;
}

/** The offset of the newest erasure; 0 if there has been none. */
export function lastErasure({ metadata }: Pick<ErasureSource, 'metadata'>): number {
  return erasureOffset(metadata.sequences) ?? 0;
}

/**
 * Finds an erasure after an offset that has changed a table which was read. Its batch does not say which rows and index
 * keys are gone, so any read of the table conflicts with it.
 *
 * @param tablesRead called only if there has been an erasure
 */
export function erasureConflict(source: ErasureSource, since: number, tablesRead: () => readonly string[]) {
  const last = lastErasure(source);
  if (last <= since) return undefined;
  const read = new Set(tablesRead());
  for (let offset = last; read.size > 0 && offset > since; offset--) {
    const batch = source.committer.find(offset) ?? source.log.find(offset);
    const table = (batch === undefined ? [...read] : erasedTables(batch)).find((name) => read.has(name));
    if (table !== undefined) return { table, offset };
  }
  return undefined;
}

/** The error for a query in `expect` that reads a table from which a batch after `since` has erased values. */
export function erasedQueryConflict(erased: { readonly table: string; readonly offset: number }, since: number) {
  const { table, offset } = erased;
  const message = `the expected query reads ${table}, from which batch ${offset} erased values after offset ${since}`;
  return new MemoirError('Conflict', `${message}: read again and retry`, { table, offset, requested: since });
}
