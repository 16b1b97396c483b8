import { refuseJson } from '../engine/views/lazy-json.js';
import { copyGraph } from '../codecs/values/copy-graph.js';
import { datedRange, defaultStart } from '../core/read-bounds.js';
import type { OffsetRange } from '../log/history/archive.js';
import type { AnyBatch } from '../log/batch.js';
import { batchForCaller } from '../log/batches/defensive-copies.js';
import { lineageChangedError, offsetOf, type Bound } from '../log/position.js';
import type { Abort } from '../platform/async/abort.js';
import { checkOptions } from '../platform/errors.js';
import { SYNC, type Pacer } from '../platform/scheduling/pacer.js';
import { runStepsNow, type Steps } from '../platform/async/steps.js';
import { checkedView } from '../txn/reads/body-view.js';
import type { PastStateParts } from './past-states-feature.js';
import { invertChange } from '../engine/tables/diff.js';
import { PartialState } from './partial/partial-state.js';
import type { ViewFacade } from '../engine/views/view.js';
import { RecomputedTables } from './recomputed/recomputed-tables.js';
import { SlicedRead } from './sliced-read.js';

/** `Step` without the types of the tables. */
export interface AnyStep {
  readonly batch: AnyBatch;
  readonly view: ViewFacade;
}

/** Options of `steps`, unchecked. */
export interface AnyStepsRange {
  readonly from?: Bound | undefined;
  readonly to?: Bound | undefined;
}

/** The batches between two offsets, each with the state after it. Every iteration reads them lazily. */
export function stepsOf(parts: PastStateParts, range: AnyStepsRange): Iterable<AnyStep> {
  checkOptions('steps', range, ['from', 'to']);
  for (const end of [range.from ?? 0, range.to]) parts.bodyReads.noteRead('steps', end);
  const offsets = runStepsNow(offsetsOf(parts, range, SYNC));
  const check = parts.bodyReads.tableCheck(range.from ?? 0) ?? parts.bodyReads.tableCheck(range.to);
  return {
    *[Symbol.iterator]() {
      const { lineage } = parts.log;
      const stamp = parts.log.stamp();
      const stepTo = stepper(parts, offsets, SYNC);
      for (const offset of each(offsets)) {
        if (stamp.hasDiverged) throw lineageChangedError(parts.log, lineage);
        const step = runStepsNow(stepTo(offset));
        yield* closingAfter(check ? { ...step, view: checkedView(parts.engine, step.view, check) } : step);
      }
    },
  };
}

/** Like `stepsOf`, but in time slices. */
export function stepsInSlices(
  parts: PastStateParts,
  range: AnyStepsRange & { readonly signal?: Abort },
): AsyncIterable<AnyStep> {
  checkOptions('steps', range, ['from', 'to', 'signal']);
  for (const end of [range.from ?? 0, range.to]) parts.bodyReads.noteRead('steps', end);
  const read = new SlicedRead(parts, range.signal);
  const bounds = copyGraph({ from: range.from, to: range.to });
  // The bounds resolve synchronously, except for a Date, or a missing `to` on a lagging background projection.
  const hasDate = bounds.from instanceof Date || bounds.to instanceof Date;
  const progress = parts.logKind.progress?.();
  const lacksEnd = (): boolean => bounds.to === undefined && progress?.isBehind === true;
  const mayWait = hasDate || lacksEnd();
  const known = mayWait ? undefined : runStepsNow(offsetsOf(parts, bounds, read.pacer));
  const steps = {
    toJSON: refuseJson,
    async *[Symbol.asyncIterator]() {
      if (mayWait && lacksEnd()) await progress!.whenFolded(range.signal);
      const offsets = mayWait ? await read.run((pacer) => offsetsOf(parts, bounds, pacer)) : known;
      const stepTo = stepper(parts, offsets, read.pacer);
      for (const offset of each(offsets)) yield* closingAfter(await read.run(() => stepTo(offset)));
    },
  };
  return steps;
}

/** Returns undefined if there are no steps. */
function* offsetsOf(parts: PastStateParts, range: AnyStepsRange, pacer: Pacer): Steps<OffsetRange | undefined> {
  const { retained } = parts;
  const { head } = parts.bodyReads;
  const start = range.from ?? defaultStart(parts, 'steps', pacer);
  if (start instanceof Date || range.to instanceof Date) {
    const dated = yield* datedRange(parts, range, pacer);
    return dated && (yield* offsetsOf(parts, dated, pacer));
  }
  // As in `changes`, offset 0 means the first batch.
  const to = Math.max(1, offsetOf(retained, range.to ?? head));
  const from = Math.max(1, offsetOf(retained, start));
  // There is nothing after the head yet, and no batch at the head of a store that was started from a snapshot.
  if (from === head + 1 || (from === head && retained.retainedFrom > head)) return undefined;
  for (const offset of [from, to]) if (offset <= retained.head || offset > head) retained.checkBatch(offset, pacer);
  return { from, to };
}

function* each(offsets: OffsetRange | undefined): Generator<number> {
  if (offsets === undefined) return;
  const { from, to } = offsets;
  const direction = from <= to ? 1 : -1;
  for (let offset = from; offset !== to + direction; offset += direction) yield offset;
}

/** Returns a function that reads one step after the other. */
function stepper(
  parts: PastStateParts,
  offsets: OffsetRange | undefined,
  pacer: Pacer,
): (offset: number) => Steps<AnyStep> {
  const { engine, reconstruction, retained, settings, views } = parts;
  const isForward = offsets === undefined || offsets.from <= offsets.to;
  const state = new PartialState(reconstruction, 'steps()', pacer);
  const recomputed = new RecomputedTables(parts, pacer);
  const batches = retained.reader(pacer);
  let last: AnyBatch | undefined;
  return function* (offset) {
    const batch = yield* batches.at(offset);
    const changes = isForward ? batch.changes : (last?.changes.map(invertChange).reverse() ?? []);
    recomputed.refresh();
    // Preload all tables, because the caller's loop body cannot be restarted to load one.
    const recorded = yield* state.open(offset, changes, recomputed.recordedAt(offset, engine.tables.keys()));
    const view = views.on(yield* recomputed.open(recorded));
    last = batch;
    return { batch: batchForCaller(batch, settings), view };
  };
}

function* closingAfter(step: AnyStep): Generator<AnyStep, void, undefined> {
  try {
    yield step;
  } finally {
    step.view.close();
  }
}
