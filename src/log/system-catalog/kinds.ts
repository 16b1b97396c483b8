// The system catalog is what memoir records about a store in reserved sequences. Each kind has one module, which alone
// knows its names and encoding; both are stored data. This file has the rules that span kinds.
// See docs/design/architecture.md#the-system-catalog.
//
//   attempts.ts                 the attempts of deliveries that have begun after a crash
//   definitions.ts              the definitions of a state machine without a release
//   deleted-history.ts          how much history all nodes delete
//   environment.ts              the environment that a log belongs to
//   erasures.ts                 the newest erasure
//   fingerprints.ts             the last batch, and the code, of the snapshot of a background projection
//   incomplete-ranges.ts        the states from which erasures have removed rows of a projection
//   index-base.ts               what a cluster adds to an offset to get its index
//   limits.ts                   the limits of a state machine
//   mirrors.ts                  the mirrors that keep events beyond the log
//   missed-events.ts            the events for which an older release has stored no delivery
//   parked-batches.ts           the batches that a projection has parked
//   projection-dependencies.ts  what the tables of a projection were made with
//   projection-versions.ts      which version made them, and whether they have missed batches
//   recoveries.ts               where recoveries of a cluster, and loaded backups, have ended lineages
//   replays.ts                  how far merged forks have replayed
//   restores.ts                 where the deliveries after a restore begin
//   rules.ts                    the outcome rules of a state machine without a release
//   streams.ts                  which event streams are state, and whether one was forgotten
//   timers.ts                   the serial numbers of timers
//   upgrade-facts.ts            what a finished upgrade has read, and which release ran it
//   upgrade-progress.ts         which upgrades have run, and how far
//
// The kinds of the clusters of memoir 0.13 and earlier are in src/log/upgrade:
//
//   active-release.ts           the release that a cluster ran
//   erased-lineages.ts          where erasures in a cluster ended lineages
//   subscription-starts.ts      where the subscriptions of a cluster began

import { ATTEMPT_PREFIX } from './attempts.js';
import { ENVIRONMENT_PREFIX } from './environment.js';
import { MIRROR_PREFIX } from './mirrors.js';
import { MISSED_PREFIX } from './missed-events.js';
import { dependencySequences, findingSequences, rebuildsIn } from './projection-dependencies.js';
import { isProjectionVersion, projectionsIn, projectionStatus, VERSION_PREFIX } from './projection-versions.js';
import { RESTORE_PREFIX } from './restores.js';
import { isHashedSequence, isSetting, type BatchSequences, type SequenceEntry, type Sequences } from './sequences.js';
import { FORGOTTEN_SEQUENCE } from './streams.js';
import { isCounter } from './timers.js';
import { UPGRADE_FACT_PREFIX } from './upgrade-facts.js';
import { isUpgradeProgress } from './upgrade-progress.js';

/** The kinds outside the state hash that are written while the store runs. */
const OF_RUNNING = [RESTORE_PREFIX, ATTEMPT_PREFIX, MIRROR_PREFIX];

/** The kinds outside the state hash that do not describe a projection. */
const OTHER_UNHASHED = [UPGRADE_FACT_PREFIX, ENVIRONMENT_PREFIX, ...OF_RUNNING];

/** The kinds other than counters that any number of ordinary transactions can write. */
const ROUTINE = [ATTEMPT_PREFIX, MISSED_PREFIX, FORGOTTEN_SEQUENCE];

/** True for a sequence that says nothing about how to read the rows and events of its batch, or of other batches. */
export function isRoutine(name: string): boolean {
  return isCounter(name) || ROUTINE.some((prefix) => name.startsWith(prefix));
}

/** True if a batch records the version or a dependency of a projection. */
export function recordsProjection(sequences: BatchSequences, projection: string): boolean {
  return projectionSequences(projection).some((name) => name in sequences);
}

/** Drops the versions and dependencies of all projections but these. */
export function withoutUnknownProjections(sequences: Sequences, projections: readonly { name: string }[]): Sequences {
  const known = new Set(projections.flatMap(({ name }) => [...projectionSequences(name), ...findingSequences(name)]));
  const isOfProjection = (name: string): boolean =>
    isProjectionVersion(name) || !(isHashedSequence(name) || OTHER_UNHASHED.some((prefix) => name.startsWith(prefix)));
  return new Map([...sequences].filter(([name]) => known.has(name) || !isOfProjection(name)));
}

/**
 * Summarizes a stored batch's changes to the system catalog: the status of projections, the projections that an
 * activation converted, and whether it has any sequences that a release writes when it opens the store.
 *
 * @example
 * ```ts ignore it needs a log
 * const { projections, isOfOpening } = catalogChanges(sequencesOf(entry));
 * ```
 */
export function catalogChanges(entries: readonly SequenceEntry[]) {
  const sequences = new Map(entries);
  const projections = new Map(projectionsIn(sequences).map((name) => [name, projectionStatus(sequences, name)!]));
  const isDependency = (name: string): boolean =>
    !isHashedSequence(name) && !OF_RUNNING.some((prefix) => name.startsWith(prefix));
  const hasOthers = entries.some(([name]) => isUpgradeProgress(name) || isSetting(name) || isDependency(name));
  const converted = rebuildsIn(sequences).flatMap(([name]) => (projections.has(name) ? [] : name));
  return { projections, converted, isOfOpening: projections.size > 0 || hasOthers };
}

function projectionSequences(projection: string): readonly string[] {
  return [VERSION_PREFIX + projection, ...dependencySequences(projection)];
}
