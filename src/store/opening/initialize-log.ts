import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { snapshotLayoutFor } from '../../snapshots/encoding/encoding-feature.js';
import { takeSnapshot, type Snapshot } from '../../snapshots/snapshot.js';
import { runUpgradesNow } from '../../releases/data-upgrades/run-upgrades.js';
import type { ByteLog } from '../../log/byte-log.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { LoadedState } from '../../snapshots/snapshot-loader.js';
import type { VerifiedSnapshotFile } from '../../snapshots/verified-snapshot.js';
import { SLICE_MS } from '../../platform/scheduling/time-slices.js';
import { Engine } from '../../engine/tables/engine.js';
import { adoptProjections } from '../../projections/building/stored-projections.js';
import { missingUpgrades } from '../../releases/data-upgrades/pending-upgrades.js';
import { checkReferencesInSlices } from '../../constraints/references/check-stored-references.js';
import { checkLoadedRows, checkRows } from '../../releases/schema-changes/check-rows.js';
import type { FullSettings } from '../full-settings.js';
import { createMemoryParts } from '../memory-parts.js';
import { checkReleaseOfSnapshot } from '../planning/check-release.js';
import { MemoryWriter } from '../writers/memory-writer.js';

/** Writes a snapshot to an empty log. @throws `LogNotEmpty`, and errors for rows that do not fit the tables */
export async function initializeLog(
  snapshot: VerifiedSnapshotFile,
  settings: FullSettings,
  durableLog: ByteLog,
): Promise<void> {
  const { floor, head } = durableLog;
  if (head > 0)
    throw new MemoirError(
      'LogNotEmpty',
      `the log already has data up to offset ${head}: open it without \`snapshot\`, and call \`restore\` if the ` +
        'snapshot is to replace that data',
      { floor, head },
    );
  const { definitions, filterRows, lineage } = settings;
  settings.releases?.start([snapshot.schema]);
  const current = currentSchema(settings);
  const options = { current, guards: settings.rules, stateHash: false, sliceMs: SLICE_MS, scheduler: platform };
  const loaded = await LoadedState.loadInSlices(snapshot, new Engine(definitions, filterRows), options);
  const upgrades = missingUpgrades(settings.upgrades, loaded);
  checkReleaseOfSnapshot(settings, snapshot, loaded, upgrades);
  if (upgrades.length > 0) {
    const upgraded = upgradedSnapshot(settings, snapshot);
    return durableLog.begin({ lineage, offset: upgraded.offset, snapshot: upgraded.chunks() });
  }
  settings.releases?.open();
  adoptProjections(loaded, settings, { written: snapshot.schema, current });
  await checkReferencesInSlices(loaded.engine, settings);
  await checkLoadedRows(loaded, settings);
  const converted = loaded.snapshot(snapshotLayoutFor(settings, current, loaded), lineage, platform);
  await durableLog.begin({ lineage, offset: snapshot.offset, snapshot: converted.chunks() });
}

/** Upgrades a snapshot before it is converted to the current tables, which would drop fields that upgrades read. */
function upgradedSnapshot(settings: FullSettings, snapshot: VerifiedSnapshotFile): Snapshot {
  const parts = createMemoryParts(settings);
  for (const _ of checkRows(parts, true));
  runUpgradesNow(parts, new MemoryWriter(parts), snapshot);
  settings.releases?.open();
  return takeSnapshot(parts, 'the snapshot for a new log');
}
