import type { AnyBatch } from '../batch.js';
import { erasureOffset } from '../system-catalog/erasures.js';

/** The `meta.erases` of a batch that has erased a row. */
export interface Erases {
  readonly table: string;
  /** Absent if the whole row is gone. */
  readonly key?: unknown;
  readonly fields?: readonly string[];
  /** If a whole row was erased: the table's row count afterwards. A replica with more has missed the erasure. */
  readonly rows?: number;
  /** The row counts of the other tables whose history has changed. Absent if there are none. */
  readonly others?: Readonly<Record<string, number>>;
  /** If only fields were erased: the tables of projections that have lost whole rows. Absent if there are none. */
  readonly removedFrom?: readonly string[];
  /** What replicas have to erase. It is never written to a log. */
  readonly old?: unknown;
}

/** The `meta.erases` of a batch that was made by an erasure. Other batches may use that property name too. */
export function erasesOf({
  offset,
  sequences,
  meta,
}: Pick<AnyBatch, 'offset' | 'sequences' | 'meta'>): Erases | undefined {
  return erasureOffset(sequences) === offset ? (meta['erases'] as Erases) : undefined;
}

/** True if an erasure may have removed rows of a table. Its stored batch lacks these deletions. */
export function removesRowsOf({ fields, removedFrom = [] }: Erases, table: string): boolean {
  return fields === undefined || removedFrom.includes(table);
}

/** The tables that an erasure has changed, now or in the past; none for other batches. */
export function erasedTables(batch: AnyBatch): readonly string[] {
  const erases = erasesOf(batch);
  if (erases === undefined) return [];
  return [erases.table, ...Object.keys(erases.others ?? {}), ...batch.changes.map(({ table }) => table)];
}
