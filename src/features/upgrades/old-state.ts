import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { TablesWithUnknownFields } from '../../codecs/evolution/unknown-fields.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { MemoirError } from '../../platform/errors.js';
import { PinnedView, ViewFacade } from '../../projections/views/view.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';
import { LoadedState } from '../snapshots/snapshot-loader.js';
import type { VerifiedSnapshotFile } from '../snapshots/verified-snapshot.js';
import { Engine } from '../../projections/tables/engine.js';
import { readState } from '../snapshots/read-state.js';
import type { UpgradeDefinition } from './upgrade.js';

type Settings = EncodingParts['settings'];

/** A view of an old state, for the user as `facade`. */
export interface OldView {
  readonly view: PinnedView;
  readonly facade: ViewFacade;
}

/** Reads the state that a log had at an offset under the old definitions of an upgrade. @throws `SchemaIncompatible` */
export async function readOldState(
  settings: Settings,
  upgrade: UpgradeDefinition,
  log: ReadableLog,
  offset: number,
): Promise<OldView> {
  const old = oldSettings(settings, upgrade);
  const empty = new Engine(old.definitions);
  try {
    const { engine } = await readState({ settings: old, engine: empty }, upTo(log, offset));
    return viewOf(engine, offset, log.lineage);
  } catch (error) {
    throw named(error, upgrade);
  }
}

/** The same for a snapshot, synchronously. */
export function loadOldState(settings: Settings, upgrade: UpgradeDefinition, image: VerifiedSnapshotFile): OldView {
  const old = oldSettings(settings, upgrade);
  const engine = new Engine(old.definitions);
  const options = { today: currentSchema(old), development: old.development, stateHash: false };
  try {
    for (const _ of LoadedState.load(image, engine, options));
  } catch (error) {
    throw named(error, upgrade);
  }
  return viewOf(engine, image.offset, image.lineage);
}

/** The settings of a store that has only the old tables. */
function oldSettings(settings: Settings, { from, migrate }: UpgradeDefinition): Settings {
  return {
    ...settings,
    definitions: from,
    migrate,
    projections: [],
    events: new Map(),
    stateHash: false,
    filterRows: Infinity,
    unknownFields: new TablesWithUnknownFields(),
    releases: settings.releases?.forReader(currentSchema({ definitions: from, migrate })),
  };
}

/** The log without its entries and snapshots after an offset. */
function upTo(log: ReadableLog, head: number): ReadableLog {
  const { lineage, floor, shelf } = log;
  return { lineage, floor, head, shelf, read: (from) => log.read(from, head) };
}

function viewOf(engine: Engine, offset: number, lineage: string): OldView {
  const state = { version: engine.version, offset, tables: engine.tables, release: () => {} };
  const view = new PinnedView(engine, state, lineage);
  const Old = ViewFacade.withTables([...engine.tables.keys()]);
  return { view, facade: new Old(view) };
}

/** Says which upgrade has definitions that do not fit the data. */
function named(error: unknown, { name }: UpgradeDefinition): unknown {
  if (!(error instanceof MemoirError) || error.code !== 'SchemaIncompatible') return error;
  const { code, message, reasons = [] } = error;
  return new MemoirError(code, `the upgrade ${name}: ${message}`, { reasons, cause: error });
}
