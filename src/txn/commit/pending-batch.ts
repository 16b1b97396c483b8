import type { AnyBatch } from '../../log/batch.js';
import type { BatchFormat } from '../../log/format/batch-schema.js';
import type { LogSharing } from './log-sharing.js';

/** A batch that is not durable yet. */
export interface PendingBatch {
  readonly batch: AnyBatch;
  readonly version: number;
  /** The approximate size of its rows and events. */
  readonly bytes: number;
  /** The part of `bytes` that is the deletion of expired rows. */
  readonly expiredBytes?: number;
  readonly body: Uint8Array;
  readonly format: BatchFormat;
}

/** The largest group of batches that is appended at once, in bytes. A single batch may be larger. */
const GROUP_BYTES = 1 << 22;

/** As many of the oldest pending batches as share a schema and fit into `GROUP_BYTES`; at least one. */
export function nextGroup(
  pending: readonly PendingBatch[],
  bodyBytesMax: number,
  sharing?: LogSharing,
): readonly PendingBatch[] {
  const [first] = pending as [PendingBatch];
  // A group must fit into one block of a shared log: if it were split, only the first block might be stored.
  const bytesMax = Math.min(GROUP_BYTES, bodyBytesMax);
  let bytes = 0;
  let count = 0;
  for (const { batch, body, format } of pending) {
    bytes += body.length + 8; // with its length, as `BlockLog` counts
    if (count > 0 && (format !== first.format || bytes > bytesMax)) break;
    if (sharing?.isSeparate(batch.offset) === true) return pending.slice(0, Math.max(1, count));
    count++;
  }
  return pending.slice(0, count);
}
