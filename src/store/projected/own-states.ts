// The states that a background projection can return to without folding anything.

import { StateHash } from '../../codecs/values/state-hash.js';
import { copyRows } from '../../engine/tables/copy-rows.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import { hashRows } from '../../snapshots/state-hashes/rows-hash.js';
import { NO_FINGERPRINT } from '../../log/system-catalog/fingerprints.js';
import { runSteps } from '../../platform/async/steps.js';
import { platform } from '../../platform/platform.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { StandaloneProjection } from '../../projections/building/standalone-projection.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { FullParts } from '../full-parts.js';
import { fingerprintOf } from './fingerprint.js';
import type { ProjectedStart, ProjectionState } from './projection-start.js';

/** The state before the first batch. */
export function clearedState({ engine, settings }: FullParts, definition: ProjectionDefinition): ProjectionState {
  const empty = new Engine(definitionsOf(engine), settings.filterRows, engine.version);
  const state = new StandaloneProjection({ engine: empty, definition, settings });
  return { state, rows: new StateHash(), head: 0, at: -Infinity, fingerprint: NO_FINGERPRINT, parked: [] };
}

/** A copy of a state in the projection's history. */
export async function earlierState(
  { parts, source }: ProjectedStart,
  definition: ProjectionDefinition,
  head: number,
): Promise<Omit<ProjectionState, 'parked'>> {
  const { log, engine, reconstruction, retention, settings } = parts;
  const { state } = clearedState(parts, definition);
  const at = log.timeOf(head);
  const fingerprint = fingerprintOf(source.retained.find(head));
  const { tables, version } =
    head >= retention.oldestInMemory
      ? { tables: engine.tables, version: retention.versions.at(head) }
      : await runSteps(reconstruction.rebuild(head, new TimeSlice(platform)));
  copyRows(tables, version, state.engine);
  return { state, head, at, fingerprint, rows: await hashRows(state.engine, settings.stateHash, platform) };
}
