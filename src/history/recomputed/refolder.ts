import type { AnyBatch } from '../../log/batch.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { Steps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { upstreamOf } from '../../projections/building/projection-versions.js';
import { SourceCopyNeeded } from '../../projections/building/standalone-projection.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { PastStateParts } from '../past-states-feature.js';
import { SPACING_MIN, type FoldCache } from './fold-cache.js';
import { FoldCursor, selectionOfCursors } from './fold-cursor.js';
import { FoldGroup } from './fold-group.js';
import type { FoldPlan } from './fold-plan.js';
import { foldRows, runFolds } from './fold-rows.js';

/** Batches are folded in runs that share one purity guard. A run ends at this many changes and events. */
const RUN_ITEMS = 64;

type Definitions = readonly ProjectionDefinition[];

export interface FoldTarget {
  readonly plan: FoldPlan;
  readonly offset: number;
  /** The batch at `offset`, if the reader needs the changes that the folds make of it. */
  readonly batch?: AnyBatch;
}

/** Moves the cursors of one reader through the log. A projection that fails does not affect the others. */
export class Refolder {
  readonly #parts: PastStateParts;
  readonly #pacer: Pacer;
  readonly #cache: FoldCache;
  /** The reader of the log, and the cursors whose input it selects. */
  #selected: { readonly reader: BatchReader; readonly cursors: WeakSet<FoldCursor> } | undefined;
  /** By the last member of their group. */
  readonly #cursors = new Map<ProjectionDefinition, FoldCursor>();
  /** Why projections cannot reach `#target`. */
  readonly #errors = new Map<ProjectionDefinition, MemoirError>();
  #target!: FoldTarget;
  #endTurn: (() => void) | undefined;

  constructor(parts: PastStateParts, pacer: Pacer) {
    this.#parts = parts;
    this.#pacer = pacer;
    this.#cache = parts.reconstruction.folds;
  }

