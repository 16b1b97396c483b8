import type { AnyChange, AnyEvent } from '../log/batch.js';
import type { MemoirError } from '../platform/errors.js';
import type { Read } from '../engine/views/read-set.js';
import type { RowHooks } from './writes/write-context.js';

/** Writes further rows. Returns the given changes, followed by its own. */
type DeriveHook<Tx> = (tx: Tx, changes: readonly AnyChange[]) => readonly AnyChange[];

/**
 * The extension points of a transaction, in the order in which it reaches them. They can be set whenever no transaction
 * runs. An empty point is undefined, so that it costs one comparison. The hooks of a list run in the order in which
 * they were added: that is the order of changes and sequences in a batch, which is stored and hashed.
 *
 * @typeParam Tx the running transaction
 */
export class TransactionHooks<Tx> {
  /** May commit other transactions first. Returns the time of this one, if it has read the clock. Not in a dry run. */
  beforeTransaction: ((body: unknown, hasExpectations: boolean) => number | undefined) | undefined;
  /** Checks a further kind of `expect`. Returns false if the object is not of that kind. */
  checkExpectation: ((expected: object) => boolean) | undefined;
  /** Throws if what the query of an `expect` read has changed after an offset, in a way that no batch shows. */
  checkReads: ((reads: readonly Read[], since: number) => void) | undefined;
  /** May write rows before the body does: see `OpenTransaction.housekeeping`. */
  beforeBody: ((tx: Tx, body: unknown) => void) | undefined;
  rows: RowHooks | undefined;
  /** Throws if a table that the transaction cannot write is not up to date. Called before its first read. */
  checkTable: ((tx: Tx, table: string) => void) | undefined;
  /** Called whenever a body takes such a table from its `tx`, also that of `transactAsync`. */
  onDerivedTable: ((table: string, writes: BodyWrites) => void) | undefined;
  /** Called when a transaction first needs its events. */
  openEvents: ((tx: Tx) => BatchEvents) | undefined;
  /** Checks the net changes of the body. */
  checkChanges: ((tx: Tx, changes: readonly AnyChange[]) => MemoirError | undefined) | undefined;
  /** Updates the tables that are computed from changes and events. */
  derive: DeriveHook<Tx> | undefined;
  /** Copy events to tables. Nothing is derived from these. */
  storeEvents: readonly DeriveHook<Tx>[] | undefined;
  /** Add reserved sequences to the batch. Not in a dry run. */
  stamp: readonly ((tx: Tx) => void)[] | undefined;
  /** Checks the state with all writes of the transaction. */
  checkState: (() => MemoirError | undefined) | undefined;
  /** Throws if a transaction with the option `at` must not be committed. */
  checkDated: ((tx: Tx) => void) | undefined;

  /** Adds a hook to the end of a list. */
  add<P extends 'storeEvents' | 'stamp'>(point: P, hook: NonNullable<TransactionHooks<Tx>[P]>[number]): void {
    this[point] = [...(this[point] ?? []), hook] as this[P];
  }
}

/** What the body of a transaction has written so far. */
export interface BodyWrites {
  readonly events: readonly AnyEvent[] | undefined;
  hasWritten(table: string): boolean;
}

/** What a transaction has collected for the field `events` of its batch. */
export interface BatchEvents {
  readonly list: readonly AnyEvent[];
  /** False if the transaction needs a batch even without changes. */
  readonly isEmpty: boolean;
}
