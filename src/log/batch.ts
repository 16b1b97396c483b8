import type { DomainEvent, Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { Key } from '../codecs/keys/key.js';
import type { KeyOf, RowOf, Tables } from '../codecs/definitions/table-types.js';

/** A row that a batch inserts, updates or deletes, with its values before and after. */
export type Change<S extends Tables> = {
  readonly [N in keyof S & string]:
    | Changed<N, KeyOf<S[N]>, 'insert', undefined, RowOf<S[N]>>
    | Changed<N, KeyOf<S[N]>, 'update', RowOf<S[N]>, RowOf<S[N]>>
    | Changed<N, KeyOf<S[N]>, 'delete', RowOf<S[N]>, undefined>;
}[keyof S & string];

/**
 * A change in a stream or a subscription. If an erasure has made it, it can have `isErased`, and then `before` has only
 * the fields of the primary key. Every {@link Change} is assignable to this type, so use it for the parameter of a
 * function that reads `before`.
 *
 * An erasure's batch gives streams nothing erased but the keys of deleted rows, unless they have
 * `erasures: 'replicate'`. `where` still sees the original rows. `toDebezium` exports the same `before`, or null if you
 * pass `encode`. A stream that reads the batch later or in another process gets it as it is stored: without the
 * deletions, and with the replacements in `before`.
 */
export type StreamChange<S extends Tables> =
  | (Change<S> & { readonly isErased?: undefined })
  | (ErasedChange<S> & { readonly isErased: true });

type ErasedChange<S extends Tables> = {
  readonly [N in keyof S & string]:
    | Changed<N, KeyOf<S[N]>, 'update', Partial<RowOf<S[N]>>, RowOf<S[N]>>
    | Changed<N, KeyOf<S[N]>, 'delete', Partial<RowOf<S[N]>>, undefined>;
}[keyof S & string];

interface Changed<N, K, Kind, Before, After> {
  readonly table: N;
  readonly key: K;
  readonly kind: Kind;
  /** In a stream, an erasure can reduce this row to its key: see {@link StreamChange}. */
  readonly before: Before;
  readonly after: After;
}

/** What a change did to its row. */
export type ChangeKind = 'insert' | 'update' | 'delete';

/**
 * The metadata of a transaction, stored with its batch: who made the change and why. You can add any properties that
 * hold plain data.
 */
export interface Meta {
  /** The user who made the change. `undoStacks` groups batches by this property. */
  readonly actor?: string;
  readonly correlation?: string;
  readonly causation?: string;
  readonly [name: string]: unknown;
}

/** The `meta` of batches whose caller gave none. */
export const NO_META: Meta = Object.freeze({});

/** The immutable result of one transaction, at one offset of the log. */
export interface Batch<S extends Tables, E extends Events = NoEvents> {
  /** Its position in the log: 1, 2, 3 … without gaps. */
  readonly offset: number;
  /** The commit time in milliseconds since 1970; never less than that of the previous batch. */
  readonly at: number;
  /** The id of the transaction, if it has one. Repeating a transaction with the same id returns this batch. */
  readonly id: string | undefined;
  /** True if the store generated the id, because the caller gave none; otherwise absent. */
  readonly hasGeneratedId?: true;
  readonly meta: Meta;
  /** One change per row, in the order of each row's last write. */
  readonly changes: readonly Change<S>[];
  /** The domain events, in the order in which they were emitted. */
  readonly events: readonly DomainEvent<E>[];
  /** The sequences that `nextId` advanced, with their new last values; absent if there are none. */
  readonly sequences?: Readonly<Record<string, number>>;
  /** True if a stream's filter has reduced the batch, so that a replica refuses it; otherwise absent. */
  readonly isFiltered?: true;
  /**
   * Only in the streams of a cluster, for a batch from before an erasure by memoir 0.13 or earlier: the lineage that it
   * had then. Make the ids of messages from it, as `memoir/formats` does, so that they stay the same.
   */
  readonly idLineage?: string;
}

/** A change without the types of its table. */
export interface AnyChange {
  readonly table: string;
  readonly key: unknown;
  readonly kind: ChangeKind;
  readonly before: Readonly<Record<string, unknown>> | undefined;
  readonly after: Readonly<Record<string, unknown>> | undefined;
  /** See `StreamChange`. */
  readonly isErased?: true | undefined;
}

export interface AnyEvent {
  readonly type: string;
  readonly data: Readonly<Record<string, unknown>>;
  readonly stream: string | undefined;
  readonly position: number | undefined;
}

/** A batch without the types of its tables and events. */
export interface AnyBatch extends Omit<Batch<Tables>, 'changes' | 'events'> {
  readonly changes: readonly AnyChange[];
  readonly events: readonly AnyEvent[];
}

/** What is remembered of a transaction whose caller gave an id. */
export interface RememberedId {
  readonly id: string;
  /** The offset and the time of its batch. */
  readonly offset: number;
  readonly at: number;
}

/** Creates a batch, and omits the optional properties that have no value. */
export function createBatch(parts: BatchParts): { -readonly [N in keyof AnyBatch]: AnyBatch[N] } {
  const { offset, at, id, hasGeneratedId, meta, changes, events, sequences } = parts;
  const batch: ReturnType<typeof createBatch> = { offset, at, id, meta, changes, events };
  if (hasGeneratedId === true) batch.hasGeneratedId = true;
  if (sequences !== undefined) batch.sequences = sequences;
  if (parts.isFiltered === true) batch.isFiltered = true;
  return batch;
}

type BatchParts = Omit<AnyBatch, 'hasGeneratedId' | 'sequences'> & {
  readonly hasGeneratedId?: boolean | undefined;
  readonly sequences?: AnyBatch['sequences'] | undefined;
};

/** Converts the key of a change, a single part or a list, to a tuple. */
export function tupleOf(key: unknown): Key {
  return (Array.isArray(key) ? key : [key]) as Key;
}

export function kindOf(before: unknown, after: unknown): ChangeKind {
  return before === undefined ? 'insert' : after === undefined ? 'delete' : 'update';
}
