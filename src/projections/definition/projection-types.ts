import type { DomainEvent, Events } from '../../codecs/definitions/event-types.js';
import type { Derived, Table, Tables } from '../../codecs/definitions/table-types.js';
import type { Readers, Writers } from '../../engine/views/view-types.js';
import type { Change, Meta } from '../../log/batch.js';

/** The tables `O` marked as belonging to a projection, which makes them read-only in transactions. */
export type DerivedTables<O extends Tables> = { readonly [N in keyof O]: O[N] & Derived };

/** The third argument of a fold: the batch that contains the change or event. */
export interface FoldedBatch {
  readonly offset: number;
  /** When the batch was committed, in milliseconds since 1970. */
  readonly at: number;
  readonly id: string | undefined;
  readonly meta: Meta;
}

/** The time and the random numbers of a fold, which are the same on every run. */
export interface FoldTools {
  /** When the batch was committed, in milliseconds since 1970. */
  readonly at: number;
  /** Returns a random number in [0, 1), seeded by the batch and the projection. */
  random(): number;
}

/** The `tx` argument of a fold: it can read the source tables, and read and write the projection's own tables. */
export type Fold<O extends Tables, S extends Tables> = Writers<O> & Readers<S> & FoldTools;

/**
 * The `on` option of `projection`. A fold is a function that updates the projection's tables for one event or one
 * changed row. Folds of events are keyed by event type, and folds of rows by source table, under `changes`.
 *
 * Folds run after the transaction's function: first for each changed row, then for each event. In a fold, compare lists
 * and Dates by value, not with `!==`, because a rebuild reads them from the log as different objects.
 */
export type Folds<O extends Tables, S extends Tables, E extends Events> = {
  /** Called for each changed row of a source table. */
  readonly changes?: {
    readonly [N in keyof S & string]?: (tx: Fold<O, S>, change: Change<Pick<S, N>>, batch: FoldedBatch) => void;
  };
} & {
  readonly [N in keyof E & string]?: (tx: Fold<O, S>, event: DomainEvent<Pick<E, N>>, batch: FoldedBatch) => void;
};

/** Returns the next value. */
type ValueFold<V, I, S extends Tables> = (value: V, input: I, batch: FoldedBatch, tx: Readers<S> & FoldTools) => V;

/**
 * The `on` option of `valueProjection`: reducers that take the current value and an event or a changed row, and return
 * the next value. They are keyed by event type or, under `changes`, by source table.
 */
export type ValueFolds<V, S extends Tables, E extends Events> = {
  /** Called for each changed row of a source table. */
  readonly changes?: { readonly [N in keyof S & string]?: ValueFold<V, Change<Pick<S, N>>, S> };
} & { readonly [N in keyof E & string]?: ValueFold<V, DomainEvent<Pick<E, N>>, S> };

/** An option that all kinds of projection have. */
export interface KeepRowsOption {
  /**
   * Set it if a change of the folds is meant only for new batches. The rows are then kept through a rebuild of a source
   * and a change of the input, and no other store or past state recomputes them. An erasure must name them in
   * `eraseIn` or `keep`. Neither an opening store, the plan nor `check()` compares them with a new fold, so a
   * start takes no time for them, however long the log is.
   * They are still rebuilt for a new `version` or option, and after a release without the projection has written.
   * Default: false.
   */
  readonly keepRows?: boolean;
}

