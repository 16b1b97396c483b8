import { copyPlain, RECORDING, type Batch, type Meta, type Tables } from '../core/facade.js';
import type { EntryInfo } from '../commands/command-types.js';
import { NODE_USER, PLAIN_ID_PREFIX } from '../commands/own-calls.js';
import type { PlainCall } from '../commands/run-once.js';
import { internalsOf, smallerRecording, STORED_LAST_BATCH, type Store, type StoredRecording } from '../store/facade.js';

export interface BatchOptions {
  readonly id: string;
  readonly meta: Meta;
  readonly evenEmpty: true;
}

/** The options of the transaction that makes an entry's batch. */
export function optionsOf(index: number, meta: Meta, record?: StoredRecording): BatchOptions {
  return { id: idOf(index), meta: withRecord(meta, record), evenEmpty: true };
}

/** Like `store.lastBatch()`, but without copying the batch's changes. */
export function lastBatchOf(store: Store<Tables>): Batch<Tables> | undefined {
  return internalsOf(store)[STORED_LAST_BATCH]!() as Batch<Tables> | undefined;
}

/** Sorts the keys as decoding does, so that `meta` is the same on a node that has loaded it from bytes. */
export function sortedMeta(meta: Meta): Meta {
  return Object.fromEntries(Object.entries(meta).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The id of an entry's batch. */
export function idOf(index: number): string {
  return String(index);
}

/** Stands for the call of an entry that has none. The time keeps its id unique in a cluster that reuses indexes. */
export function plainCallOf({ index, at }: EntryInfo, givesUser: boolean): PlainCall {
  return { user: { ...NODE_USER }, id: givesUser ? `${PLAIN_ID_PREFIX}${at}:${index}` : idOf(index), isPlain: true };
}

/** Adds a record to `meta`, and shrinks it until `meta` is valid: there, the input is nested two levels deeper. */
function withRecord(meta: Meta, record: StoredRecording | undefined): Meta {
  if (record === undefined) return meta;
  try {
    return copyPlain({ ...meta, [RECORDING]: record }, 'MetaInvalid') as Meta;
  } catch {
    return withRecord(meta, smallerRecording(record));
  }
}
