// Decides whether the stored rows of one projection are those of this process's code, and what can be done if not.

import type { Skipped } from '../../log/history/skipped.js';
import type { Steps } from '../../platform/async/steps.js';
import { isCompacted } from '../../log/position.js';
import { MemoirError } from '../../platform/errors.js';
import { isFoldError } from '../building/fold-retry.js';
import { FROM_RETAINED, isMigrated, obstaclesOf } from '../building/obstacles.js';
import { isUnreadableHistory } from '../building/recorded-start.js';
import { retiredFieldsReason } from '../building/retired-events.js';
import { differenceWithValues } from '../row-differences.js';
import type { Check } from './check-input.js';
import { compareProjection, type Comparison } from './compare-projection.js';
import { compareRetained } from './compare-retained.js';
import { handingOver } from './handover.js';
import { skippedForMigration } from './skipped-projections.js';
import { failBatch } from './state-search.js';
import { changedFoldError, reportSkippedBatches } from './verification-messages.js';

export interface Verdict {
  /** The first rows that differ. They are in words, so that they do not keep the tables of the new fold in memory. */
  readonly differences: readonly string[];
  /** Set if the rows differ, and no build may replace them. */
  readonly refusal?: MemoirError | undefined;
  /** Set if the rows count as right without a comparison, or although they differ. */
  readonly skipped?: Skipped | undefined;
  /** Why only the later part of the log was compared. */
  readonly failure?: MemoirError | undefined;
}

/** @throws `ProjectionFailed` if a pipeline has state outside its tables */
export function* verifyProjection(check: Check): Steps<Verdict> {
  try {
    return yield* compare(check);
  } catch (error) {
    if (error instanceof MemoirError && error.reason === 'HiddenState') failBatch(error);
    throw error;
  }
}

function* compare(check: Check): Steps<Verdict> {
  const { definition, owner } = check;
  const { settings, metadata } = owner;
  const { whole, failure: wholeFailure } = yield* compareWhole(check);
  const skipped = whole?.skipped;
  const isDecided = whole !== undefined && (skipped === undefined || skipped.reason === 'Disabled');
  if (isDecided) return { differences: whole.differences.map(differenceWithValues), skipped };
  if (isMigrated(definition, settings)) return { differences: [], skipped: skippedForMigration(definition.name) };
  if (retiredFieldsReason(definition, settings, metadata.sequences) !== undefined) return { differences: [], skipped };
  // The rows may rightly differ from a new build, but the batches since the last build show whether a fold has changed.
  const ofWhole = whole?.differences.map(differenceWithValues) ?? [];
  const retained = yield* handingOver(check, compareRetained);
  const { differences: found, hadInput, followsRepair } = retained;
  const failure = retained.failure ?? wholeFailure;
  if (failure !== undefined) reportSkippedBatches(owner, definition, failure);
  // Right after a repair, the rows of the sources must still give the repaired rows.
  const isJustRepaired = definition.from === 'rows' && followsRepair && !hadInput;
  const differences = isJustRepaired ? ofWhole : found.map(differenceWithValues);
  if (differences.length === 0) return { differences, failure, skipped: hadInput ? undefined : skipped };
  const obstacle = obstacleToBuild(check, failure);
  return {
    differences,
    refusal: obstacle === undefined ? undefined : changedFoldError(definition, differences, obstacle),
  };
}

/** Has no comparison if the folds fail for old data, or if those cannot be read. */
function* compareWhole(check: Check): Steps<{ readonly whole?: Comparison; readonly failure?: MemoirError }> {
  try {
    return { whole: yield* handingOver(check, compareProjection) };
  } catch (error) {
    // Retention may have moved on meanwhile, which is no fault.
    if (isCompacted(error)) return {};
    if (isFoldError(error) || isUnreadableHistory(error)) return { failure: error };
    throw error;
  }
}

/** Why no build may replace the rows, with the way to allow one; undefined if a build may. */
function obstacleToBuild({ definition, owner, log }: Check, failure: MemoirError | undefined): string | undefined {
  const hasWholeLog = log.floor === 1 && failure === undefined;
  if (isFoldError(failure)) return `a build would fail: ${failure.message}. Let the folds accept all batches`;
  if (definition.from === 'rows') return undefined;
  if (!hasWholeLog) return definition.mayStartAtSnapshot ? undefined : `${NEEDS_FIRST_BATCHES}. ${FROM_RETAINED}`;
  const [obstacle] = obstaclesOf(definition, owner.metadata.sequences);
  return obstacle && `${obstacle.cause}. To rebuild it all the same, raise its \`version\``;
}

const NEEDS_FIRST_BATCHES = 'a build needs the first batches of the log, which are deleted or cannot be read';
