import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { isRowMismatch } from '../../codecs/evolution/row-converter.js';
import type { StoredBatch } from '../../snapshots/encoding/stored-batches.js';
import type { AnyBatch } from '../../log/batch.js';
import { readBatchHead } from '../../log/format/batch-coder.js';
import type { FullParts } from '../full-parts.js';

/**
 * Decodes a batch that the loaded snapshot covers. If one of its rows does not fit, as after a rollback, the history in
 * memory begins after it: the read that needs the batch fails, not the opening.
 */
export function decodeOrSkip({ log, retention }: FullParts, stored: StoredBatch): AnyBatch | undefined {
  try {
    return stored.decode();
  } catch (error) {
    if (!isRowMismatch(error)) throw error;
    log.clear({ head: stored.offset, lastAt: readBatchHead(new ByteReader(stored.body)).at });
    retention.reset();
    return undefined;
  }
}
