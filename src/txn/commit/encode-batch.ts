import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogCaps } from '../../log/byte-log.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import type { BatchFormat } from '../../log/format/batch-schema.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import { MemoirError } from '../../platform/errors.js';

/**
 * The size limit for a batch. The higher limit applies to a rebuild, recognized by its `meta.projection` and recorded
 * version, and to an erasure, which can rewrite all rows of a rebuilt projection.
 */
export function sizeLimitOf(batch: AnyBatch, { bodyBytesMax, rebuildBytesMax }: LogCaps): number {
  const name = batch.meta['projection'];
  const isRebuild = typeof name === 'string' && projectionStatus(batch.sequences, name) === 'current';
  return isRebuild || erasesOf(batch) !== undefined ? (rebuildBytesMax ?? bodyBytesMax) : bodyBytesMax;
}

/** @param limit the most bytes that the log accepts @throws `BatchTooLarge` */
export function encodeBatch(batch: AnyBatch, { encoder }: BatchFormat, limit: number): Uint8Array {
  let body: Uint8Array;
  try {
    body = encoder.encode(batch);
  } catch (error) {
    throw toMemoirError(error, 'the batch');
  }
  if (body.length <= limit) return body;
  throw new MemoirError(
    'BatchTooLarge',
    `the batch has ${body.length} bytes, and the log accepts at most ${limit}: split the transaction`,
    { limit, actual: body.length },
  );
}

/** What `encodeBatch` would throw. */
export function encodingError(batch: AnyBatch, format: BatchFormat, limit: number): MemoirError | undefined {
  try {
    return void encodeBatch(batch, format, limit);
  } catch (error) {
    return error as MemoirError;
  }
}
