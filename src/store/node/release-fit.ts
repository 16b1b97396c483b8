// Decides whether the data of a node fit its release, and whether its rows are still those that an opening would load.

import type { Releases } from '../../codecs/schema-history/releases.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { checkReferencesInSlices } from '../../constraints/references/check-stored-references.js';
import { pendingUpgrades } from '../../releases/data-upgrades/pending-upgrades.js';
import type { ArchivedLog } from '../archive/log-archive.js';
import { commitToMemory, type FullParts } from '../full-parts.js';
import { checkData } from '../opening/phases.js';
import { checkToolDefinitions } from '../opening/tool-definitions.js';
import { checkNewRelease } from '../planning/check-release.js';
import { recoverStore, type Recovery } from '../recovery/recover-store.js';
import { reloadState, type ReloadedState } from '../recovery/reload-state.js';

/** @throws (rejects) if the data do not fit the release */
export async function checkFit(recovery: Recovery, folder: ArchivedLog): Promise<void> {
  const { parts } = recovery;
  await checkToolDefinitions(parts, folder);
  await checkNewRelease(parts, folder);
  await checkData(recovery, folder);
  // An upgrade checks the references itself.
  if (pendingUpgrades(parts).length === 0) await checkReferencesInSlices(parts.engine, parts.settings);
}

/** Loads a folder with the checks of an opening. They run on a temporary store, so no reader sees a refused state. */
export function loadIfFit(parts: FullParts, folder: ArchivedLog): Promise<ReloadedState> {
  return reloadState(parts, folder, async (settings, state) => {
    const options = { state, history: { firstOffset: () => folder.head + 1 }, createCommitter: commitToMemory };
    // The folder's index belongs to the open store.
    const trial = await recoverStore({ ...settings, readsOnlyWindow: true }, folder, options);
    try {
      await checkFit(trial, folder);
    } finally {
      trial.parts.streams.close();
      trial.parts.log.close();
    }
  });
}

/**
 * True if a store that opens a log with this schema has the same schema history as the open store. Otherwise the log
 * has recorded a release whose aliases, defaults and drops the rows in memory lack.
 */
export function keepsHistory(releases: Releases, written: StoreSchema): boolean {
  if ((written.record?.history.releases.length ?? 0) <= releases.found.recorded) return true;
  const reopened = releases.fork();
  reopened.start([written]);
  return equalPlain(reopened.of().history, releases.of().history);
}

/** True if the log's schema history has the release of the store. */
export function isRecorded(releases: Releases): boolean {
  return releases.of().release < releases.storedCount;
}
