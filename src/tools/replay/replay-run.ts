import type { Tables } from '../../codecs/definitions/table-types.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import { readFork } from '../../features/merge/fork-changes.js';
import { warningsOf } from '../../features/merge/replay-warnings.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import { handOutBatch } from '../../log/hand-out.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { refusePromise } from '../../platform/async/promises.js';
import { runSteps, settled, type Steps } from '../../platform/async/steps.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { invalidOption, type ReplaySettings } from './replay-settings.js';
import type { ReplayDifference, ReplayReport } from './replay-types.js';
import { Comparison, sameOutcome } from './report/comparison.js';
import { Tally } from './report/tally.js';
import { Warnings } from './report/warnings.js';
import { BatchReplayer, COMMITTED, copiedMeta, type Replayed } from './running/batch-replayer.js';
import { MissingStreams, OldStreams } from './running/old-streams.js';
import { isProjectionTable, programChanges, programTableChanges, ranWithoutExpiry } from './running/program-changes.js';
import type { ReplayTarget } from './running/replay-target.js';
import { batchToMerge } from './running/undos.js';
import type { Obstacle, Rerun } from './sources/command-source.js';

/** One call of `replay`: reads the batches of the range in time slices, repeats each, and compares. */
export class ReplayRun {
  readonly #settings: ReplaySettings;
  readonly #target: ReplayTarget;
  readonly #streams: OldStreams;
  readonly #replayer: BatchReplayer;
  readonly #comparison: Comparison;
  readonly #tally: Tally;
  readonly #warnings: Warnings;

  constructor(target: ReplayTarget, settings: ReplaySettings) {
    const { resolve, signal, ignore, listMax, idGap = 0 } = settings;
    this.#target = target;
    // The comparison skips ignored fields, so assume that any batch may differ.
    if (ignore.length > 0) target.noteDifference(target.link.base + 1);
    target.numbers.gap = idGap;
    this.#settings = settings;
    this.#streams = new OldStreams(target.parts, signal);
    this.#replayer = new BatchReplayer(target, this.#streams, resolve as never);
    this.#comparison = new Comparison(ignore);
    this.#tally = new Tally(listMax);
    this.#warnings = new Warnings(target);
  }

