// The scrub of a background projection, with the rule of `features/scrub`: after a resume, the log is folded again, and
// rows that differ are rebuilt.
//
// A pipeline is also scrubbed whenever it subscribes again, since its plain operators then lose their state. The scrub
// searches every batch for such state, and passes its subscription, which has missed no batch, on to the projection.

import { Engine } from '../../engine/tables/engine.js';
import { stampWithSources, whenNotErasing } from '../../features/erasure/refolding/followers.js';
import { forEachInSlices } from '../../features/erasure/storage/history.js';
import { SlicedRead } from '../../features/past-states/sliced-read.js';
import type { AnyBatch } from '../../log/batch.js';
import { detached } from '../../platform/async/async-context.js';
import type { SerialQueue } from '../../platform/async/serial-queue.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { hasRoomForCopy } from '../../platform/runtime/heap.js';
import { inputOfLog, type CheckedLog } from '../../projections/building/log-input.js';
import { isMigrated } from '../../projections/building/obstacles.js';
import { buildAborted } from '../../projections/building/online-build.js';
import { StandaloneProjection, tablesForFollower } from '../../projections/building/standalone-projection.js';
import { sourceBatches } from '../../projections/chains/source-batches.js';
import { captureState } from '../../projections/checks/captured-state.js';
import { compareProjection, differencesFrom } from '../../projections/checks/compare-projection.js';
import { describeDifferences } from '../../projections/checks/verify-projection.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { canBuild } from '../../projections/new-build.js';
import { differenceWithValues } from '../../projections/row-differences.js';
import type { ProjectedStart } from './projection-start.js';

interface Finding {
  readonly differences: readonly string[];
}

interface Scrubbed {
  /** The projection folds nothing while other work of this queue runs. */
  readonly work: SerialQueue;
  /** Continues with another state that has the same rows. */
  adopt(state: StandaloneProjection): void;
  rebuild(): Promise<void>;
  /** Called when a scrub has ended. */
  wake(): void;
}

export class FollowerScrub {
  /** Hidden state, or the error of a repair. It must stop the projection. */
  failure: MemoirError | undefined;
  readonly #start: ProjectedStart;
  readonly #scrubbed: Scrubbed;
  /** Identifies the scrub that runs. */
  #running: object | undefined;
  /** Only the rows of a snapshot are repaired. After a correction, a new fold can differ while the sources change. */
  #isOfSnapshot = false;

  constructor(start: ProjectedStart, scrubbed: Scrubbed) {
    this.#start = start;
    this.#scrubbed = scrubbed;
  }

  get isAwaited(): boolean {
    return this.#running !== undefined;
  }

  begin(definition: ProjectionDefinition, isOfSnapshot = true): void {
    const { source, older, parts } = this.#start;
    this.cancel();
    this.#isOfSnapshot = isOfSnapshot;
    if (!parts.streams.isOpen || parts.log.head === 0) return;
    const isUseful = definition.pipeline === undefined ? this.#isComparable(definition) : definition.from === 'log';
    if (!isUseful || !hasRoomForCopy()) return;
    if (canBuild(source, older, definition)) {
      const run = (this.#running = {});
      void detached(() => this.#run(definition, () => this.#running === run));
    }
  }

  /** Call after a replay or a correction, which end the subscription of a pipeline, and outdate a running scrub. */
  restart(definition: ProjectionDefinition): void {
    const isRunning = this.#running !== undefined;
    if (definition.pipeline !== undefined || isRunning) this.begin(definition, isRunning && this.#isOfSnapshot);
  }

  cancel(): void {
    this.#running = undefined;
  }

  #isComparable(definition: ProjectionDefinition): boolean {
    const { parts, progress } = this.#start;
    return !definition.keepRows && !isMigrated(definition, parts.settings) && !progress.mayDiffer;
  }

  async #run(definition: ProjectionDefinition, isRunning: () => boolean): Promise<void> {
    const { source } = this.#start;
    while (isRunning()) {
      await platform.pause();
      await whenNotErasing(source);
      const stamp = stampWithSources(source);
      const check = (): void => {
        if (!isRunning() || !stamp.isValid || source.retained.isErasing) throw buildAborted(definition.name);
      };
      try {
        check();
        const finding = await (definition.from === 'rows' ? this.#ofRows(definition) : this.#ofLog(definition, check));
        if (finding.differences.length > 0 && this.#isOfSnapshot)
          await this.#scrubbed.work.run(() => this.#repair(definition, finding, check));
      } catch (error) {
        if (!isRunning()) break;
        if (!stamp.isValid || source.retained.isErasing) continue;
        // Other errors prove nothing: the log may have lost batches, and today's folds may refuse an old one.
        if (error instanceof MemoirError && error.reason === 'HiddenState') this.failure = error;
      }
      if (isRunning()) this.cancel();
    }
    this.#scrubbed.wake();
  }

  async #repair(definition: ProjectionDefinition, finding: Finding, check: () => void): Promise<void> {
    check();
    if (!this.#isComparable(definition)) return;
    await this.#scrubbed.rebuild().then(
      () =>
        this.#start.source.settings.warn(
          'ProjectionRepaired',
          { projection: definition.name },
          () => `the projection ${definition.name} is folded again: ${describeDifferences(finding.differences)}`,
        ),
      (error: unknown) => void (this.failure = error as MemoirError),
    );
  }

  async #ofRows(definition: ProjectionDefinition): Promise<Finding> {
    const { source, parts } = this.#start;
    const { retained } = source;
    return await new SlicedRead(source, undefined).run(function* (pacer) {
      const log: CheckedLog = {
        floor: retained.retainedFrom,
        retainedFrom: retained.retainedFrom,
        read: (last, selection) => inputOfLog(retained.reader(pacer, undefined, selection), last),
      };
      const state = { ...captureState(parts, undefined, definition, pacer), source, log };
      const { differences, skipped } = yield* compareProjection(state);
      return { differences: skipped ? [] : differences.map(differenceWithValues) };
    });
  }

  async #ofLog(definition: ProjectionDefinition, check: () => void): Promise<Finding> {
    const { source, older, parts } = this.#start;
    const { settings, retention, retained, transactions } = source;
    const engine = new Engine(tablesForFollower(definition, source.engine), settings.filterRows);
    const state = new StandaloneProjection({ engine, definition, settings });
    const fold = (batch: AnyBatch): void => {
      check();
      transactions.forbidDuring(() => state.buildFold(batch));
    };
    const last = parts.log.head;
    const release = retention.pinBatches(`the projection ${definition.name}`, () => last + 1);
    try {
      await forEachInSlices(sourceBatches(source, older, definition, last), fold);
      return await this.#scrubbed.work.run(async () => {
        check();
        await forEachInSlices(retained.read(last + 1, parts.log.head), fold);
        const differences = await new SlicedRead(source, undefined).run((pacer) =>
          differencesFrom(captureState(parts, undefined, definition, pacer), engine),
        );
        check();
        // Operators that cache other rows must not continue with these.
        if (differences.length === 0 && definition.pipeline !== undefined) this.#scrubbed.adopt(state);
        return { differences: differences.map(differenceWithValues) };
      });
    } finally {
      release();
      // An adopted state has the engine of the projection.
      if (state.engine === engine) state.unsubscribe();
    }
  }
}
