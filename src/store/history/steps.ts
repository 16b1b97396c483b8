import type { AnyBatch } from '../../log/batch.js';
import { handOutBatch } from '../../log/hand-out.js';
import type { Log } from '../../log/log.js';
import { compactedError, inFutureError, lineageChangedError, offsetOf, type Position } from '../../log/position.js';
import { checkOptions } from '../../platform/errors.js';
import { StateCursor } from '../../projections/history/state-cursor.js';
import type { ViewFacade } from '../../projections/queries/view.js';
import type { StoreParts } from '../store-parts.js';

/** `Step` without the types of the tables. */
export interface AnyStep {
  readonly batch: AnyBatch;
  readonly view: ViewFacade;
}

/** Options of `steps`, unchecked. */
export interface AnyStepsRange {
  readonly from?: number | Position;
  readonly to?: number | Position;
}

/** The batches between two offsets, each with the state after it. Every iteration reads them lazily. */
export function stepsOf(parts: StoreParts, range: AnyStepsRange): Iterable<AnyStep> {
  checkOptions('steps', range, ['from', 'to']);
  const { log } = parts;
  const { floor, head } = log;
  // As in `changes`, offset 0 means the first batch.
  const from = Math.max(1, offsetOf(log, range.from ?? floor));
  const to = Math.max(1, offsetOf(log, range.to ?? head));
  // There is nothing after the head yet, and no batch at the head of a store that was started from a snapshot.
  if (from === head + 1 || (from === head && floor > head)) return [];
  checkReadable(log, from);
  checkReadable(log, to);
  return { [Symbol.iterator]: () => steps(parts, from, to) };
}

function checkReadable(log: Log, offset: number): void {
  if (offset < log.floor) throw compactedError(log, offset);
  if (offset > log.head) throw inFutureError(log, offset);
}

function* steps(parts: StoreParts, from: number, to: number): Generator<AnyStep, void, undefined> {
  const { log, views } = parts;
  const { lineage, discontinuities } = log;
  const direction = from <= to ? 1 : -1;
  const cursor = new StateCursor(parts, direction > 0, 'steps()');
  for (let offset = from; offset !== to + direction; offset += direction) {
    // After a restore, the offsets may belong to other batches.
    if (log.discontinuities !== discontinuities) throw lineageChangedError(log, lineage);
    const batch = handOutBatch(log.at(offset), parts.settings.development);
    const view = views.on(cursor.moveTo(offset));
    try {
      yield { batch, view };
    } finally {
      view.close();
    }
  }
}
