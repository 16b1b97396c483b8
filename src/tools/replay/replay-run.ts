import type { Tables } from '../../codecs/definitions/table-types.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import { readFork } from '../../corrections/merge/fork-changes.js';
import { byKind, warningsOf } from '../../corrections/merge/replay-warnings.js';
import type { AnyChange } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { runSteps, settled, type Steps } from '../../platform/async/steps.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { invalidOption, type ReplaySettings } from './replay-settings.js';
import { ReplayStep } from './replay-step.js';
import type { ReplayReport } from './replay-types.js';
import { Tally } from './report/tally.js';
import { isProjectionTable, programChanges } from './running/program-changes.js';
import type { ReplayTarget } from './running/replay-target.js';

/** One call of `replay`: repeats the batches of the range in time slices, and makes the report. */
export class ReplayRun {
  readonly #settings: ReplaySettings;
  readonly #step: ReplayStep;
  readonly #tally: Tally;

  constructor(target: ReplayTarget, settings: ReplaySettings) {
    this.#settings = settings;
    this.#step = new ReplayStep(target, settings);
    this.#tally = new Tally(settings.listMax, Object.keys(settings.commands));
  }

  async run(): Promise<ReplayReport<Tables>> {
    try {
      return await runSteps(this.#steps(), () => this.#check());
    } finally {
      this.#step.close();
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
      const batch = yield* batches.at(offset);
      const { command, difference, overwrites } = yield* this.#step.repeat(batch);
      this.#tally.addOverwrites(overwrites);
      if (command !== undefined) this.#tally.addCommand(offset, command);
      if (difference === undefined) continue;
      this.#tally.addDifference(difference);
      if (onDifference !== undefined) yield* settled(onDifference(cloneData(difference)));
    }
    tellProgress();
    const report = this.#tally.report(from, to, yield* settled(this.#differentRows()));
    const warnings = byKind(warningsOf(link.parent, link, onto.origin.offset)).map(([first]) => first!);
    return { ...report, warnings };
  }

  *#lastOffset(): Steps<number> {
    const { base, parent } = this.#settings.link;
    const { to = parent.retained.head } = this.#settings;
    const pacer = new TimeSlice(platform);
    const last = to instanceof Date ? yield* parent.views.offsetAt(to, pacer) : to;
    if (last < base) throw invalidOption('to', `is offset ${last}, but the fork has all batches up to ${base} already`);
    parent.retained.checkState(last, pacer);
    return last;
  }

  /** Compares the final states. Expired rows are ignored, because the store deletes them gradually. */
  async #differentRows(): Promise<readonly AnyChange[]> {
    const { link, onto, signal } = this.#settings;
    const { changes } = await readFork(link, { origin: onto.origin.offset, withEvents: false, signal });
    const { parts } = link;
    const folded = changes.filter(({ table }) => isProjectionTable(parts, table));
    return [...programChanges(parts, { changes, at: parts.log.lastAt }), ...folded].filter(
      ({ table, before, after }) => !this.#step.comparison.sameRow(table, before, after),
    );
  }

  #check(): void {
    const { link, signal } = this.#settings;
    link.check();
    if (signal?.aborted !== true) return;
    throw new MemoirError('WaitAborted', `the replay was aborted after offset ${link.base}`, { offset: link.base });
  }
}
