import { MemoirError } from '../../platform/errors.js';
import { heap, HEAP_SHARE, isTooMuchForHeap } from '../../platform/runtime/heap.js';
import type { PendingBatch } from './pending-batch.js';

const DEFAULT_BYTES_MAX = 2 ** 26;

/** The memory of a waiting call beside its rows: the batch, its promises and its encoded form, in bytes. */
const CALL_BYTES = 1500;

/** Limits the total size of pending batches. A small batch takes far more memory than its encoded size. */
export class PendingSize {
  /** The total size of the encoded batches. */
  bytes = 0;
  #memory = 0;
  readonly #bytesMax: number | undefined;

  /** @param bytesMax `pendingBytesMax`, if the program has set it */
  constructor(bytesMax: number | undefined) {
    this.#bytesMax = bytesMax;
  }

  add({ body, bytes }: PendingBatch, sign = 1): void {
    this.bytes += sign * body.length;
    this.#memory += sign * (CALL_BYTES + bytes);
  }

  remove(batches: readonly PendingBatch[]): void {
    for (const batch of batches) this.add(batch, -1);
  }

  /** @throws `PendingFull` */
  check(): void {
    const limit = this.#bytesMax ?? DEFAULT_BYTES_MAX;
    if (this.bytes > limit) throw pendingFullError(this.bytes, limit, `pendingBytesMax is ${limit}`);
    if (this.#bytesMax === undefined && isTooMuchForHeap(this.#memory))
      throw pendingFullError(this.#memory, Math.floor(HEAP_SHARE * heap.limit), 'the heap is nearly full');
  }
}

function pendingFullError(actual: number, limit: number, why: string): MemoirError {
  const message = `${actual} bytes are waiting for the log, and ${why}: await earlier transactions first`;
  return new MemoirError('PendingFull', message, { limit, actual });
}
