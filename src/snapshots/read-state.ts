import type { Releases } from '../codecs/schema-history/releases.js';
import { findDuplicate, stopTrackingDuplicates } from '../engine/tables/duplicates-after-load.js';
import type { Engine } from '../engine/tables/engine.js';
import type { ReadableLog } from '../log/byte-log.js';
import { show } from '../platform/errors.js';
import { errorWithHint } from '../platform/hints.js';
import { nullHint } from '../txn/writes/write-row.js';
import { entriesFrom } from './encoding/entries-from.js';
import type { MetadataStart } from './encoding/stored-metadata.js';
import { RecoveredState, type RecoveryParts } from './recovered-state.js';
import type { LoadedState } from './snapshot-loader.js';

export interface ReplacementState extends Pick<LoadedState, 'engine'>, MetadataStart {
  readonly at: number;
  /** The state's schema history, if that is replaced, too. */
  readonly releases?: Releases | undefined;
}

/** Loads the newest snapshot and the batches after it into a new engine. */
export async function readState(parts: RecoveryParts, log: ReadableLog): Promise<ReplacementState> {
  return replacementOf(await recoverHead(parts, log));
}

/** Recovers the state at the head of a log, without any history. */
export function recoverHead(parts: RecoveryParts, log: ReadableLog): Promise<RecoveredState> {
  return RecoveredState.load(parts, log, async (state) => {
    await state.loadSnapshot();
    const entries = entriesFrom(log, state.head + 1);
    await state.skipTo(log.head, entries);
    await endReading(entries);
    return state;
  });
}

/** Lets a reader that has returned its last entry finish: it closes its file, and may still report a failure. */
export async function endReading(entries: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of entries);
}

/** The content of a recovered state, for a store to take over. @throws `UniqueViolation` */
export function replacementOf({ engine, head, at, metadata }: RecoveredState): ReplacementState {
  checkUniqueKeys(engine);
  return { engine, head, at, rows: metadata.rowsHash(), ...metadata.capture() };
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
