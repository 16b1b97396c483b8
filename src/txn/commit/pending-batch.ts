import type { AnyBatch } from '../../log/batch.js';
import type { BatchFormat } from '../../log/format/batch-schema.js';
import { MemoirError } from '../../platform/errors.js';
import { heap, HEAP_SHARE, isTooMuchForHeap } from '../../platform/runtime/heap.js';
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

const DEFAULT_BYTES_MAX = 2 ** 26;

/** The memory of a waiting call beside its rows: the batch, its promises and its encoded form, in bytes. */
const CALL_BYTES = 1500;

/**
 * Limits the total size of pending batches. A small batch takes far more memory than its encoded size. The deletion of
 * expired rows does not count: no caller can hold it back, and it is no larger than the rows that the store had.
 */
export class PendingSize {
  /** The total size of the encoded batches. */
  bytes = 0;
  /** The part of `bytes` that counts against the limit. */
  #counted = 0;
  #memory = 0;
  readonly #bytesMax: number | undefined;

  /** @param bytesMax `pendingBytesMax`, if the program has set it */
  constructor(bytesMax: number | undefined) {
    this.#bytesMax = bytesMax;
  }

  add({ body, bytes, expiredBytes = 0 }: PendingBatch, sign = 1): void {
    this.bytes += sign * body.length;
    this.#counted += sign * (expiredBytes === 0 ? body.length : Math.ceil(body.length * (1 - expiredBytes / bytes)));
    this.#memory += sign * (CALL_BYTES + bytes - expiredBytes);
  }

  remove(batches: readonly PendingBatch[]): void {
    for (const batch of batches) this.add(batch, -1);
  }

  /** @throws `PendingFull` */
  check(): void {
    const limit = this.#bytesMax ?? DEFAULT_BYTES_MAX;
    if (this.#counted > limit) throw pendingFullError(this.#counted, limit, `pendingBytesMax is ${limit}`);
    if (this.#bytesMax === undefined && isTooMuchForHeap(this.#memory))
      throw pendingFullError(this.#memory, Math.floor(HEAP_SHARE * heap.limit), 'the heap is nearly full');
  }
}

function pendingFullError(actual: number, limit: number, why: string): MemoirError {
  const message = `${actual} bytes are waiting for the log, and ${why}: await earlier transactions first`;
  return new MemoirError('PendingFull', message, { limit, actual });
}
