import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { loadHistory } from '../../features/encoding/log-history.js';
import { readState, type ReplacementState } from '../../features/snapshots/read-state.js';
import { settleVersions } from '../../projections/building/projection-versions.js';
import { ProjectionPast } from '../../projections/past/projection-past.js';
import type { ArchivedLog } from '../archive/log-archive.js';
import { addOlderGaps } from '../archive/older-gaps.js';
import type { FullParts } from '../full-parts.js';
import { readsOnDemand } from './history-window.js';

export interface ReloadedState extends ReplacementState {
  /** What a store that opens the log now would know of its projections. */
  readonly projectionPast: ProjectionPast;
}

/** Reads the state and the schema history of a log that an open store cannot follow any further. */
export async function reloadState(parts: FullParts, log: ArchivedLog): Promise<ReloadedState> {
  const { engine, projector } = parts;
  const releases = parts.settings.releases?.fork();
  await loadHistory(releases, log);
  const settings = { ...parts.settings, releases };
  const current = currentSchema({ ...settings, definitions: definitionsOf(engine) });
  const projections = projector?.definitions ?? [];
  const projectionPast = new ProjectionPast(projections);
  let written: StoreSchema | undefined;
  const state = await readState({ settings, engine }, log, {
    onSchema(schema, from) {
      written = schema;
      if (from > 0) projectionPast.addSchema(schema, current, from);
    },
    async onStart(snapshot) {
      if (snapshot === undefined) return;
      settleVersions(snapshot, projections);
      if (readsOnDemand(settings, log))
        await addOlderGaps({ projectionPast, engine, settings }, log, snapshot.head + 1);
      if (snapshot.head > 0 && snapshot.head < log.head) projectionPast.addSnapshot(snapshot.sequences, snapshot.head);
    },
    onBatch: (batch, loading) => projectionPast.addBatch(batch, loading),
  });
  if (written !== undefined && state.head > 0)
    projectionPast.addRecoveredState({ written, current }, state.sequences, state.head);
  return { ...state, releases, projectionPast };
}
