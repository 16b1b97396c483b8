// A `migrate` step converts only the rows that are stored in an older version. An update or a snapshot stores the
// step's result, which a later edit of the step cannot reach. So if the text of a deployed step has changed, the log is
// replayed with the edited step, and its results are compared with those that were stored.

import { currentSchema, type CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { loadBatch } from '../../engine/tables/apply-batch.js';
import { Engine } from '../../engine/tables/engine.js';
import { entriesFrom } from '../../snapshots/encoding/entries-from.js';
import { entryDecoder } from '../../snapshots/encoding/stored-batches.js';
import { forEachInSlices } from '../../corrections/erasure/storage/history.js';
import { loadNewestSnapshot } from '../../snapshots/newest-snapshot.js';
import { STRICT_STEPS } from '../state-machines/purity-watch.js';
import { upTo } from '../../releases/data-upgrades/old-state.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { schemaInNotes } from '../../log/format/schema-notes.js';
import { snapshotSchema } from '../../log/format/stored-schemas.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { FullSettings } from '../full-settings.js';
import { UncorrectedRows } from './uncorrected-rows.js';

/** The number of the first edited step, by the name of its table. */
type EditedSteps = ReadonlyMap<string, number>;

/** Reads no batch or snapshot unless the text of a step has changed. @throws (rejects) `SchemaIncompatible` */
export async function checkEditedSteps(settings: FullSettings, log: ReadableLog): Promise<void> {
  const { own, found } = settings.releases ?? {};
  if (own?.writer?.steps === undefined || log.head === 0) return;
  // On a node or a standby, another release may have written since the history was loaded.
  const newest = await log.newestSchema?.();
  const deployed = newest === undefined ? found?.newest : schemaInNotes(newest.notes);
  if (deployed === undefined || equalPlain(deployed.writer?.steps, own.writer.steps)) return;
  const edited = editedSteps(SchemaMapping.of(deployed, currentSchema(settings)), own);
  if (edited.size === 0) return;
  const uncorrected = await replay(settings, log, edited).catch((error: unknown) => {
    // Nothing can be compared if an old row cannot be converted, or if a step has another result in each run.
    if (!(error instanceof MemoirError) || !['SchemaIncompatible', 'ImpureFold'].includes(error.code)) throw error;
  });
  uncorrected?.refuse();
}

function editedSteps(mapping: SchemaMapping, own: StoreSchema): EditedSteps {
  const edited = new Map<string, number>();
  for (const { kind, root, digests } of mapping.written.writer?.steps ?? []) {
    const now = kind === 'tables' ? mapping.tableOf(root) : undefined;
    if (now === undefined || now.isDerived === true) continue;
    const steps = own.writer?.steps?.find((one) => one.kind === kind && one.root === now.name);
    const index = steps?.digests.findIndex((digest, i) => i < digests.length && digest !== digests[i]) ?? -1;
    if (index >= 0) edited.set(now.name, index + 2);
  }
  return edited;
}

async function replay(settings: FullSettings, log: ReadableLog, edited: EditedSteps): Promise<UncorrectedRows> {
  const tables = [...edited.keys()];
  const definitions = new Map(tables.map((name) => [name, { ...settings.definitions.get(name)!, indexes: [] }]));
  const current = currentSchema({
    ...settings,
    loadedTables: new Set(tables),
    stepWatch: STRICT_STEPS,
    // Values that only old rows have must not change what the store writes or refuses.
    unknownFields: settings.unknownFields.copy(),
    codecCheck: undefined,
  });
  const { codec, rules } = settings;
  // Recovery has reported the damaged snapshots that matter.
  const options = { codec, rules, scheduler: platform, current, stateHash: false, onError() {} };
  const loadSnapshot = (head: number) =>
    loadNewestSnapshot({ ...options, durableLog: upTo(log, head) }, () => new Engine(definitions));
  const start = await startOf(log, current, edited);
  const first = await loadSnapshot(start);
  const [newest = 0] = await log.shelf.list();
  const last = newest > start ? await loadSnapshot(log.head) : undefined;
  const engine = first?.engine ?? new Engine(definitions);
  const uncorrected = new UncorrectedRows(engine);
  const decode = entryDecoder(options);
  await forEachInSlices(entriesFrom(log, (first?.head ?? 0) + 1), (entry) => {
    const batch = decode(entry, { tables, events: [] });
    uncorrected.compareBatch(batch);
    loadBatch(engine, batch);
    return entry.offset === last?.head ? forEachInSlices(uncorrected.compareSnapshot(last.engine)) : undefined;
  });
  return uncorrected;
}

/** The offset of the newest state from before all edited steps, or else of the oldest state that the log has. */
async function startOf({ shelf, floor, head }: ReadableLog, current: CurrentSchema, edited: EditedSteps) {
  let oldest = head;
  let snapshot = await snapshotSchema({ shelf, head });
  while (snapshot !== undefined && snapshot.offset >= floor - 1) {
    const mapping = SchemaMapping.of(snapshot.schema, current);
    const hasResults = snapshot.schema.tables.some(
      ({ name, version }) => version >= (edited.get(mapping.tableOf(name)?.name ?? '') ?? Infinity),
    );
    if (!hasResults) return snapshot.offset;
    oldest = snapshot.offset;
    snapshot = await snapshotSchema({ shelf, head: oldest - 1 });
  }
  return floor === 1 ? 0 : oldest;
}
