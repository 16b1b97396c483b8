import type { AnyBatch } from '../../log/batch.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import { recordsProjection } from '../../log/system-catalog/kinds.js';
import { originSequence } from '../../log/system-catalog/projection-dependencies.js';
import { rebuiltBy, withReaders } from '../../projections/building/projection-versions.js';
import { inputsIn, type ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';

/**
 * The batches in which the log has the results of today's folds, if those have not changed. For each projection they
 * begin after its last rebuild, or after its rows were last kept on purpose.
 */
export class ComparedRange {
  readonly definitions: readonly ProjectionDefinition[];
  /** The projections whose range is empty, because their last input was followed by a repair. */
  readonly justRepaired: string[] = [];
  readonly #all: readonly ProjectionDefinition[];
  readonly #head: number;
  readonly #inputsMax: number;
  /** By projection: its inputs so far, and the oldest batch of its range, once that is known. */
  readonly #ranges: ReadonlyMap<string, { inputs: number; first: number | undefined }>;

  constructor(parts: ProjectionParts, definitions: readonly ProjectionDefinition[], inputsMax: number) {
    this.definitions = definitions;
    this.#all = parts.projector!.definitions;
    this.#head = parts.log.head;
    this.#inputsMax = inputsMax;
    this.#ranges = new Map(definitions.map(({ name }) => [name, { inputs: 0, first: undefined }]));
  }

  get isComplete(): boolean {
    return this.#ranges.values().every(({ first }) => first !== undefined);
  }

  get hasInputs(): boolean {
    return this.#ranges.values().some(({ inputs }) => inputs > 0);
  }

  has(projection: string, offset: number): boolean {
    return offset <= this.#head && offset >= (this.#ranges.get(projection)!.first ?? 0);
  }

  /** Extends the ranges by the next older batches, given newest first. Returns those that are in any range. */
  take(batches: readonly AnyBatch[]): readonly AnyBatch[] {
    const end = batches.findIndex((batch) => !this.#add(batch));
    return end < 0 ? batches : batches.slice(0, end);
  }

  #add(batch: AnyBatch): boolean {
    const replaced = batch.sequences === undefined ? [] : withReaders(this.#all, (one) => setsRows(batch, one.name));
    let isAdded = false;
    for (const definition of this.definitions) {
      const range = this.#ranges.get(definition.name)!;
      const isRepair = batch.meta['repair'] === true && replaced.includes(definition);
      if (isRepair && range.first === undefined && range.inputs === 0) this.justRepaired.push(definition.name);
      if (replaced.includes(definition) || range.inputs >= this.#inputsMax) range.first ??= batch.offset + 1;
      if (range.first !== undefined) continue;
      range.inputs += inputsIn(definition, batch);
      // The folds that have recorded the origin of the rows have also written this batch.
      if (batch.sequences && originSequence(definition.name) in batch.sequences) range.first = batch.offset;
      isAdded = true;
    }
    return isAdded;
  }
}

/** True if the rows of a projection after a batch need not follow from the batches up to it. */
function setsRows(batch: AnyBatch, projection: string): boolean {
  const { offset, meta, sequences = {} } = batch;
  if (erasesOf(batch) !== undefined || rebuiltBy(batch) === projection) return true;
  // These batches record the definitions of rows that their folds have written.
  if (offset === 1 || 'continuedProjections' in meta) return false;
  return recordsProjection(sequences, projection);
}
