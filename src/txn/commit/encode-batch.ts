import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogCaps } from '../../log/byte-log.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import type { BatchFormat } from '../../log/format/batch-schema.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import { MemoirError } from '../../platform/errors.js';
import { withoutOldValues } from '../metadata/erases.js';

/**
 * The body that a log stores for a batch. The higher size limit applies to a rebuild, recognized by `meta.projection`
 * and its recorded version, and to an erasure, which can rewrite all rows of a rebuilt projection. Both set a sequence.
 */
export function bodyOf(batch: AnyBatch, format: BatchFormat, { bodyBytesMax, rebuildBytesMax }: LogCaps): Uint8Array {
  if (batch.sequences === undefined) return encodeBatch(batch, format, bodyBytesMax);
  const name = batch.meta['projection'];
  const isRebuild = typeof name === 'string' && projectionStatus(batch.sequences, name) === 'current';
  const limit = isRebuild || erasesOf(batch) !== undefined ? (rebuildBytesMax ?? bodyBytesMax) : bodyBytesMax;
  return encodeBatch(withoutOldValues(batch), format, limit);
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
