import type { DomainEvent, Events } from '../../../codecs/definitions/event-types.js';
import type { Derived, Table, Tables } from '../../../codecs/definitions/table-types.js';
import type { Change, Meta } from '../../../log/batch.js';
import type { Readers, Writers } from '../../../projections/views/view-types.js';

/** The tables of a projection, which are read-only in a store. */
export type DerivedTables<O extends Tables> = { readonly [N in keyof O]: O[N] & Derived };

/** The batch whose changes and events are folded. */
export interface FoldedBatch {
  readonly offset: number;
  /** When the batch was committed, in milliseconds since 1970. */
  readonly at: number;
  readonly id: string | undefined;
  readonly meta: Meta;
}

/** Deterministic replacements for the clock and for `Math.random`: a fold must return the same whenever it runs. */
export interface FoldTools {
  /** When the batch was committed, in milliseconds since 1970. */
  readonly at: number;
  /** Returns a random number in [0, 1), seeded by the batch and the projection. */
  random(): number;
}

/** The first argument of a fold: reads its sources, and writes the tables of the projection. */
export type Fold<O extends Tables, S extends Tables> = Writers<O> & Readers<S> & FoldTools;

/** The folds of a projection: of changes by source table, and of events by type. */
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

/** The folds of a projection with a single value. */
export type ValueFolds<V, S extends Tables, E extends Events> = {
  /** Called for each changed row of a source table. */
  readonly changes?: { readonly [N in keyof S & string]?: ValueFold<V, Change<Pick<S, N>>, S> };
} & { readonly [N in keyof E & string]?: ValueFold<V, DomainEvent<Pick<E, N>>, S> };

export interface ProjectionSources<S extends Tables, E extends Events> {
  /** Unique in the store. */
  readonly name: string;
  /** Increase it when the folds change, so that results of the old folds are not reused; 1 by default. */
  readonly version?: number;
  /** The tables to read and follow, by their names in the store. They may belong to other projections. */
  readonly sources?: S;
  /** The domain events to follow, as in the `events` of the store. */
  readonly events?: E;
  /**
   * How the projection is built if the store already has data. `'log'`, the default, folds every batch from the first.
   * `'rows'` folds each row of its sources as if it had just been inserted. This is faster and needs no old batches,
   * but is correct only if there are no folds of events, and the result depends only on the current rows.
   */
  readonly from?: 'log' | 'rows';
  /**
   * The indexes that the folds read, by table. They cannot be dropped, and the projection is rebuilt if their
   * definition changes. By default, those whose names are written in the folds themselves.
   */
  readonly indexes?: Readonly<Record<string, readonly string[]>>;
}

export interface TableProjection<O extends Tables, S extends Tables, E extends Events> extends ProjectionSources<S, E> {
  /** The tables that the projection writes, by their names in the store. */
  readonly tables: O;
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
