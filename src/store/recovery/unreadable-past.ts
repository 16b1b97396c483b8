import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { isRowMismatch, type RowMismatch } from '../../codecs/evolution/row-converter.js';
import type { StoredBatch } from '../../features/encoding/stored-batches.js';
import type { AnyBatch } from '../../log/batch.js';
import { readBatchHead } from '../../log/format/batch-coder.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullParts } from '../full-parts.js';

/**
 * Decodes a batch that the loaded snapshot covers. If one of its rows does not fit, as after a rollback, the history in
 * memory begins after it: the read that needs the batch fails, not the opening.
 *
 * @throws `SchemaIncompatible` if the log retains only the batches in memory, and so would delete the others early
 */
export function decodeOrSkip({ settings, log, retention }: FullParts, stored: StoredBatch): AnyBatch | undefined {
  try {
    return stored.decode();
  } catch (error) {
    if (!isRowMismatch(error)) throw error;
    if (settings.retain === 'window') throw needsRetain(error);
    log.clear({ head: stored.offset, lastAt: readBatchHead(new ByteReader(stored.body)).at });
    retention.reset();
    return undefined;
  }
}

function needsRetain({ code, message, reason, reasons, table, key, path }: RowMismatch): MemoirError {
  const advice = 'That is done, but `keep` loads the old row: also set `retain`, for example to the value of `keep`';
  return new MemoirError(code, `${message}. ${advice}`, { ...(reason && { reason }), reasons, table, key, path });
}
