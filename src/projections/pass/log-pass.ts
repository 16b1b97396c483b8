// One fold of the whole log for several projections, from which comparisons and rebuilds take their rows. If anything
// goes wrong, the pass is released, and each of them folds the log by itself. See src/projections/README.md#one-pass.

import type { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Steps } from '../../platform/async/steps.js';
import { hasRoomForCopy } from '../../platform/runtime/heap.js';
import { sharingGuard } from '../../platform/runtime/purity-guard.js';
import type { CheckedLog } from '../building/log-input.js';
import { obstaclesOf } from '../building/obstacles.js';
import { upstreamOf, withReaders } from '../building/projection-versions.js';
import { SourceCopyNeeded, type StandaloneProjection } from '../building/standalone-projection.js';
import { awaitsRebuild } from '../chains/upstream.js';
import { searchOfComparison } from '../checks/state-search.js';
import type { LastingRun } from '../definition/pipeline-contract.js';
import { isReadyMadeFromRows, type ProjectionDefinition } from '../definition/projection.js';
import { emptyGroup, lackOfRoomError } from '../new-build.js';
import { loadedProjections, type ProjectionParts } from '../projections-feature.js';

type Definitions = readonly ProjectionDefinition[];
export type LastBatch = Pick<AnyBatch, 'offset' | 'at'>;

const START: LastBatch = { offset: 0, at: 0 };

/** The heap is measured once in this many batches. */
const BATCHES_PER_MEASUREMENT = 64;

export class LogPass {
  /** The last batch that is folded. */
  last = START;
  readonly #parts: ProjectionParts;
  readonly #isExhaustive: boolean;
  #members: Definitions;
  #state: StandaloneProjection | undefined;
  #copiesSources = false;

  /**
   * The pass folds nothing until `foldTo` is called.
   *
   * @param wanted the projections that are about to be compared or rebuilt
   * @param isExhaustive true to find hidden state over any distance
   */
  constructor(parts: ProjectionParts, wanted: Definitions, isExhaustive = false) {
    this.#parts = parts;
    this.#members = membersFor(parts, wanted);
    this.#isExhaustive = isExhaustive;
  }

  /** The projections that the pass folds. It has none after `release`. */
  get members(): Definitions {
    return this.#members;
  }

  get tables(): Engine['tables'] {
    return this.#state!.engine.tables;
  }

  /**
   * True if the pass gives these projections the rows that a fold of them alone would give. That fold would get the
   * logged rows of any other projection that they read.
   */
  covers(folded: Definitions): boolean {
    const readsLoggedRows = upstreamOf(this.#parts.projector!.definitions, folded).some((one) => !folded.includes(one));
    return !readsLoggedRows && folded.every((one) => this.#members.includes(one));
  }

  /** Folds the batches that are missing up to an offset. Returns false if the pass cannot give the state there. */
  *foldTo(log: CheckedLog, offset: number): Steps<boolean> {
    while (this.#members.length > 0 && this.last.offset < offset) {
      const search = searchOfComparison(this.#isExhaustive);
      const state = (this.#state ??= emptyGroup(this.#parts, this.#members, this.#copiesSources, search));
      const input = log.read(offset, state.selection, this.last.offset + 1);
      try {
        yield* input((batches) => this.#parts.transactions.forbidDuring(() => sharingGuard(() => this.#fold(batches))));
      } catch (error) {
        if (error instanceof SourceCopyNeeded) this.#copiesSources = true;
        else this.#members = [];
        this.#discardRows();
      }
    }
    return this.#state !== undefined && this.last.offset === offset;
  }

  /** Gives the lasting subscription of a pipeline to the caller, who must end it. */
  takeRun(pipeline: ProjectionDefinition): LastingRun | undefined {
    return this.#state?.takeRun(pipeline);
  }

  release(): void {
    this.#members = [];
    this.#discardRows();
  }

  #fold(batches: Iterable<AnyBatch>): void {
    const state = this.#state!;
    for (const batch of batches) {
      if (batch.offset % BATCHES_PER_MEASUREMENT === 1 && !hasRoomForCopy()) throw lackOfRoomError(state.definition);
      state.buildFold(batch);
      this.last = batch;
    }
  }

  #discardRows(): void {
    this.#state?.unsubscribe();
    this.#state = undefined;
    this.last = START;
  }
}

/**
 * The wanted projections that need the log, with those that they read and those that a rebuild would include.
 * Ready-made readers are left out, because it is cheaper to build them from the final rows.
 */
function membersFor(parts: ProjectionParts, wanted: Definitions): Definitions {
  const { projector, metadata, settings } = parts;
  const all = loadedProjections(projector!.definitions, settings);
  // A reader must get the logged rows of these, or the store does not want them folded.
  const isUnfit = (one: ProjectionDefinition): boolean =>
    obstaclesOf(one, metadata.sequences).length > 0 ||
    (awaitsRebuild(parts, one) && (settings.isReadOnly || settings.skipBackfill?.includes(one.name) === true));
  const unfit = withReaders(all, isUnfit);
  const needsLog = (one: ProjectionDefinition): boolean => one.from === 'log' || one.pipeline !== undefined;
  const folded = withReaders(all, (one) => wanted.includes(one) && needsLog(one)).filter(
    (one) => !unfit.includes(one) && !isReadyMadeFromRows(one),
  );
  const upstream = upstreamOf(all, folded);
  return all.filter((one) => folded.includes(one) || upstream.includes(one));
}
