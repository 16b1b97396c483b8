import { compactedError, inFutureError, offsetOf, type Position } from '../../log/position.js';
import { MemoirError } from '../../platform/errors.js';
import type { StoreParts } from '../../core/store-parts.js';
import type { StateHashHistory } from './state-hash-history.js';

/** Implements `stateHash`. */
export function readStateHash(
  { log, metadata, retention }: StoreParts & { readonly metadata: { readonly hash: StateHashHistory | undefined } },
  point: number | Position | undefined,
): string {
  if (metadata.hash === undefined)
    throw new MemoirError('OptionInvalid', 'the store keeps no state hash: create it with { stateHash: true }');
  const offset = point === undefined ? log.head : offsetOf(log, point);
  if (offset > log.head) throw inFutureError(log, offset);
  const hash = offset < retention.oldestState ? undefined : metadata.hash.at(offset);
  if (hash === undefined) throw compactedError(log, offset, retention.oldestState + 1);
  return hash;
}
