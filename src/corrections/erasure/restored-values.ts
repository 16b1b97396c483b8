import { isSameLog } from '../../log/lineage.js';
import type { Position } from '../../log/position.js';
import { erasureOffset } from '../../log/system-catalog/erasures.js';
import { MemoirError } from '../../platform/errors.js';
import type { ErasureParts } from './erasure-parts.js';

/** @throws `ErasureUndone` if restoring a snapshot would undo an erasure */
export function refuseUndoneErasure({ log, metadata }: ErasureParts, snapshot: Position): void {
  const offset = erasureOffset(metadata.sequences) ?? 0;
  if (offset <= snapshot.offset || !isSameLog(snapshot.lineage, log.lineage)) return;
  const message =
    `the snapshot of offset ${snapshot.offset} is older than the erasure in batch ${offset}, so it would bring ` +
    'erased values back. Restore a newer one, or pass `undoErasures: true` to `restore` and then repeat the erasures';
  throw new MemoirError('ErasureUndone', message, { reason: 'ErasureUndone', offset });
}
