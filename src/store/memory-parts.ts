import { currentSchema } from '../codecs/evolution/current-schema.js';
import { StoredMetadata } from '../snapshots/encoding/stored-metadata.js';
import { adoptProjections } from '../projections/building/stored-projections.js';
import { LoadedState, type LoadOptions } from '../snapshots/snapshot-loader.js';
import type { VerifiedSnapshotFile } from '../snapshots/verified-snapshot.js';
import type { LogKind } from '../engine/history/log-kind.js';
import { Engine } from '../engine/tables/engine.js';
import { commitToMemory, createFullParts, type FullParts } from './full-parts.js';
import type { FullSettings } from './full-settings.js';
import type { ReplacementState } from '../snapshots/read-state.js';

/** Creates the parts of a store whose log is in memory, and loads its snapshot, if any. */
export function createMemoryParts(settings: FullSettings, lineage = settings.lineage): FullParts {
  const { definitions, snapshot, filterRows, stateHash } = settings;
  settings.releases?.start(snapshot === undefined ? [] : [snapshot.schema]);
  const engine = new Engine(definitions, filterRows);
  const loaded =
    snapshot === undefined
      ? undefined
      : loadSnapshot(snapshot, engine, { current: currentSchema(settings), guards: settings.rules, stateHash });
  if (loaded !== undefined)
    adoptProjections(loaded, settings, { written: snapshot!.schema, current: currentSchema(settings) });
  return memoryPartsWith(settings, lineage, engine, loaded);
}

/** Creates the parts around a state that is already loaded. @param loaded undefined if the store starts empty */
export function memoryPartsWith(
  settings: FullSettings,
  lineage: string,
  engine: Engine,
  loaded: ReplacementState | undefined,
  logKind: LogKind = {},
): FullParts {
  const after = { head: loaded?.head ?? 0, lastAt: loaded?.at ?? -Infinity };
  const metadata = new StoredMetadata(settings.idWindow, settings.stateHash);
  if (loaded !== undefined) metadata.reset(loaded);
  const parts = createFullParts({
    settings,
    engine,
    logKind,
    lineage,
    after,
    metadata,
    createCommitter: commitToMemory,
  });
  // Starts to build the indexes of a snapshot in the background.
  if (loaded !== undefined) parts.retention.trim();
  return parts;
}

/** Fills the tables of a new store synchronously. */
function loadSnapshot(snapshot: VerifiedSnapshotFile, engine: Engine, options: LoadOptions): LoadedState {
  let loaded: LoadedState | undefined;
  for (const step of LoadedState.load(snapshot, engine, options)) loaded = step;
  return loaded!;
}
