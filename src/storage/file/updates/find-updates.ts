import { ByteReader, readBranch } from '../../../codecs/bytes/byte-reader.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { skipToChanges } from '../../../log/format/packed-head.js';
import type { RowSkippers } from './packed-schema.js';

/** The least sizes for packing, in bytes. Tests lower them. */
export const PACKED_BYTES_MIN = {
  /** Packing a smaller body saves little, and makes a replay slower by more than that. */
  body: 448,
  /** Edits would not make a smaller row shorter. */
  row: 24,
  /** A reference to a smaller row would save too little to be worth a read. */
  base: 64,
};

/** The positions of an update. One byte, the branch of a union, stands before each row. */
export interface FoundUpdate {
  readonly table: number;
  readonly start: number;
  readonly before: number;
  readonly after: number;
  readonly end: number;
}

/**
 * Finds the updates of a whole body that are worth packing. It stops at a row that it cannot skip, and finds nothing in
 * bytes that are not a batch.
 */
export function findUpdates(bytes: Uint8Array, start: number, end: number, skippers: RowSkippers): FoundUpdate[] {
  const from = new ByteReader(bytes, start, end);
  const updates: FoundUpdate[] = [];
  try {
    skipToChanges(from);
    for (let count = from.count(); count > 0; count--) {
      const { at } = from;
      const table = readBranch(from, skippers.length);
      const skip = skippers[table];
      if (skip === undefined) break;
      const before = readBranch(from, 2) === 1 ? from.at : undefined;
      if (before !== undefined) skip(from);
      if (readBranch(from, 2) === 0) continue;
      const after = from.at;
      skip(from);
      if (from.at > end) return [];
      if (before !== undefined && from.at - after >= PACKED_BYTES_MIN.row)
        updates.push({ table, start: at, before, after, end: from.at });
    }
    return updates;
  } catch (error) {
    if (error instanceof ValueError) return [];
    throw error;
  }
}
