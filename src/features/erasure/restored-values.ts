import { isSameLog } from '../../log/lineage.js';
import type { Position } from '../../log/position.js';
import { erasureOffset } from '../../log/system-catalog/erasures.js';
import type { ErasureParts } from './erasure-parts.js';

/** Warns if restoring a snapshot undoes an erasure. Call before the restore, which discards the erasure's record. */
export function warnOfUndoneErasure({ log, metadata, settings }: ErasureParts, snapshot: Position): void {
  const offset = erasureOffset(metadata.sequences) ?? 0;
  if (offset <= snapshot.offset || !isSameLog(snapshot.lineage, log.lineage)) return;
  const message = (): string =>
    `the restored snapshot of offset ${snapshot.offset} is older than the erasure in batch ${offset}, so erased ` +
    'values are back: repeat the erasures since then. If your code does that, pass `undoErasures: true` to `restore`';
  settings.warn('ErasureUndone', { offset }, message);
}