  async run(): Promise<ReplayReport<Tables>> {
    try {
      return await runSteps(this.#steps(), () => this.#check());
    } finally {
      this.#streams.release();
    }
  }

  *#steps(): Steps<ReplayReport<Tables>> {
    const { link, onto, onProgress, onDifference } = this.#settings;
    const from = link.base + 1;
    const to = yield* this.#lastOffset();
    const tellProgress = () => onProgress?.({ from, to, offset: link.base, counts: this.#tally.counts });
    const pacer = new TimeSlice(platform, { check: tellProgress });
    const batches = link.parentBatches(pacer);
    for (let offset = from; offset <= to; offset++) {
      if (pacer.isDue()) yield pacer.pause();
      this.#check();
      const difference = yield* this.#repeat(yield* batches.at(offset));
      if (difference === undefined) continue;
      this.#tally.addDifference(difference);
      this.#target.noteDifference(offset);
      this.#warnings.checkDifference(difference);
      if (onDifference !== undefined) yield* settled(onDifference(cloneData(difference)));
    }
    tellProgress();
    const report = this.#tally.report(from, to, yield* settled(this.#differentRows()));
    return { ...report, warnings: warningsOf(link, onto.origin.offset) };
  }

  *#lastOffset(): Steps<number> {
    const { base, parent } = this.#settings.link;
    const { to = parent.retained.head } = this.#settings;
    const pacer = new TimeSlice(platform);
    const last = to instanceof Date ? yield* parent.retained.offsetAt(to.getTime(), pacer) : to;
    if (last < base) throw invalidOption('to', `is offset ${last}, but the fork has all batches up to ${base} already`);
    parent.retained.checkState(last, pacer);
    return last;
  }

  *#repeat(original: AnyBatch): Steps<ReplayDifference<Tables> | undefined> {
    const found = yield* settled(this.#settings.source.commandOf(original));
    this.#warnings.checkBatch(original);
    if (found === undefined || 'reason' in found) return yield* this.#merge(original, found);
    if (this.#isExcluded(original)) return yield* this.#merge(original, { name: found.name, reason: 'excluded' });
    let result = this.#replayer.run(original, found);
    while (result instanceof MissingStreams) {
      yield this.#streams.load(result);
      result = this.#replayer.run(original, found);
    }
    this.#streams.trim();
    if ('reason' in result) return yield* this.#merge(original, result);
    if (result.outcome.status === 'accepted') this.#warnings.checkIds(original);
    this.#tally.addReplayed(found.name);
    return this.#compare(original, result, found);
  }

  #isExcluded(batch: AnyBatch): boolean {
    const isExcluded = this.#settings.exclude?.(this.#handOut(batch) as never) ?? false;
    refusePromise('exclude', isExcluded);
    return isExcluded;
  }

  /** Callbacks must not be able to change the log. */
  #handOut(batch: AnyBatch): AnyBatch {
    return handOutBatch(batch, this.#settings.link.parts.settings.development);
  }

  *#merge(original: AnyBatch, obstacle: Obstacle | undefined): Steps<ReplayDifference<Tables> | undefined> {
    const batch = yield* batchToMerge(this.#target, original);
    if (batch === undefined) this.#warnings.addUndo(original.offset);
    const result = this.#replayer.merge(this.#handOut(batch ?? original));
    if (obstacle !== undefined) this.#tally.addMerged({ offset: original.offset, ...obstacle });
    return result && this.#compare(original, result);
  }

  #compare(original: AnyBatch, replayed: Replayed, rerun?: Rerun): ReplayDifference<Tables> | undefined {
    const { parts } = this.#settings.link;
    const { batch, outcome } = replayed;
    const expected = rerun?.outcome ?? COMMITTED;
    const changesOf = ranWithoutExpiry(original) ? programTableChanges : programChanges;
    const changes = this.#comparison.differentChanges(changesOf(parts, original), changesOf(parts, batch));
    const conflicts = replayed.conflicts?.filter((one) => !this.#comparison.ignoresConflict(one)) ?? [];
    const hasSameOutcome = sameOutcome(expected, outcome, rerun?.hasAnswer ?? false);
    const hasSameEvents = this.#comparison.sameEvents(original.events, batch.events);
    if (hasSameOutcome && hasSameEvents && changes.length === 0 && conflicts.length === 0) return undefined;
    return {
      offset: original.offset,
      at: original.at,
      meta: copiedMeta(original),
      command: rerun?.describe(),
      outcome: hasSameOutcome ? undefined : { original: expected, replayed: outcome },
      changes,
      events: hasSameEvents ? undefined : { original: original.events, replayed: batch.events },
      conflicts,
    } as ReplayDifference<Tables>;
  }

  /** The difference of the final states. The store may still have had expired rows, which it deletes in portions. */
  async #differentRows(): Promise<readonly AnyChange[]> {
    const { link, onto, signal } = this.#settings;
    const { changes } = await readFork(link, { origin: onto.origin.offset, withEvents: false, signal });
    const { parts } = link;
    const folded = changes.filter(({ table }) => isProjectionTable(parts, table));
    return [...programChanges(parts, { changes, at: parts.log.lastAt }), ...folded].filter(
      ({ table, before, after }) => !this.#comparison.sameRow(table, before, after),
    );
  }

  #check(): void {
    const { link, signal } = this.#settings;
    link.check();
    if (signal?.aborted !== true) return;
    throw new MemoirError('WaitAborted', `the replay was aborted after offset ${link.base}`, { offset: link.base });
  }
}
