// The checks of a release that is new to a log or a snapshot. They run before anything is written.

import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { hasSeenRepeats } from '../../codecs/schema-history/carried-note.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { newestStoredSchema } from '../../snapshots/encoding/log-history.js';
import { forEachInSlices } from '../../corrections/erasure/storage/history.js';
import { NameSearch } from '../../releases/schema-changes/name-search.js';
import { nameWarnings } from '../../releases/schema-changes/name-warnings.js';
import { refuseNames, unaccountedNames } from '../../releases/schema-changes/stored-names.js';
import type { VerifiedSnapshotFile } from '../../snapshots/verified-snapshot.js';
import { pendingUpgrades } from '../../releases/data-upgrades/pending-upgrades.js';
import type { UpgradeDefinition } from '../../releases/data-upgrades/upgrade.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { checkRefold } from '../../projections/building/retired-events.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import { lackedEffects, StrandedWork, waitingWork, workStateOf, type WorkState } from './waiting-work.js';

/** Checks a release against a recovered log. @throws (rejects) `SchemaIncompatible` */
export async function checkNewRelease(parts: FullParts, log: ReadableLog): Promise<void> {
  const { settings, metadata } = parts;
  const stranded = new StrandedWork(settings, effectsEndedBy(settings));
  if (log.head === 0) return stranded.refuse();
  const written = isNew(settings) ? await newestStoredSchema(log) : undefined;
  if (written !== undefined) {
    const { search, finish } = nameCheck(settings, written, pendingUpgrades(parts));
    await search.searchLog(log, settings.codec);
    finish();
  }
  if (!mustAccount(settings)) return;
  // The schema history records neither `keepRows`, `repeats` nor commands, so a known release can differ in them.
  for (const one of settings.projections) if (!one.keepRows) checkRefold(one, settings, metadata.sequences);
  if (written !== undefined || hasSeenRepeats(settings.releases!) === false)
    await forEachInSlices(waitingWork(workStateOf(parts), settings), stranded.add);
  stranded.refuse();
}

/**
 * Checks a release that starts from a snapshot.
 *
 * @param state the loaded snapshot
 * @param upgrades those that the data still need
 * @throws `SchemaIncompatible`
 */
export function checkReleaseOfSnapshot(
  settings: FullSettings,
  snapshot: VerifiedSnapshotFile,
  state: WorkState,
  upgrades: readonly UpgradeDefinition[],
): void {
  if (!isNew(settings)) return;
  for (const _ of checkNamesIn(snapshot, settings, upgrades));
  if (!mustAccount(settings)) return;
  const stranded = new StrandedWork(settings, effectsEndedBy(settings));
  for (const work of waitingWork(state, settings)) stranded.add(work);
  stranded.refuse();
}

/**
 * Checks the names of a snapshot that replaces the state of a running store, if the release is new to the snapshot.
 *
 * @param settings with the history that the snapshot was loaded with, which can have the log's renames and drops
 * @throws `SchemaIncompatible`
 */
export function* checkRestoredNames(settings: FullSettings, snapshot: VerifiedSnapshotFile): Generator<undefined> {
  if (!mustAccount(settings)) return;
  const releases = settings.releases?.fork();
  releases?.start([snapshot.schema]);
  if (isNew({ ...settings, releases })) yield* checkNamesIn(snapshot, settings, []);
}

function* checkNamesIn(
  snapshot: VerifiedSnapshotFile,
  settings: FullSettings,
  upgrades: readonly UpgradeDefinition[],
): Generator<undefined> {
  const { search, finish } = nameCheck(settings, snapshot.schema, upgrades);
  yield* snapshot.readWith((file) => search.searchSnapshot(file));
  finish();
}

/** For a check that does not load the state, and so takes all upgrades as pending. Undefined if no name is in doubt. */
export function nameCheckWithoutState(settings: FullSettings) {
  const { newest } = settings.releases!.found;
  const check = newest !== undefined && isNew(settings) ? nameCheck(settings, newest, settings.upgrades) : undefined;
  return check?.names.length === 0 ? undefined : check;
}

/** Returns a search for the names that the release does not account for. `finish` refuses those that it has found. */
function nameCheck(settings: FullSettings, written: StoreSchema, pending: readonly UpgradeDefinition[]) {
  const { mapping, stored } = comparisonOf(settings, written);
  const done = settings.upgrades.filter((one) => !pending.includes(one));
  const upgraded = { pending: pending.flatMap(({ reads }) => reads), done: done.flatMap(({ reads }) => reads) };
  const derived = written.writer?.derived ?? [];
  const names = mustAccount(settings) ? unaccountedNames(mapping, { stored, upgraded, derived }) : [];
  const search = new NameSearch(names, mapping.current);
  const finish = (): void => {
    refuseNames(search.found, mapping);
    for (const { level, fields, message } of nameWarnings(mapping, stored))
      if (level === 'warning') settings.warn('NameSuspicious', fields, () => message);
  };
  return { names, search, finish };
}

/**
 * Maps the previous release to this one, and returns the history before this one. The previous release is the last
 * writer of the log or, in a set of stores, the predecessor in the list of releases.
 */
export function comparisonOf(settings: FullSettings, written: StoreSchema) {
  const { found } = settings.releases!;
  const previous = settings.releaseOrder?.previousIn(found) ?? { schema: written, history: found.history };
  return { mapping: SchemaMapping.of(previous.schema, currentSchema(settings)), stored: previous.history };
}

/** The last writer's effects that a new release lacks. A set of stores checks that before it lists the release. */
function effectsEndedBy(settings: FullSettings): readonly string[] {
  if (!settings.checksRelease || settings.releaseOrder !== undefined || !isNew(settings)) return [];
  const { own, found } = settings.releases!;
  return lackedEffects(own, found.history.releases[found.newest?.record?.release ?? -1]);
}

function isNew({ releases }: FullSettings): boolean {
  return releases !== undefined && releases.of().release >= releases.storedCount;
}

function mustAccount({ checksRelease, releaseOrder }: FullSettings): boolean {
  return checksRelease && releaseOrder?.isOlderOrScript !== true;
}
