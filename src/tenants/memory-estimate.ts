import { memoryStats, totalBytes } from '../features/memory-budget/memory-estimate.js';
import { measureRows } from '../engine/tables/row-size.js';
import type { FullParts } from '../store/full-parts.js';

/** The memory of a store without tables, in bytes. */
const STORE_BYTES = 110_000;

/** The memory of an open store, in bytes. Only the first call reads its rows. Call between transactions. */
export function estimateMemory(parts: FullParts): number {
  for (const { rowSize, rows } of parts.engine.tables.values()) measureRows(rowSize, rows.entries());
  return STORE_BYTES + totalBytes(memoryStats(parts));
}