  get bytes(): number {
    return [...this.#cursors.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Sets the state for the next calls. The tables of the previous one must no longer be read. */
  aimAt(target: FoldTarget): void {
    this.#target = target;
    if (this.#errors.size > 0) this.#errors.clear();
    for (const [projection, { group }] of this.#cursors) {
      const isRecorded = this.#latestStart >= target.plan.boundaryOf(projection.tables.keys().next().value!);
      const isReplaced = group.members.some((one) => !target.plan.projections.includes(one));
      if (isRecorded || isReplaced || !group.isValid) this.#release(projection);
    }
  }

  /** The cursor with a projection's tables at the target, or its error; undefined until it has been folded. */
  resultOf(projection: ProjectionDefinition): FoldCursor | MemoirError | undefined {
    const { offset, batch } = this.#target;
    for (const cursor of this.#cursors.values()) {
      const isThere = cursor.offset === offset && (batch === undefined || cursor.changes !== undefined);
      if (isThere && cursor.group.members.includes(projection)) return cursor;
    }
    return this.#errors.get(projection);
  }

  /** Gives each of these projections a result, in one pass over the log unless a fold fails. */
  *fold(projections: Definitions): Steps<void> {
    try {
      for (;;) {
        const missing = projections.filter((one) => this.resultOf(one) === undefined);
        if (missing.length === 0) return;
        const moving = new Map<ProjectionDefinition, FoldCursor>();
        for (const projection of this.#withoutUpstream(missing)) {
          try {
            moving.set(projection, yield* this.#start(projection));
          } catch (error) {
            this.#fail(projection, error);
            this.#cursors.delete(projection);
          }
        }
        yield* this.#advance(moving);
        for (const cursor of this.#cursors.values()) yield* cursor.fillIndexes(this.#pacer);
      }
    } catch (error) {
      if (error instanceof MemoirError && error.code === 'HistoryFull') this.#freeMemory();
      throw error;
    } finally {
      this.#endTurn?.();
      this.#endTurn = undefined;
    }
  }

  /** Moves the cursors to the cache, for later readers. This object can still be used afterwards. */
  close(): void {
    for (const projection of this.#cursors.keys()) this.#release(projection);
  }

  /** Without the first batches, no search for state in operators can be complete, so any cursor may go on. */
  get #hasWholeLog(): boolean {
    return this.#parts.retained.retainedFrom === 1;
  }

  /** The newest state from which a cursor can begin. */
  get #latestStart(): number {
    const { offset, batch } = this.#target;
    return batch === undefined ? offset : offset - 1;
  }

  /** Leaves out the projections that others among them read, since those are folded in the same group. */
  #withoutUpstream(projections: Definitions): Definitions {
    if (projections.length === 1) return projections;
    const upstream = projections.flatMap((one) => upstreamOf(this.#target.plan.projections, [one]));
    return projections.filter((one) => !upstream.includes(one));
  }

  /** Returns a cursor from which the target can be reached. */
  *#start(projection: ProjectionDefinition): Steps<FoldCursor> {
    const latest = this.#latestStart;
    const held = this.#cursors.get(projection);
    const canReach = held?.isUsable === true && (held.canReach(this.#target.offset) || !this.#hasWholeLog);
    if (canReach && held.oldest <= latest && (yield* this.#canContinue(held))) {
      while (held.offset > latest) held.revert();
      return held;
    }
    const isMovingBack = held !== undefined && held.offset > latest;
    this.#release(projection);
    const members = this.#target.plan.membersFor(projection, latest);
    const group = this.#cache.group(members, () => new FoldGroup(this.#parts, members));
    const cursor = yield* this.#nearest(projection, group);
    cursor.keepUndo(isMovingBack);
    this.#cursors.set(projection, cursor);
    return cursor;
  }

  *#nearest(projection: ProjectionDefinition, group: FoldGroup): Steps<FoldCursor> {
    const latest = this.#latestStart;
    const isWhole = this.#hasWholeLog;
    const isSearched = !isWhole || this.#target.offset <= group.searchedTo;
    const isNear =
      (isWhole && latest < SPACING_MIN) ||
      this.#cache.nearest(group, latest - SPACING_MIN, latest, isSearched) instanceof FoldCursor;
    if (!isNear && !this.#pacer.isSync) this.#endTurn ??= yield* this.#cache.turns.take();
    const found = this.#cache.nearest(group, 0, latest, isSearched);
    if (found !== undefined) {
      const cursor = found instanceof FoldCursor ? this.#cache.take(found) : yield* FoldCursor.load(found, this.#pacer);
      if (isWhole || (yield* this.#canContinue(cursor))) return cursor;
    }
    return isWhole ? new FoldCursor(group, 0) : yield* this.#fromRows(projection, group);
  }

  *#fromRows(projection: ProjectionDefinition, group: FoldGroup): Steps<FoldCursor> {
    const cursor = new FoldCursor(group, this.#latestStart);
    // Hold the cursor while it is filled, so that `bytes` counts it.
    this.#cursors.set(projection, cursor);
    try {
      yield* foldRows(this.#parts, cursor, this.#pacer);
      return cursor;
    } catch (error) {
      if (error instanceof SourceCopyNeeded) this.#cache.requireInputs(group);
      throw error;
    } finally {
      this.#cursors.delete(projection);
    }
  }

  /** True if the log has the batches from a cursor to the target, with all changes of the recorded rows it reads. */
  *#canContinue({ offset, group }: FoldCursor): Steps<boolean> {
    const { retained, projectionPast } = this.#parts;
    const target = this.#target;
    if (offset < retained.retainedFrom - 1) return false;
    const derived = group.inputs.filter((table) => target.plan.ownerOf(table) !== undefined);
    if (derived.length === 0) return true;
    for (const table of derived) projectionPast.tableCheck()(table, target.offset);
    const found = yield* projectionPast.replays.discontinuitiesBetween([offset, target.offset], this.#pacer, derived);
    return found.length === 0;
  }

  *#advance(moving: Map<ProjectionDefinition, FoldCursor>): Steps<void> {
    for (;;) {
      let reached = this.#target.offset;
      for (const { offset } of moving.values()) reached = Math.min(reached, offset);
      if (reached === this.#target.offset) return;
      const run = yield* this.#readRun(reached + 1);
      runFolds(this.#parts, () => this.#foldRun(moving, run));
      for (const cursor of moving.values())
        if (this.#cache.wantsCheckpoint(cursor))
          this.#cache.addCheckpoint(cursor, yield* cursor.checkpoint(this.#pacer));
    }
  }

  /** Reads the next batches. A run ends wherever a checkpoint may be due. */
  *#readRun(first: number): Steps<readonly AnyBatch[]> {
    const { offset: last, batch: given } = this.#target;
    const run: AnyBatch[] = [];
    const reader = this.#reader();
    for (let offset = first, items = 0; ; offset++) {
      const batch = given?.offset === offset ? given : (reader.find?.(offset) ?? (yield* reader.at(offset)));
      run.push(batch);
      items += batch.changes.length + batch.events.length;
      if (offset === last || offset % SPACING_MIN === 0 || items >= RUN_ITEMS) return run;
    }
  }

  #reader(): BatchReader {
    const { retained } = this.#parts;
    const cursors = [...this.#cursors.values()];
    const known = this.#selected;
    if (known !== undefined && cursors.every((one) => known.cursors.has(one))) return known.reader;
    const reader = retained.reader(this.#pacer, undefined, selectionOfCursors(cursors));
    this.#selected = { reader, cursors: new WeakSet(cursors) };
    return reader;
  }

  #foldRun(moving: Map<ProjectionDefinition, FoldCursor>, run: readonly AnyBatch[]): void {
    for (const [projection, cursor] of moving) {
      try {
        for (const batch of run) if (batch.offset > cursor.offset) cursor.fold(batch);
      } catch (error) {
        if (error instanceof SourceCopyNeeded) this.#cache.requireInputs(cursor.group);
        this.#fail(projection, error);
        moving.delete(projection);
      }
    }
  }

  /** Records the error of a projection. After `SourceCopyNeeded`, it is tried again. Other errors end the read. */
  #fail(projection: ProjectionDefinition, error: unknown): void {
    if (error instanceof MemoirError && error.projection !== undefined) this.#errors.set(projection, error);
    else if (!(error instanceof SourceCopyNeeded)) throw error;
  }

  /** Drops the cache and the unfinished cursors, which would otherwise keep the heap full after a refused read. */
  #freeMemory(): void {
    this.#cache.clear();
    for (const [projection, { offset }] of this.#cursors)
      if (offset !== this.#target.offset) this.#cursors.delete(projection);
  }

  #release(projection: ProjectionDefinition): void {
    const cursor = this.#cursors.get(projection);
    this.#cursors.delete(projection);
    if (cursor !== undefined) this.#cache.add(cursor);
  }
}