/** The options that `projection` and `valueProjection` share. */
export interface ProjectionSources<S extends Tables, E extends Events> extends KeepRowsOption {
  /** The name of the projection, which must be unique in the store. */
  readonly name: string;
  /**
   * A new number rebuilds the projection without a comparison. A store that opens finds changed folds without it, so
   * you need it only where memoir cannot compare: with `keepRows`, `createFsm`, a `migrate` step for the projection's
   * table, or a change that only deleted batches would show. Default: 1.
   *
   * After a rollback, the previous release rebuilds its own version of the projection. It cannot do so if the newer
   * release has folded events of a type that the previous release lacks. It then continues the stored rows if they have
   * its `version`, and otherwise reads of the projection throw `ProjectionStale`. `memoir plan` with the previous
   * release says which case applies.
   *
   * A projection is also rebuilt without a new `version` if its sources get a new `migrate` step or default, or if it
   * comes from `memoir/folds` and its options change.
   */
  readonly version?: number;
  /**
   * The tables that the folds read or receive changes of, by their names in the store. They may belong to other
   * projections.
   *
   * A transaction that reads the projection sees the result of its own events so far. But memoir folds the changes of
   * sources only at the end of each transaction, so a read after such a change throws; see `readStale`. A transaction
   * that has read its own events in the projection fails if it then changes a source.
   *
   * In a change, a value that is equal in `before` and `after` is the same object in both, at any depth.
   */
  readonly sources?: S;
  /** The event types that the folds handle, defined as in the store's `events`. */
  readonly events?: E;
  /**
   * How the projection is built if the store already has data. `'log'`, the default, folds every batch from the first.
   * `'rows'` folds each row of its sources as if it had just been inserted. This is faster and needs no old batches,
   * but is correct only if there are no folds of events, and the result depends only on the current rows.
   *
   * `'retained'` is like `'log'` as long as the log has its first batch. After that, a build takes the projection's
   * rows from the oldest snapshot, or no rows if the snapshot has none that fit, and folds the later batches. The
   * result is then not what the whole log would give. With `'log'`, a store that needs such a build refuses to open.
   *
   * A reader of a rebuilt projection that cannot be rebuilt itself folds the changed rows instead, and warns with
   * `ReaderNotRebuilt`. If its rows are wrong then, they are repaired if possible.
   *
   * After a rollback, or if the table loses a field, the batch of a rebuild also lists the unchanged rows. If only
   * those exceed the log's limit, the writer warns with `RebuildTooLarge`, and saves a snapshot instead.
   */
  readonly from?: 'log' | 'retained' | 'rows';
  /**
   * The names of the indexes that the folds read, by table. These indexes cannot be dropped, and the projection is
   * rebuilt if their definitions change. Default: the indexes whose names appear in the source code of the folds.
   */
  readonly indexes?: Readonly<Record<string, readonly string[]>>;
}

/** Options of `projection`. */
export interface TableProjection<O extends Tables, S extends Tables, E extends Events> extends ProjectionSources<S, E> {
  /** The tables that the projection writes, by their names in the store. */
  readonly tables: O;
  /**
   * The functions that update `tables` for each event and each changed source row; see {@link Folds}.
   *
   * If a projection's code is not deterministic, a rebuild gives different rows. So the clock stands at `tx.at` while
   * a fold runs, and `Math.random` is seeded by the batch. Timers, `fetch` and the global `crypto` throw `ImpureFold`.
   * You get no error if the code depends on the machine's time zone or locale.
   */
  readonly on: NoInfer<Folds<O, S, E>>;
}

/** The definition of a projection, returned by `projection` and `valueProjection`. */
export interface Projection<O extends Tables = Tables, S extends Tables = Tables> {
  readonly name: string;
  readonly version: number;
  readonly tables: O;
  /** The tables that the projection reads and follows. */
  readonly sources: S;
}

/** The row that contains the value of a `valueProjection`. */
export interface ValueRow<V> {
  readonly id: string;
  readonly value: V;
}

/** The table of a `valueProjection`, which has one row. */
export type ValueTable<V> = Table<ValueRow<V>, string, Readonly<Record<never, never>>>;

/** The definition of a projection with a single value. */
export interface ValueProjection<N extends string, V, S extends Tables = Tables> extends Projection<
  { readonly [_ in N]: ValueTable<V> & Derived },
  S
> {
  /** Returns the value in a view, a transaction or a live query. */
  read(db: { readonly [_ in N]: { get(key: string): ValueRow<V> | undefined } }): V;
}

type Intersection<U> = (U extends unknown ? (one: U) => void : never) extends (all: infer I) => void ? I : never;

/** The tables that projections add to a store; `unknown` if their names are not known statically. */
export type TablesOf<P extends readonly Projection[]> = string extends keyof P[number]['tables']
  ? unknown
  : Intersection<P[number]['tables']>;
