import type { ForkChanges, LaterBatches, ReplayLater } from '../../../corrections/merge/fork-link.js';
import type { ReplayWarning } from '../../../corrections/merge/merge-types.js';
import { readAbortedError, SlicedRead } from '../../../history/sliced-read.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import type { Abort } from '../../../platform/async/abort.js';
import { runSteps, type Steps } from '../../../platform/async/steps.js';
import { platform } from '../../../platform/platform.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import { diff } from '../../../engine/tables/diff.js';
import type { ReplaySettings } from '../replay-settings.js';
import { ReplayStep, type Repeated } from '../replay-step.js';
import { additionalEvents } from '../report/additional-events.js';
import { EXACT } from '../report/comparison.js';
import { programChanges, programTableChanges } from '../running/program-changes.js';
import type { ReplayTarget } from '../running/replay-target.js';
import { DifferentRows } from './different-rows.js';

/** The number of batches that may be left for `finish`, which blocks the process. */
const REST_MAX = 100;

/** The kinds of warning kept without `catchUp`. The others are covered by `later`, or by the merge's conflict check. */
const KINDS_WITHOUT_CATCH_UP = new Set<ReplayWarning['kind']>([
  'later',
  'projection',
  'skipped',
  'id',
  'upgrade',
  'undo',
]);

/** Lets a merge replay the batches committed since the replay, with the same options. */
export function replayLaterWith(target: ReplayTarget, settings: ReplaySettings): ReplayLater {
  return async (theirs, { catchUp, signal }) => {
    // Hide manual edits from later commands, which could otherwise count both a manual refund and the corrected events.
    const edits = catchUp ? await editsOf(target, signal) : undefined;
    const copy = await target.copy(signal);
    const { signal: _, ...rest } = settings;
    const step = new ReplayStep(copy, { ...rest, ...(signal && { signal }) });
    return new LaterReplay(copy, step, theirs, edits, signal);
  };
}

/** The net changes of the fork since its last replay. */
async function editsOf({ link, parts }: ReplayTarget, signal: Abort | undefined): Promise<readonly AnyChange[]> {
  const { retained } = parts;
  const read = (pacer: Pacer) => diff(retained.reader(pacer), link.headAtBase, retained.head);
  return programTableChanges(parts, { changes: await new SlicedRead(parts, signal).run(read) });
}

class LaterReplay implements LaterBatches {
  readonly #target: ReplayTarget;
  readonly #step: ReplayStep;
  readonly #theirs: ForkChanges;
  readonly #rows: DifferentRows | undefined;
  readonly #signal: Abort | undefined;
  /** A load that the synchronous `finish` started. The next `read` awaits it. */
  #loading: unknown;

  /** @param edits undefined if later commands are only checked */
  constructor(
    copy: ReplayTarget,
    step: ReplayStep,
    theirs: ForkChanges,
    edits: readonly AnyChange[] | undefined,
    signal: Abort | undefined,
  ) {
    this.#target = copy;
    this.#step = step;
    this.#theirs = theirs;
    this.#rows = edits && new DifferentRows(theirs.changes, edits);
    this.#signal = signal;
  }

  async read(): Promise<void> {
    await this.#loading;
    await runSteps(this.#read(), () => this.#check());
  }

  finish(): boolean {
    const { link } = this.#target;
    const { committer } = link.parent;
    this.#check();
    while (link.base < committer.head) {
      const batch = committer.find(link.base + 1);
      if (batch === undefined) return false;
      const { done, value } = this.#repeat(link.convert(batch)).next();
      if (done === true) continue;
      // A failed load is ignored here, because the next read reports it.
      this.#loading = Promise.allSettled([value]);
      return false;
    }
    return true;
  }

  result(): ForkChanges {
    const { link, parts } = this.#target;
    const { warnings, events, sequences } = this.#theirs;
    if (this.#rows === undefined) {
      const refusing = link.warnings.filter(({ kind }) => KINDS_WITHOUT_CATCH_UP.has(kind));
      return { ...this.#theirs, warnings: [...warnings, ...refusing] };
    }
    return {
      base: link.base,
      warnings: [...warnings, ...link.warnings],
      changes: this.#rows.list(),
      events: [...events, ...link.newEvents],
      sequences: [...sequences, ...parts.metadata.sequences],
    };
  }

  close(): void {
    this.#step.close();
    this.#target.link.close();
  }

  /** Replays batches until the backlog is small or stops shrinking. */
  *#read(): Steps<void> {
    const { link } = this.#target;
    const { retained } = link.parent;
    const pacer = new TimeSlice(platform);
    const batches = link.parentBatches(pacer);
    let behind: number;
    do {
      const { head } = retained;
      behind = head - link.base;
      while (link.base < head) {
        if (pacer.isDue()) yield pacer.pause();
        yield* this.#repeat(yield* batches.at(link.base + 1));
      }
    } while (retained.head - link.base > REST_MAX && retained.head - link.base < behind);
  }

  *#repeat(original: AnyBatch): Steps<void> {
    const { parts } = this.#target;
    const first = parts.log.head + 1;
    const repeated = yield* this.#step.repeat(original);
    if (this.#rows === undefined) return this.#checkSame(original, repeated);
    this.#rows.apply('before', programTableChanges(parts, original));
    // The fork may have committed extra batches to delete expired rows.
    for (const batch of parts.retained.read(first)) this.#rows.apply('after', programTableChanges(parts, batch));
  }

  /** Warns if a batch differs, even in `before`: a merge by field cannot see a field being reset to its old value. */
  #checkSame(original: AnyBatch, { command, replayed }: Repeated): void {
    const { parts } = this.#target;
    const isUndo = 'undoes' in original.meta;
    const hasRun = command !== undefined && !('reason' in command);
    if (replayed === undefined || !(hasRun || isUndo)) return;
    const { certain, uncertain } = additionalEvents(original.events, replayed.batch.events);
    const hasSameChanges = EXACT.identicalChanges(
      programChanges(parts, original),
      programChanges(parts, replayed.batch),
    );
    if (hasSameChanges && certain.length === 0 && uncertain === undefined) return;
    const problem = 'came after the replay, and would have written differently with the correction';
    this.#step.warnings.add(isUndo ? 'undo' : 'later', original, `${problem}: merge with \`catchUp: true\``);
  }

  #check(): void {
    this.#target.link.check();
    if (this.#signal?.aborted === true) throw readAbortedError();
  }
}
