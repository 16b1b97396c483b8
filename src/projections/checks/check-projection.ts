// What `check()` makes of a comparison. It throws for a difference, so it accepts rows that older versions have left.

import type { Skipped } from '../../log/history/skipped.js';
import { erasureOffset } from '../../log/system-catalog/erasures.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import { isFoldError } from '../building/fold-retry.js';
import { checkedLogOf } from '../building/log-input.js';
import { upstreamOf } from '../building/projection-versions.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { LogPass } from '../pass/log-pass.js';
import type { ProjectionParts } from '../projections-feature.js';
import { differenceText, type Difference } from '../row-differences.js';
import { checkOfHead, type Check } from './check-input.js';
import { compareProjection, differencesFrom } from './compare-projection.js';
import { refoldLog } from './refold.js';
import { lacksOnlyBatches, skippedProjection } from './skipped-projections.js';

/**
 * Compares a projection synchronously. Returns the reason if the check is skipped or inconclusive.
 *
 * @throws `ProjectionDiffers`, `HiddenState`; `ProjectionFailed`, `ImpureFold`
 */
export function checkProjection(
  definition: ProjectionDefinition,
  owner: ProjectionParts,
  source = owner,
  pass?: LogPass,
): Skipped | undefined {
  const { retained, projector } = source;
  const check = checkOfHead({ definition, owner, source, pass, log: checkedLogOf(retained, SYNC) });
  if (definition.from === 'rows') return checkFromRows(check);
  const isReader = upstreamOf(projector?.definitions ?? [], [definition]).length > 0;
  try {
    return checkFromLog(check, isReader);
  } catch (error) {
    if (isReader && isFoldError(error)) return checkWithLoggedRows(check);
    throw error;
  }
}

function checkFromRows(check: Check): Skipped | undefined {
  const { differences, skipped } = runStepsNow(compareProjection(check));
  if (differences.length === 0 || (skipped !== undefined && !lacksOnlyBatches(skipped))) return skipped;
  throw differenceError(check, differences[0]!);
}

function checkFromLog(check: Check, isReader: boolean): Skipped | undefined {
  const { differences, skipped } = runStepsNow(compareProjection(check));
  const [first] = differences;
  if (first === undefined) return skipped;
  // A log of memoir 0.7 does not record which projections an erasure has edited instead of folding them again.
  if (erasureOffset(check.source.metadata.sequences) !== undefined) {
    const why = `whose table ${first.table.name} differs from a new fold, because of an erasure or a fault`;
    return skippedProjection(check.definition.name, 'Erased', `${why}: \`rebuild\` corrects it`);
  }
  if (isReader && (skipped === undefined || isOfMachine(check))) return checkWithLoggedRows(check);
  if (skipped !== undefined) return skipped;
  throw differenceError(check, first);
}

/** In state machines and in logs of memoir 0.7, a projection folds the logged rows of its sources: no defect. */
function checkWithLoggedRows(check: Check): Skipped | undefined {
  const replayed = runStepsNow(refoldLog(check, []));
  const [first] = runStepsNow(differencesFrom(check, replayed));
  if (first !== undefined) throw differenceError(check, first);
  const why = 'which differs from a new fold because a projection that it reads has changed: raise its `version`';
  return isOfMachine(check) ? undefined : skippedProjection(check.definition.name, 'Stale', why);
}

function isOfMachine({ owner, source }: Check): boolean {
  return source.settings.machine !== undefined && owner === source;
}

function differenceError({ definition: { name: projection } }: Check, difference: Difference): MemoirError {
  const { table, stored, folded } = difference;
  const key = table.keyOf((stored ?? folded)!);
  return new MemoirError(
    'ProjectionDiffers',
    `the projection ${projection} differs from a new fold of its input: ${differenceText(difference)}. ` +
      "Raise its version or call `rebuild`; if it differs again, its folds are not pure, or need `from: 'log'`",
    { reason: 'ProjectionDiffers', projection, table: table.name, key },
  );
}
