// Finds folds that were changed without their `version`, by their results: see ADR 061.

import type { SchemaMapping } from '../codecs/evolution/schema-mapping.js';
import type { AnyBatch } from '../log/batch.js';
import { platform } from '../platform/platform.js';
import type { ProjectionDefinition } from './definition/projection.js';
import { FoldSample } from './fold-sample.js';
import { FoldTrial, type Mismatch } from './fold-trial.js';
import type { ProjectionParts } from './projections-feature.js';

/** A batch, and how the schema that it was written with relates to the present one. */
export interface WrittenBatch {
  readonly batch: AnyBatch;
  readonly mapping: SchemaMapping;
}

/** The time limit for checking one projection, in ms. Only folds that scan large tables reach it. */
const TRIAL_MS_MAX = 100;

/**
 * Warns of projections whose folds do not give the rows that recent batches have stored. Call it after recovery, before
 * anything else uses the store.
 *
 * @param recent consecutive batches from the head backwards
 */
export async function reportChangedFolds(parts: ProjectionParts, recent: AsyncIterable<WrittenBatch>): Promise<void> {
  const samples = keptProjections(parts).map((definition) => new FoldSample(definition));
  if (samples.length === 0) return;
  for await (const { batch, mapping } of recent) {
    for (const sample of samples) sample.add(batch, mapping);
    if (samples.every(({ isComplete }) => isComplete)) break;
  }
  for (const sample of samples) {
    const { name } = sample.definition;
    const mismatch = firstMismatch(parts, sample);
    if (mismatch !== undefined)
      parts.settings.warn('FoldChanged', { projection: name, offset: mismatch.offset }, () => explain(name, mismatch));
  }
}

/** The projections whose stored rows are up to date. The others are rebuilt, or reported for changed dependencies. */
export function keptProjections({
  projector,
  metadata,
  projectionPast,
}: ProjectionParts): readonly ProjectionDefinition[] {
  if (projector === undefined) return [];
  const stale = projector.stale(metadata.sequences);
  return projector.definitions.filter((one) => !stale.includes(one) && projectionPast.isUpToDate(one.name));
}

function firstMismatch(parts: ProjectionParts, { definition, steps }: FoldSample): Mismatch | undefined {
  if (steps.length === 0) return undefined;
  const deadline = platform.elapsed() + TRIAL_MS_MAX;
  return FoldTrial.run(parts, definition, (trial) => {
    for (const { batch, isTried, hasOtherFields } of steps) {
      const mismatch = isTried ? trial.compare(batch, hasOtherFields) : undefined;
      if (mismatch !== undefined || platform.elapsed() > deadline) return mismatch;
      trial.revert(batch);
    }
    return undefined;
  });
}

function explain(projection: string, { table, offset }: Mismatch): string {
  return (
    `the folds of the projection ${projection} give other rows of ${table} than batch ${offset} has stored, so its ` +
    'tables mix the results of old and new folds. A fold has changed, or something that it uses, such as a constant ' +
    'or the time zone: raise `version` of the projection, which rebuilds it'
  );
}
