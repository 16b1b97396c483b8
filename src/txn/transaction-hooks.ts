import type { Read } from '../engine/views/read-set.js';
import type { UntypedTableReader } from '../engine/views/table-reader.js';
import type { AnyChange, AnyEvent } from '../log/batch.js';
import { assert } from '../platform/assert.js';
import type { MemoirError } from '../platform/errors.js';
import type { RowHooks } from './writes/write-context.js';

/** Writes further rows. Returns the given changes, followed by its own. */
type DeriveHook<Tx> = (tx: Tx, changes: readonly AnyChange[]) => readonly AnyChange[];

/** True if the `expect` of a transaction may depend on one of these tables. */
type Expects = (tables: ReadonlySet<string>) => boolean;

/** The extension points that have a list of hooks. Every other point has a single hook. */
type ListPoint = 'storeEvents' | 'stamp';
type SinglePoint = Exclude<keyof TransactionHooks<never>, ListPoint | 'set' | 'add'>;

/**
 * The extension points of a transaction, in the order in which it reaches them. They can be set whenever no transaction
 * runs. An empty point is undefined, so that it costs one comparison. The hooks of a list run in the order in which
 * they were added: that is the order of changes and sequences in a batch, which is stored and hashed.
 *
 * @typeParam Tx the running transaction
 */
export class TransactionHooks<Tx> {
  /** Runs first, except in a dry run, and may commit other transactions. Returns the time if it has read the clock. */
  readonly beforeTransaction: ((body: unknown, expects: Expects | undefined) => number | undefined) | undefined;
  /** Checks a further kind of `expect`. Returns false if the object is not of that kind. */
  readonly checkExpectation: ((expected: object) => boolean) | undefined;
  /**
   * Throws if data read by an `expect` query has changed after `since` without appearing in any batch's changes. It
   * checks only the batches that follow `after`.
   */
  readonly checkReads: ((reads: readonly Read[], since: number, after: number) => void) | undefined;
  /** May write rows before the body does: see `OpenTransaction.housekeeping`. */
  readonly beforeBody: ((tx: Tx, body: unknown) => void) | undefined;
  readonly rows: RowHooks | undefined;
  /** Throws if a table that the transaction cannot write is not up to date. Called before its first read. */
  readonly checkTable: ((tx: Tx, table: string) => void) | undefined;
  /** Throws if a body must not read a derived table at all. Called before its first read. */
  readonly checkBodyRead: ((table: string) => void) | undefined;
  /** Throws if such a body must not read a derived table after these writes. Called before each read. */
  readonly checkDerivedRead: ((table: string, writes: BodyWrites) => void) | undefined;
  /** Called when a body that has emitted events first reads a derived table. */
  readonly openEarlyFolds: ((body: FoldingBody<Tx>) => EarlyFolds) | undefined;

  /** Called when a transaction first needs its events. */
  readonly openEvents: ((tx: Tx) => BatchEvents) | undefined;
  /** Checks the net changes of the body. */
  readonly checkChanges: ((tx: Tx, changes: readonly AnyChange[]) => MemoirError | undefined) | undefined;
  /** Updates the tables that are computed from changes and events. */
  readonly derive: DeriveHook<Tx> | undefined;
  /** Hooks that copy events to tables, or delete expired rows. No projection folds these changes. */
  readonly storeEvents: readonly DeriveHook<Tx>[] | undefined;
  /** Hooks that add reserved sequences to the batch. A dry run skips them. */
  readonly stamp: readonly ((tx: Tx) => void)[] | undefined;
  /** Checks the state with all writes of the transaction. */
  readonly checkState: ((isDryRun: boolean) => MemoirError | undefined) | undefined;
  /** Throws if a transaction with the option `at` must not be committed. */
  readonly checkDated: ((tx: Tx) => void) | undefined;
  /** Runs last, also after an error, except in a dry run. May commit other transactions. */
  readonly afterTransaction: (() => void) | undefined;
  readonly #owners = new Map<SinglePoint, string>();
  readonly #places: { readonly point: ListPoint; hook?: unknown }[] = [];

  /** Sets, replaces or clears a single hook. @throws `Defect` if another feature has ever set this point */
  set<P extends SinglePoint>(point: P, feature: string, hook: this[P]): void {
    const owner = this.#owners.get(point) ?? feature;
    assert(owner === feature, `${feature} cannot set the hook ${point}, which belongs to ${owner}`);
    this.#owners.set(point, feature);
    this[point] = hook;
  }

  /** Adds a hook to the end of a list. */
  add<P extends ListPoint>(point: P, hook: NonNullable<TransactionHooks<Tx>[P]>[number]): void {
    this.reserve(point, hook)();
  }

  /** Reserves the end of a list for a hook. Returns a function that adds it there, ahead of those added meanwhile. */
  reserve<P extends ListPoint>(point: P, hook: NonNullable<TransactionHooks<Tx>[P]>[number]): () => void {
    const index = this.#places.push({ point }) - 1;
    return () => {
      this.#places[index] = { point, hook };
      this[point] = this.#places.flatMap((place) => (place.point === point ? (place.hook ?? []) : [])) as never;
    };
  }
}

/** What the body of a transaction has written so far. */
export interface BodyWrites {
  hasEmitted(type: string): boolean;
  hasWritten(table: string): boolean;
}

/** What folds need of a body that reads the projections of its own events. */
export interface FoldingBody<Tx> extends BodyWrites {
  readonly events: readonly AnyEvent[] | undefined;
  /** True if the batch gets its offset, time and id only when it commits. */
  readonly isProvisional?: boolean;
  /** Runs folds whose writes the body can read, but that do not become part of its batch. */
  foldEarly(fold: (tx: Tx) => void): void;
  /** A table for those folds to write. */
  foldedTable(name: string): UntypedTableReader;
  /** A table for those folds to read. */
  sourceTable(name: string): UntypedTableReader;
  /** Includes the changes that the batch had before the body, such as the deletions of expired rows. */
  earlierChanges(): readonly AnyChange[];
}

/** Folds the events of one body while it runs. */
export interface EarlyFolds {
  /** Folds the new events into a table. Returns false if that table can only be computed after the body. */
  catchUp(table: string): boolean;
  /** True if `catchUp` may have changed a table. */
  hasFolded(table: string): boolean;
  /** Call when the body has returned. Throws if it has changed a source of the folds whose result it has read. */
  checkSources(): void;
  end(): void;
}

/** What a transaction has collected for the field `events` of its batch. */
export interface BatchEvents {
  readonly list: readonly AnyEvent[];
  /** False if the transaction needs a batch even without changes. */
  readonly isEmpty: boolean;
}
