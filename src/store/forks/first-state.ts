import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { tableLabel } from '../../codecs/values/state-hash.js';
import { adoptProjections } from '../../projections/building/stored-projections.js';
import { paced } from '../../history/loader/state-sources.js';
import { checkUniqueKeys, type ReplacementState } from '../../snapshots/read-state.js';
import { LoadedState } from '../../snapshots/snapshot-loader.js';
import { verifySnapshot, type VerifiedSnapshotFile } from '../../snapshots/verified-snapshot.js';
import { hashRows } from '../../snapshots/state-hashes/rows-hash.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { platform } from '../../platform/platform.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { SLICE_MS } from '../../platform/scheduling/time-slices.js';
import { trackDuplicates } from '../../engine/tables/duplicates-after-load.js';
import { hasSameDefinitions } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import { snapshotOf, type WholeState } from './whole-state.js';
import { copyRowsInSteps } from '../../engine/tables/copy-rows.js';

/** The first state of a fork with the definitions of its parent. Both have the same row objects. */
export function* sharedState(state: WholeState, settings: FullSettings, pacer: Pacer): Steps<ReplacementState> {
  const { pinned, unknown } = state;
  const engine = yield* engineWith(state, settings, pacer);
  checkUniqueKeys(engine);
  settings.unknownFields.addAll(state.unknownFields);
  const rows = yield* settled(hashRows(engine, settings.stateHash, platform));
  if (rows !== undefined)
    for (const name of unknown.names) for (const row of unknown.rowsOf(name)!) rows.add(tableLabel(name), row);
  return { ...state, engine, rows, head: pinned.offset };
}

/** Copies the rows, unless the state has an engine of its own that suits the fork. */
function* engineWith({ engine: own, pinned }: WholeState, settings: FullSettings, pacer: Pacer): Steps<Engine> {
  const engine = new Engine(settings.definitions, settings.filterRows);
  if (own?.filterRows === engine.filterRows && hasSameDefinitions(own, engine)) return own;
  trackDuplicates(engine);
  yield* paced(copyRowsInSteps(pinned.tables, pinned.version, engine), pacer);
  return engine;
}

/** Encodes a state as a snapshot, because conversions and upgrades read encoded rows. */
export function* encodedState(parent: FullParts, state: WholeState): Steps<VerifiedSnapshotFile> {
  const { codec } = parent.settings;
  const bytes = yield* settled(snapshotOf(parent, state, codec, parent.log.lineage).toBytes());
  return yield* settled(verifySnapshot(bytes, { codec }, platform, { ownsBytes: true }));
}

/** The first state of a fork, converted to its definitions. */
export function* convertedState(snapshot: VerifiedSnapshotFile, settings: FullSettings): Steps<ReplacementState> {
  const { definitions, filterRows, stateHash } = settings;
  settings.releases?.start([snapshot.schema]);
  const current = currentSchema(settings);
  const options = { current, guards: settings.rules, stateHash, sliceMs: SLICE_MS, scheduler: platform };
  const loaded = yield* settled(LoadedState.loadInSlices(snapshot, new Engine(definitions, filterRows), options));
  adoptProjections(loaded, settings, { written: snapshot.schema, current });
  return loaded;
}
