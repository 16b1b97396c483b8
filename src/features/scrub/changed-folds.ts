import type { AnyBatch } from '../../log/batch.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import { mixedSequence, ORIGINS, originSequence } from '../../log/system-catalog/projection-dependencies.js';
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
  #justRepaired: readonly string[] = [];

  constructor(parts: ProjectionParts) {
    this.#parts = parts;
  }

  /**
   * The projections that the scrub must compare before they are read. They differ in their newest inputs, or since the
   * batch in which another process has found a difference, or have had no input since another process repaired them.
   */
  async inNewestInputs(stored: ScrubbedLog | undefined, all: Definitions): Promise<Definitions> {
    const { retained, feed, differingRows } = this.#parts;
    const definitions = all.filter((one) => this.#isRecorded(one));
    if (definitions.length === 0) return [];
    const stamp = retained.stamp();
    const check = (): void => {
      if (!stamp.isValid || feed.closed) throw buildAborted(definitions[0]!.name);
    };
    try {
      await runSteps(this.#compareAtOpening(stored, definitions), check);
    } catch {
      // Batches that cannot be read prove nothing, so the findings of others stand. The scrub reports those batches.
      for (const one of definitions) if (this.#mixedSince(one) > 0) differingRows.add(one.name, this.#mixedSince(one));
    }
    return definitions.filter(({ name }) => differingRows.has(name) || this.#justRepaired.includes(name));
  }

  *#compareAtOpening(stored: ScrubbedLog | undefined, definitions: Definitions): Steps<void> {
    const parts = this.#parts;
    const pacer = new TimeSlice(platform);
    const { differing, justRepaired } = yield* compareNewestInputs(parts, stored, definitions, pacer);
    this.#justRepaired = justRepaired;
    for (const definition of definitions) {
      const { name } = definition;
      const first = this.#mixedSince(definition);
      let offset = differing.get(name);
      if (offset === undefined && first > 0)
        offset = (yield* compareRetainedInputs(parts, stored, definition, pacer, first)).get(name);
      if (offset === undefined) parts.differingRows.confirm(name);
      else parts.differingRows.addAtOpening(name, offset);
    }
  }

  #mixedSince({ name }: ProjectionDefinition): number {
    return this.#parts.metadata.sequences.get(mixedSequence(name)) ?? 0;
  }

  /** True if rows that differ from a new fold need no other proof. Asking ends the suspicion after a repair. */
  takeSuspicion(projection: string): boolean {
    const isSuspect = this.#justRepaired.includes(projection);
    this.#justRepaired = this.#justRepaired.filter((name) => name !== projection);
    return isSuspect || this.#parts.differingRows.has(projection);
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
