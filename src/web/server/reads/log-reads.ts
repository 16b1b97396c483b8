// What histories and streams have in common.

import type { Position } from '../../../core/facade.js';
import type { RunMeter } from '../../../query/facade.js';
import { ProblemError } from '../http/problems.js';
import type { Charge } from '../resources/memory-account.js';
import { QueryMeter } from '../resources/query-meter.js';
import type { ServedStore } from '../resources/store-states.js';
import type { ServerParts } from '../route.js';

/** @throws `ProblemError` if a position belongs to another log than the store's */
export function checkLineage(store: ServedStore, point: number | Position, path: string): void {
  if (typeof point === 'number' || point.lineage === store.lineage) return;
  throw new ProblemError(410, { code: 'LineageChanged', detail: 'the position belongs to another log', path });
}

/** The offset of a state. @throws `ProblemError` unless the batches after it can be read */
export function checkedOffset(store: ServedStore, point: number | Position, path: string): number {
  checkLineage(store, point, path);
  const { head, retainedFrom } = store;
  const offset = typeof point === 'number' ? point : point.offset;
  if (offset > head)
    throw new ProblemError(409, { code: 'OffsetInFuture', detail: `the newest batch is ${head}`, path });
  if (offset < retainedFrom - 1)
    throw new ProblemError(410, { code: 'OffsetCompacted', detail: `the oldest batch is ${retainedFrom}`, path });
  return offset;
}

/** The state before a batch. */
export function stateBefore(batch: number | Position): number | Position {
  return typeof batch === 'number' ? Math.max(0, batch - 1) : { ...batch, offset: Math.max(0, batch.offset - 1) };
}

/** A meter for the rules of a history or a stream. The user cannot ask for a smaller batch, so it has no time limit. */
export function untimedMeter({ scheduler, limits }: ServerParts, charge: Charge): RunMeter {
  return new QueryMeter({ scheduler, limits: { ...limits, msPerQuery: Infinity } }, charge);
}
