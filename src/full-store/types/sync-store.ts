import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { IndexesOf, IndexSpec, RowOf, Table, Tables } from '../../codecs/definitions/table-types.js';
import type {
  NewName,
  One,
  WithIndex,
  WithoutIndex,
  WithTable,
} from '../../features/schema-changes/schema-change-types.js';
import type { AddIndexOptions } from '../../features/schema-changes/schema-changes.js';
import type { DurableStore, Store } from './writable-store.js';

/**
 * A store with a durable log whose transactions are synchronous, as `openStore` with `sync: true` returns it: the log
 * has a batch when `transact` or `undo` returns it.
 *
 * They throw what those of a store in memory throw, and `LogRefused` if the batch is certainly not in the log,
 * `OutcomeUnknown` with its `id` if that is unknown: the store is then read-only until it is opened again. `Aborted`
 * means that the log is being replaced by `restore` or `erase`, which have to be awaited first.
 */
export interface SyncStore<S extends Tables, E extends Events = NoEvents>
  extends Store<S, E>, Pick<DurableStore<S, E>, 'saveSnapshot' | 'consumers' | 'removeConsumer'>, AsyncDisposable {
  /** As on every store. With `from: 'log'`, it also searches batches that only the log outside the process has. */
  readonly firstWhere: DurableStore<S, E>['firstWhere'];
  /** As on every store. */
  readonly addIndex: SchemaMethods<S, E>['addIndex'] & Store<S, E>['addIndex'];
  /** As on every store. */
  readonly dropIndex: SchemaMethods<S, E>['dropIndex'] & Store<S, E>['dropIndex'];
  /** As on every store. */
  readonly addTable: SchemaMethods<S, E>['addTable'] & Store<S, E>['addTable'];
  /** Ends streams, live queries and `waitFor`, and unlocks the log. The log has every batch before. */
  // oxlint-disable-next-line typescript/no-misused-promises -- nothing is lost if the caller does not wait
  close(): Promise<void>;
}

/**
 * The methods that return this store with another type. The compiler cannot tell that they fit those of `Store`, so
 * `SyncStore` has the signatures of both: these are the first.
 */
interface SchemaMethods<S extends Tables, E extends Events> {
  addIndex<N extends keyof S & string, I extends string, const D extends IndexSpec<RowOf<S[N]>>>(
    table: N & One<N>,
    name: I & NewName<I, keyof IndexesOf<S[N]> | 'primaryKey'>,
    definition: D,
    options?: AddIndexOptions,
  ): Promise<SyncStore<WithIndex<S, N, I, D>, E>>;
  dropIndex<N extends keyof S & string, I extends keyof IndexesOf<S[N]> & string>(
    table: N & One<N>,
    name: I & One<I>,
  ): SyncStore<WithoutIndex<S, N, I>, E>;
  addTable<N extends string, T extends Table>(
    name: N & NewName<N, keyof S>,
    definition: T,
  ): SyncStore<WithTable<S, N, T>, E>;
}
