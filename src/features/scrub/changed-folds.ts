import type { AnyBatch } from '../../log/batch.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import { ORIGINS, originSequence } from '../../log/system-catalog/projection-dependencies.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import { runSteps, type Steps } from '../../platform/async/steps.js';
import { platform } from '../../platform/platform.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { DependencyRecord } from '../../projections/building/dependency-record.js';
import { buildAborted } from '../../projections/building/online-build.js';
import { rebuiltBy } from '../../projections/building/projection-versions.js';
import { retiredFieldsReason } from '../../projections/building/retired-events.js';
import { BatchCheck } from '../../projections/checks/batch-check.js';
import { keptProjections } from '../../projections/checks/kept-projections.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { compareNewestInputs, compareRetainedInputs } from './logged-folds.js';
import type { ScrubbedLog } from './scrubbed-state.js';

type Definitions = readonly ProjectionDefinition[];

/** Notices that the folds of this process give other rows than the log has, without folding the whole log. */
export class ChangedFolds {
  readonly #parts: ProjectionParts;
  readonly #checks = new WeakMap<ProjectionDefinition, BatchCheck>();

  constructor(parts: ProjectionParts) {
    this.#parts = parts;
  }

  /** The projections that differ in their newest inputs, or that several folds are recorded to have written. */
  async inNewestInputs(stored: ScrubbedLog | undefined, all: Definitions): Promise<Definitions> {
    const parts = this.#parts;
    const { metadata, log, retained } = parts;
    const definitions = all.filter((one) => this.#isRecorded(one));
    const stamp = retained.stamp();
    const check = (): void => {
      if (!stamp.isValid || parts.feed.closed) throw buildAborted(definitions[0]!.name);
    };
    const mixed = definitions.filter(
      ({ name }) => metadata.sequences.get(originSequence(name)) === ORIGINS.severalFolds,
    );
    const others = definitions.filter((one) => !mixed.includes(one));
    const differing = new Map(mixed.map(({ name }) => [name, log.head]));
    if (others.length > 0) {
      // Batches that cannot be read prove nothing. The scrub reports them.
      const found = await runSteps(compareNewestInputs(parts, stored, others, new TimeSlice(platform)), check).catch(
        () => [],
      );
      for (const [name, offset] of found) differing.set(name, offset);
    }
    for (const [name, offset] of differing) parts.differingRows.add(name, offset);
    return definitions.filter(({ name }) => differing.has(name));
  }

  /** True if a projection differs in any batch that the log has retained. */
  *inRetainedInputs(stored: ScrubbedLog | undefined, definition: ProjectionDefinition, pacer: Pacer): Steps<boolean> {
    if (!this.#isRecorded(definition)) return false;
    const differing = yield* compareRetainedInputs(this.#parts, stored, definition, pacer);
    for (const [name, offset] of differing) this.#parts.differingRows.add(name, offset);
    return differing.size > 0;
  }

  /** The projections that differ in the batch of another process. Call it before the store applies that batch. */
  inBatch(batch: AnyBatch, all: Definitions): Definitions {
    const { projectionGuard, differingRows } = this.#parts;
    const rebuilt = rebuiltBy(batch);
    const isFolded = rebuilt === undefined && erasesOf(batch) === undefined;
    const differing = all.filter((one) => {
      if (!this.#isComparable(one) || projectionGuard.isStale(one)) return false;
      // The other process has found the rows wrong. Only the scrub can tell whether the new ones are right here.
      if (rebuilt === one.name) return batch.meta['repair'] === true;
      if (!isFolded || projectionStatus(batch.sequences, one.name) !== undefined) return false;
      return (
        this.#checks.getOrInsertComputed(one, () => new BatchCheck(this.#parts, one)).compare(batch) === 'different'
      );
    });
    for (const { name } of differing) differingRows.add(name, batch.offset);
    return differing;
  }

  /** False if a new fold can differ only because it lacks the retired fields of events. */
  canProve(definition: ProjectionDefinition): boolean {
    return retiredFieldsReason(definition, this.#parts.settings, this.#parts.metadata.sequences) === undefined;
  }

  /** True if the state says that this definition has written the rows, unless its folds have changed unnoticed. */
  #isRecorded(definition: ProjectionDefinition): boolean {
    const { metadata, settings } = this.#parts;
    const { sequences } = metadata;
    if (!this.#isComparable(definition) || !keptProjections(this.#parts).includes(definition)) return false;
    const isConverted = new DependencyRecord(definition, settings).isConverted(sequences);
    const isKept = sequences.get(originSequence(definition.name)) === ORIGINS.keptOnPurpose;
    return !isConverted && !isKept && this.canProve(definition);
  }

  #isComparable({ name, keepRows }: ProjectionDefinition): boolean {
    const { settings, projector, projectionPast } = this.#parts;
    if (!settings.scrub || keepRows || settings.machine !== undefined) return false;
    return !projector!.isSuspended(name) && !projectionPast.atHead.wasInterrupted(name);
  }
}
