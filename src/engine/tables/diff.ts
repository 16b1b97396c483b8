import type { BatchReader } from '../../log/history/archive.js';
import { kindOf, type AnyChange } from '../../log/batch.js';
import { NetChanges } from '../../log/streams/net-changes.js';
import type { ResultLimit } from '../../log/history/result-limit.js';
import type { Steps } from '../../platform/async/steps.js';

/** The net changes between two offsets, as `NetChanges` lists them; inverted and reversed if `to` is before `from`. */
export function* diff(
  batches: BatchReader,
  from: number,
  to: number,
  limit?: ResultLimit,
): Steps<readonly AnyChange[]> {
  const net = new NetChanges();
  for (let offset = Math.min(from, to) + 1; offset <= Math.max(from, to); offset++) {
    const { changes } = yield* batches.at(offset);
    net.add(changes);
    limit?.merge(changes, net.byRow);
  }
  const forward = net.list();
  return from <= to ? forward : forward.map(invertChange).reverse();
}

export function invertChange({ table, key, before, after }: AnyChange): AnyChange {
  return { table, key, kind: kindOf(after, before), before: after, after: before };
}
