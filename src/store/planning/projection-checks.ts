// Finds folds that a release has changed without raising their `version`.

import { forEachInSlices } from '../../features/erasure/storage/history.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogEntry, ReadableLog } from '../../log/byte-log.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';
import type { Skipped } from '../../log/history/skipped.js';
import { runSteps, settled } from '../../platform/async/steps.js';
import { MemoirError, show } from '../../platform/errors.js';
import { isFoldError } from '../../projections/building/fold-retry.js';
import { compareProjection, differenceText, type CheckedLog } from '../../projections/check-projection.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { isClose, type Difference } from '../../projections/row-differences.js';
import type { FullParts } from '../full-parts.js';

/** Whether the folds of a release give the stored rows of a projection. */
export interface ProjectionCheck {
  readonly name: string;
  /** `different` usually means that a fold has changed, and its `version` has not. */
  readonly result: 'equal' | 'different' | 'skipped';
  /** In words: the first rows that differ, the error of a fold, or why the check was skipped. */
  readonly details: readonly string[];
}

/** A stored log as the input of a check, which then holds one batch at a time in memory. */
export function checkedLogOf(
  log: ReadableLog,
  decode: (entry: LogEntry, selection: BatchSelection) => AnyBatch,
): CheckedLog {
  return {
    floor: log.floor,
    retainedFrom: log.floor,
    read: (last, selection) => (fold) =>
      settled(forEachInSlices(log.read(1, last), (entry) => fold([decode(entry, selection)]))),
  };
}

export async function checkPlanned(
  definition: ProjectionDefinition,
  parts: FullParts,
  log: CheckedLog,
): Promise<ProjectionCheck> {
  const { name } = definition;
  try {
    const found = await runSteps(compareProjection({ definition, owner: parts, source: parts, log }));
    if ('reason' in found) return skippedCheck(found);
    return { name, result: found.length === 0 ? 'equal' : 'different', details: found.map(withValues) };
  } catch (error) {
    if (!(error instanceof MemoirError && (error.reason === 'HiddenState' || isFoldError(error)))) throw error;
    return { name, result: 'different', details: [error.message] };
  }
}

export function skippedCheck({ name, message }: Skipped): ProjectionCheck {
  return { name: name!, result: 'skipped', details: [message] };
}

function withValues(difference: Difference): string {
  const { stored, folded } = difference;
  if (stored === undefined || folded === undefined) return differenceText(difference);
  const values = Object.keys({ ...stored, ...folded })
    .filter((field) => !isClose(stored[field], folded[field]))
    .map((field) => `stored ${show(stored[field])}, folded ${show(folded[field])}`);
  return `${differenceText(difference)}: ${values.join('; ')}`;
}
