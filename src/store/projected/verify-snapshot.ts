// A background projection that resumes from a snapshot is served only after this process has computed the same rows.
// See src/projections/README.md#background-projections.

import { stampWithSources } from '../../corrections/erasure/refolding/followers.js';
import { SlicedRead } from '../../history/sliced-read.js';
import { checked, runSteps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { hasRoomForCopy } from '../../platform/runtime/heap.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { isFoldError } from '../../projections/building/fold-retry.js';
import { checkedLogOf } from '../../projections/building/log-input.js';
import { isForNewerEvents } from '../../projections/building/newer-events.js';
import { isMigrated, KEEP_ROWS } from '../../projections/building/obstacles.js';
import { buildAborted } from '../../projections/building/online-build.js';
import { isUnreadableHistory } from '../../projections/building/recorded-start.js';
import { tablesForFollower, type StandaloneProjection } from '../../projections/building/standalone-projection.js';
import { sourceBatches } from '../../projections/chains/source-batches.js';
import { checkOfHead, type Check } from '../../projections/checks/check-input.js';
import { compareProjection, differencesFrom } from '../../projections/checks/compare-projection.js';
import { describeDifferences } from '../../projections/checks/verification-messages.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { emptyState, hasWholeLog } from '../../projections/new-build.js';
import { differenceWithValues, type Difference } from '../../projections/row-differences.js';
import type { ProjectedStart } from './projection-start.js';

export type Verdict =
  /** A pipeline continues with `computed`, whose subscription has missed no batch, so its next batch is checked. */
  | { readonly action: 'serve'; readonly isVerified: boolean; readonly computed?: StandaloneProjection }
  /** `differences` are in words, so that they do not keep the computed tables in memory during the rebuild. */
  | { readonly action: 'rebuild'; readonly differences?: readonly string[] };

const UNVERIFIED: Verdict = { action: 'serve', isVerified: false };
const VERIFIED: Verdict = { action: 'serve', isVerified: true };

class NoRoomForCopy extends Error {}

/**
 * Computes the state of the snapshot that a projection has loaded, and compares the rows. The projection must fold
 * nothing meanwhile.
 *
 * @throws (rejects) `ProjectionFailed` if a pipeline has hidden state; `StoreClosed`; an error of the log
 */
export async function verifySnapshot(start: ProjectedStart): Promise<Verdict> {
  const { source, older, parts, progress } = start;
  const { definition } = start.start.state;
  if (parts.log.head === 0) return VERIFIED;
  if (definition.keepRows || progress.mayDiffer) return UNVERIFIED;
  // Migrated rows may rightly differ, but a pipeline must still be searched for hidden state.
  if (isMigrated(definition, parts.settings) && definition.pipeline === undefined) return UNVERIFIED;
  if (definition.from !== 'rows' && !hasWholeLog(source.retained, older)) return UNVERIFIED;

  const stamp = stampWithSources(source);
  const isOutdated = (): boolean => !stamp.isValid || source.retained.isErasing;
  const guard = (): void => {
    parts.streams.checkOpen();
    if (isOutdated()) throw buildAborted(definition.name);
    if (!hasRoomForCopy()) throw new NoRoomForCopy();
  };
  try {
    guard();
    return await (definition.from === 'rows' ? compareWithRows : compareWithLog)(start, definition, guard);
  } catch (error) {
    // An erasure by another process changes the log before the store knows of it.
    if (error instanceof MemoirError) await source.logKind.stored?.().whenStable();
    if (isOutdated() || (error instanceof NoRoomForCopy && !wouldLoseValues(start, definition)))
      return { action: 'rebuild' };
    warnOfUnverified(start, definition, causeOfSkip(error));
    return UNVERIFIED;
  }
}

/** True if the rows can have values that a build would lose, such as the time of a row's first change. */
function wouldLoseValues({ parts }: ProjectedStart, definition: ProjectionDefinition): boolean {
  const isReadyMade = definition.parameters.options !== undefined;
  return (definition.from === 'rows' && !isReadyMade) || isMigrated(definition, parts.settings);
}

/** Describes an error that only prevents the comparison. @throws any other error */
function causeOfSkip(error: unknown): string {
  if (error instanceof NoRoomForCopy) return 'the heap has no room for a second copy of its rows';
  const isOfOldData = isUnreadableHistory(error) || isFoldError(error) || isForNewerEvents(error);
  if (isOfOldData && error.reason !== 'HiddenState') return error.message;
  throw error;
}

function warnOfUnverified({ source, parts }: ProjectedStart, { name }: ProjectionDefinition, cause: string): void {
  const offset = parts.log.head;
  const message = () =>
    `the projection ${name} continues from its snapshot at offset ${offset}, but memoir could not verify those rows, ` +
    `so they are wrong if a fold has changed. To keep them on purpose, set \`keepRows: true\`. The cause: ${cause}`;
  source.settings.warn('CheckSkipped', { projection: name, offset }, message);
}

async function compareWithRows(start: ProjectedStart, definition: ProjectionDefinition, guard: () => void) {
  const { differences, skipped } = await new SlicedRead(start.source, undefined).run((pacer) =>
    checked(compareProjection(checkOf(start, definition, pacer)), guard),
  );
  guard();
  return differences.length === 0 || skipped !== undefined ? VERIFIED : repair(differences);
}

async function compareWithLog(
  start: ProjectedStart,
  definition: ProjectionDefinition,
  guard: () => void,
): Promise<Verdict> {
  const { source, older, parts } = start;
  const computed = emptyState(source, definition, tablesForFollower(definition, source.engine));
  const slice = new TimeSlice(platform, { check: guard });
  let isKept = false;
  try {
    for await (const batch of sourceBatches(source, older, definition, parts.log.head)) {
      source.transactions.forbidDuring(() => computed.buildFold(batch));
      if (slice.isDue()) await slice.pause();
    }
    const differences = await runSteps(differencesFrom(checkOf(start, definition, slice), computed.engine));
    guard();
    if (differences.length > 0) return isMigrated(definition, parts.settings) ? VERIFIED : repair(differences);
    isKept = definition.pipeline !== undefined;
    return isKept ? { action: 'serve', isVerified: true, computed } : VERIFIED;
  } finally {
    if (!isKept) computed.unsubscribe();
  }
}

function checkOf({ source, parts }: ProjectedStart, definition: ProjectionDefinition, pacer: Pacer): Check {
  return { ...checkOfHead({ definition, owner: parts, source, log: checkedLogOf(source.retained, pacer) }), pacer };
}

function repair(found: readonly Difference[]): Verdict {
  return { action: 'rebuild', differences: found.map(differenceWithValues) };
}

export function reportRepair({ source, start }: ProjectedStart, differences: readonly string[]): void {
  const { name: projection } = start.state.definition;
  const message = () =>
    `the projection ${projection} was folded again, because its snapshot has other rows than its code gives: ` +
    `${describeDifferences(differences)}. ${KEEP_ROWS}`;
  source.settings.warn('ProjectionRepaired', { projection, offset: start.head }, message);
}
