import { inFutureError, notKeptError, type Bound } from '../../log/position.js';
import { MemoirError } from '../../platform/errors.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import { offsetUntil } from '../../core/read-bounds.js';
import type { StoreParts } from '../../core/store-parts.js';
import type { StateHashHistory } from './state-hash-history.js';

/** Implements `stateHash`. */
export function readStateHash(
  parts: StoreParts & { readonly metadata: { readonly hash: StateHashHistory | undefined } },
  point: Bound | undefined,
): string {
  const { log, metadata, retention } = parts;
  if (metadata.hash === undefined)
    throw new MemoirError('OptionInvalid', 'the store keeps no state hash: create it with { stateHash: true }');
  const offset = point === undefined ? log.head : runStepsNow(offsetUntil(parts, point, SYNC));
  if (offset > log.head) throw inFutureError(log, offset);
  const floor = Math.min(retention.floorBeforeEviction, Math.max(metadata.hash.keptFloor, retention.compactedBefore));
  const hash = offset < floor - 1 ? undefined : metadata.hash.at(offset);
  if (hash === undefined) throw notKeptError(log, 'the state hash', offset, floor);
  return hash;
}
