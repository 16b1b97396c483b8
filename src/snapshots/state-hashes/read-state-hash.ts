import type { AnyBatch } from '../../log/batch.js';
import { inFutureError, notKeptError, type Bound } from '../../log/position.js';
import { MemoirError } from '../../platform/errors.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import { offsetUntil } from '../../core/read-bounds.js';
import type { StoreParts } from '../../core/store-parts.js';
import type { StateHashHistory } from './state-hash-history.js';

interface HashedMetadata {
  readonly hash: StateHashHistory | undefined;
  hashAfter(batches: readonly AnyBatch[]): string;
}

/** Implements `stateHash`. */
export function readStateHash(
  parts: StoreParts & { readonly metadata: HashedMetadata },
  point: Bound | undefined,
): string {
  const { log, metadata, retention, bodyReads } = parts;
  if (metadata.hash === undefined)
    throw new MemoirError('OptionInvalid', 'the store keeps no state hash: create it with { stateHash: true }');
  const offset = point === undefined ? bodyReads.head : runStepsNow(offsetUntil(parts, point, SYNC));
  const pending = bodyReads.visible(offset);
  if (pending.length > 0) return metadata.hashAfter(pending.map(({ batch }) => batch));
  if (offset > log.head) throw inFutureError(log, offset);
  const floor = Math.min(retention.floorBeforeEviction, Math.max(metadata.hash.keptFloor, retention.compactedBefore));
  const hash = offset < floor - 1 ? undefined : metadata.hash.at(offset);
  if (hash === undefined) throw notKeptError(log, 'the state hash', offset, floor);
  return hash;
}
