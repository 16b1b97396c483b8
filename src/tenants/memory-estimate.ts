import type { FullParts } from '../store/full-parts.js';
import { measureRows } from '../projections/tables/row-size.js';

// What V8 needs beside the values themselves, in bytes. `npm run bench -- stores` compares the estimate with the heap.
const STORE_BYTES = 110_000;
const INDEX_BYTES = 2000;
const ROW_BYTES = 60;
const BATCH_BYTES = 330;

/** The memory of an open store, in bytes. Only the first call reads its rows. Call between transactions. */
export function estimateMemory({ engine, log, retention }: FullParts): number {
  const { head, floor } = log;
  let bytes = STORE_BYTES + BATCH_BYTES * (head - floor + 1) + retention.versions.bytesBetween(floor - 1, head);
  for (const table of engine.tables.values()) {
    measureRows(table.rowSize, table.rows.entries());
    bytes += table.bytes + table.rowSize.current + ROW_BYTES * (table.rowCountAt(Infinity) + table.retainedVersions);
    for (const index of table.indexes) bytes += INDEX_BYTES + index.bytes + index.history.bytes;
  }
  return bytes;
}
