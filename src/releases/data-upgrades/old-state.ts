import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { TablesWithUnknownFields } from '../../codecs/evolution/unknown-fields.js';
import type { CatchUp } from '../../codecs/schema-history/releases.js';
import type { SchemaRecord } from '../../codecs/schema-history/schema-history.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { MemoirError } from '../../platform/errors.js';
import { PinnedView, type ViewFacade } from '../../engine/views/view.js';
import { FacadeClasses } from '../../txn/facade-classes.js';
import { loadHistory } from '../../snapshots/encoding/log-history.js';
import { logReadOptions, readBatches } from '../../snapshots/encoding/stored-batches.js';
import { LoadedState } from '../../snapshots/snapshot-loader.js';
import type { VerifiedSnapshotFile } from '../../snapshots/verified-snapshot.js';
import { Engine } from '../../engine/tables/engine.js';
import { readState } from '../../snapshots/read-state.js';
import type { RecoveryParts } from '../../snapshots/recovered-state.js';
import type { UpgradeDefinition } from './upgrade.js';
import type { UpgradeSettings } from './upgrades-feature.js';

type Settings = RecoveryParts['settings'] & UpgradeSettings;

/** A view of an old state, for the user as `facade`. */
export interface OldView {
  readonly view: PinnedView;
  readonly facade: ViewFacade;
  readonly engine: Engine;
  /** Set only if the store has missed an earlier release with upgrades, whose results this upgrade must see. */
  readonly earlier?: {
    /** The same state under the present definitions. */
    readonly start: Engine;
    /** The state after the earlier upgrades. Set only when resuming this release's own interrupted upgrades. */
    readonly end: Engine | undefined;
    /** Maps the names in the old definitions to their ids in the schema history. */
    readonly record: SchemaRecord;
  };
}

/** Reads the state that a log had at an offset under the old definitions of an upgrade. @throws `SchemaIncompatible` */
export async function readOldState(
  settings: Settings,
  upgrade: UpgradeDefinition,
  log: ReadableLog,
  { base, isResumed }: { readonly base: number; readonly isResumed: boolean },
): Promise<OldView> {
  const { releaseOrder: order } = settings;
  const old = oldSettings(settings, upgrade);
  const source = upTo(log, base);
  try {
    // Reload the history up to `base`: the first upgrade batch has recorded the missed releases, with their drops.
    if (order !== undefined && isResumed) await loadHistory(old.releases, source);
    const missed = order?.catchUp(old.releases!.found, order.releaseOf(upgrade.name)).missed ?? [];
    const { engine } = await readState({ settings: old, engine: new Engine(old.definitions) }, source);
    const view = viewOf(settings, engine, base, log.lineage);
    if (!missed.some(({ hasUpgrades }) => hasUpgrades)) return view;
    const start = await readPresentTables(settings, source);
    const offset = isResumed ? await offsetBeforeRelease(settings, upgrade, log, base) : undefined;
    const end = offset === undefined ? undefined : await readPresentTables(settings, upTo(log, offset));
    return { ...view, earlier: { start, end, record: old.releases!.of() } };
  } catch (error) {
    throw named(error, upgrade);
  }
}

/** Like `readOldState`, but synchronous, and from a snapshot. */
export function loadOldState(settings: Settings, upgrade: UpgradeDefinition, snapshot: VerifiedSnapshotFile): OldView {
  const old = oldSettings(settings, upgrade);
  const engine = new Engine(old.definitions);
  const options = { current: currentSchema(old), guards: old.rules, stateHash: false };
  try {
    for (const _ of LoadedState.load(snapshot, engine, options));
  } catch (error) {
    throw named(error, upgrade);
  }
  return viewOf(settings, engine, snapshot.offset, snapshot.lineage);
}

/** The settings of a store that has only the old tables. */
function oldSettings(settings: Settings, { name, from, migrate }: UpgradeDefinition): Settings {
  const { releases, releaseOrder: order } = settings;
  const catchUp: CatchUp | undefined = order && ((found) => order.catchUp(found, order.releaseOf(name)));
  return {
    ...settings,
    definitions: from,
    migrate,
    projections: [],
    events: new Map(),
    codecCheck: undefined,
    stateHash: false,
    filterRows: Infinity,
    unknownFields: new TablesWithUnknownFields(),
    releases: releases?.forReader(currentSchema({ definitions: from, migrate }), catchUp),
  };
}

async function readPresentTables(settings: Settings, log: ReadableLog): Promise<Engine> {
  // Fields that only old rows have must not become part of what the store writes.
  const own = { ...settings, unknownFields: settings.unknownFields.copy(), stateHash: false };
  return (await readState({ settings: own, engine: new Engine(settings.definitions) }, log)).engine;
}

/** The offset before the first batch of an upgrade of the same release; undefined if there is none after `base`. */
async function offsetBeforeRelease(settings: Settings, { name }: UpgradeDefinition, log: ReadableLog, base: number) {
  const order = settings.releaseOrder!;
  for await (const { offset, meta } of readBatches(logReadOptions(settings, log, currentSchema(settings)), base + 1))
    if (order.releaseOf(meta['upgrade'] as string) === order.releaseOf(name)) return offset - 1;
  return undefined;
}

/** The log without its entries and snapshots after an offset. */
export function upTo(log: ReadableLog, head: number): ReadableLog {
  const { lineage, floor, shelf } = log;
  return { lineage, floor, head, shelf, read: (from) => log.read(from, head) };
}

export function viewOf({ warn, rules }: Settings, engine: Engine, offset: number, lineage: string): OldView {
  engine.warn = warn;
  const state = { version: engine.version, offset, tables: engine.tables, release: () => {} };
  // An upgrade that a replicated entry runs reads under the rules of that entry.
  const view = Object.assign(new PinnedView(engine, state, lineage), { rulesVersion: rules.version });
  const { View } = new FacadeClasses(new Set(engine.tables.keys()), []);
  return { view, facade: new View(view), engine };
}

/** Says which upgrade has definitions that do not fit the data. */
function named(error: unknown, { name }: UpgradeDefinition): unknown {
  if (!(error instanceof MemoirError) || error.code !== 'SchemaIncompatible') return error;
  const { code, message, reasons = [] } = error;
  return new MemoirError(code, `the upgrade ${name}: ${message}`, { reasons, cause: error });
}
