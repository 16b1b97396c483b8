import { MemoirError, show } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import { erasedTables, erasesOf, removesRowsOf, type Erases } from '../erasure/erasure-batch.js';
import { correctionOffset } from '../system-catalog/erasures.js';
import { isFiltered, selectsChanges, type AnyFilter, type BatchFilter } from './change-filter.js';
import type { StreamGuard } from './stream-guard.js';

export interface ErasureOptions extends AnyFilter {
  readonly label?: string;
  readonly markers?: boolean;
  readonly erasures?: 'handled' | 'replicate';
}

export interface ErasureReader {
  /** Erasures before this offset cannot affect rows that the reader has received. */
  readonly firstRelevantOffset: number;
  readonly warn: Warn;
  readonly guard: StreamGuard | undefined;
  /** The tables of the store. */
  readonly tables: ReadonlySet<string>;
}

/** Extends the filter of a stream: only replicas get erased values, and a reader that misses an erasure is reported. */
export function withErasures(narrow: BatchFilter, options: ErasureOptions, reader: ErasureReader): BatchFilter {
  const { erasures, markers } = options;
  if (![undefined, 'handled', 'replicate'].includes(erasures))
    throw new MemoirError('OptionInvalid', `erasures must be 'handled' or 'replicate', got ${show(erasures)}`);
  if (erasures === 'replicate') return narrow;
  const lacksErasureHandling = erasures === undefined && markers !== true;
  const { guard } = reader;
  return (whole) => {
    let batch = narrow(whole);
    if (batch !== undefined && guard?.hasErasedRows(whole) === true) batch = guard.hide(batch, whole);
    // A background projection does not record which of its tables an erasure has changed.
    else if (lacksErasureHandling && correctionOffset(whole.sequences) === whole.offset)
      warnOfMissed(whole.offset, [...reader.tables], options, reader);
    const erases = erasesOf(whole);
    if (erases === undefined) return batch;
    // The reader misses the erasure if it is filtered out, or read from history: only a live batch has the deletions.
    const isMissed = (table: string): boolean =>
      batch === undefined || (erases.old === undefined && removesRowsOf(erases, table));
    if (lacksErasureHandling) warnOfMissed(whole.offset, erasedTables(whole).filter(isMissed), options, reader);
    if (batch === undefined || erases.old === undefined) return batch;
    return { ...batch, meta: { ...batch.meta, erases: withoutValues(batch.meta['erases'] as Erases) } };
  };
}

/**
 * True if a stream can continue after an erasure by memoir 0.13 or earlier has changed a cluster's lineage: it has no
 * rows, or its markers report the erasure. A replica cannot, since it needs the erased values.
 */
export function continuesAfterErasure(options: ErasureOptions): boolean {
  const { tables, markers, erasures } = options;
  const hasRows = tables?.length !== 0 && (selectsChanges(options) || !isFiltered(options));
  return erasures !== 'replicate' && (markers === true || !hasRows);
}

function withoutValues(erases: Erases): Erases {
  const { old: _, key, ...rest } = erases;
  return rest.fields === undefined ? rest : { ...rest, key };
}

function warnOfMissed(offset: number, tables: readonly string[], options: ErasureOptions, reader: ErasureReader): void {
  const { firstRelevantOffset, warn } = reader;
  if (offset < firstRelevantOffset || (isFiltered(options) && !selectsChanges(options))) return;
  const table = tables.find((name) => options.tables?.includes(name) ?? true);
  if (table === undefined) return;
  const message = (): string =>
    `${nameOf(options)} does not get the rows of ${table} that batch ${offset} has erased, so a copy keeps them. ` +
    'Pass `markers: true`, and compare the copy with the store at `meta.erases` and at a marker with `erasure`. If ' +
    "the reader keeps no copy, pass `erasures: 'handled'`";
  warn('ErasureMissed', { path: nameOf(options), table, offset }, message);
}

export function nameOf({ label }: ErasureOptions): string {
  return label === undefined ? 'a stream' : `the stream ${label}`;
}
