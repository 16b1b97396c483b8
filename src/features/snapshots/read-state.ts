import { StateHash, tableLabel } from '../../codecs/values/state-hash.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { show } from '../../platform/errors.js';
import { errorWithHint } from '../../platform/hints.js';
import { nullHint } from '../../txn/writes/write-row.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';
import { StoredMetadata, type MetadataStart } from '../encoding/stored-metadata.js';
import type { AnyBatch } from '../../log/batch.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { loadBatch, withReplacedRows } from '../../engine/tables/apply-batch.js';
import { findDuplicate, stopTrackingDuplicates, trackDuplicates } from '../../engine/tables/duplicates-after-load.js';
import { Engine } from '../../engine/tables/engine.js';
import { withLeftOverRows } from '../../projections/building/whole-rebuild.js';
import { logReadOptions, readBatches, type LogReadOptions } from '../encoding/stored-batches.js';
import { loadNewestSnapshot } from './newest-snapshot.js';
import type { LoadedState } from './snapshot-loader.js';
import type { Releases } from '../../codecs/schema-history/releases.js';

export interface ReplacementState extends Pick<LoadedState, 'engine' | 'at'>, MetadataStart {
  /** The state's schema history, if that is replaced, too. */
  readonly releases?: Releases | undefined;
}

/** Receives the snapshot, the schemas and the batches that `readState` reads. */
export interface StateObserver extends Required<Pick<LogReadOptions, 'onSchema'>> {
  /** Called before the first batch is read. It may correct the snapshot's sequences. */
  readonly onStart: (snapshot: LoadedState | undefined) => Promise<void>;
  /** Called after a batch is applied to the engine. */
  readonly onBatch: (batch: AnyBatch, engine: Engine) => void;
}

/** Loads the newest snapshot and the batches after it into a new engine. */
export async function readState(
  { settings, engine: present }: Pick<EncodingParts, 'settings' | 'engine'>,
  source: ReadableLog,
  observer?: StateObserver,
): Promise<ReplacementState> {
  const { version } = present;
  const definitions = definitionsOf(present);
  const { filterRows, idWindow, stateHash } = settings;
  const metadata = new StoredMetadata(idWindow);
  const options = logReadOptions(settings, source, currentSchema({ ...settings, definitions }), metadata);
  const recovery = observer === undefined ? options : { ...options, onSchema: observer.onSchema };
  const empty = (): Engine => new Engine(definitions, filterRows, version);
  const loaded = await loadNewestSnapshot(recovery, empty);
  const { engine, head: start } = loaded ?? { engine: empty(), head: 0 };
  await observer?.onStart(loaded);
  trackDuplicates(engine);
  if (loaded !== undefined) metadata.reset(loaded);
  const rows = stateHash ? (loaded?.rows ?? new StateHash()) : undefined;
  let head = start;
  let at = loaded?.at ?? -Infinity;
  for await (const stored of readBatches(recovery, head + 1)) {
    const batch = withLeftOverRows(engine, stored);
    if (rows !== undefined) hashChanges(rows, withReplacedRows(engine, batch));
    loadBatch(engine, batch);
    metadata.apply(batch);
    observer?.onBatch(batch, engine);
    head = batch.offset;
    at = batch.at;
  }
  engine.endTransaction();
  checkUniqueKeys(engine);
  return { engine, head, at, rows, ...metadata.capture() };
}

/**
 * Reads the state of a store, and the batches that it has, again from a log: values were erased there.
 *
 * @returns undefined if the log no longer has them, so that only a newer state can be read
 */
export async function readHistory(
  parts: EncodingParts,
  source: ReadableLog,
): Promise<{ readonly state: ReplacementState; readonly history: readonly AnyBatch[] } | undefined> {
  const { head, floor } = parts.log;
  if (source.head < head || source.floor > head + 1) return undefined;
  const { lineage, shelf } = source;
  const upToHead: ReadableLog = {
    lineage,
    shelf,
    head,
    floor: source.floor,
    read: (from, to = head) => source.read(from, Math.min(to, head)),
  };
  const offsets = await shelf.list();
  if (source.floor > 1 && !offsets.some((offset) => offset <= head && offset >= source.floor - 1)) return undefined;
  const state = await readState(parts, upToHead);
  const { settings, engine } = parts;
  const current = currentSchema({ ...settings, definitions: definitionsOf(engine) });
  const history: AnyBatch[] = [];
  const options = logReadOptions(settings, upToHead, current);
  for await (const batch of readBatches(options, Math.max(floor, source.floor))) history.push(batch);
  return { state, history };
}

/** Updates the hash of all rows by the changes of a batch. */
function hashChanges(rows: StateHash, { changes }: AnyBatch): void {
  for (const { table, before, after } of changes) {
    if (before !== undefined) rows.remove(tableLabel(table), before);
    if (after !== undefined) rows.add(tableLabel(table), after);
  }
}

/** Checks unique indexes: one may have been made unique after the batches were written. @throws `UniqueViolation` */
export function checkUniqueKeys(engine: Engine): void {
  const duplicate = findDuplicate(engine);
  if (duplicate === undefined) return stopTrackingDuplicates(engine);
  const { table, index, key, slot } = duplicate;
  const { name } = index.plan;
  throw errorWithHint(
    'UniqueViolation',
    `table ${table.name} has two rows with the key ${key.map(show).join(', ')} in the unique index ${name}: ` +
      'open the log without `unique`, and correct the rows',
    { table: table.name, index: name, key, row: table.rows.at(slot) },
    nullHint(name, key),
  );
}
