import type { Listener } from '../../../log/memory/feed.js';
import type { SafeSink } from '../../../log/streams/safe-sink.js';
import type { TransactionPin } from '../../history/retention.js';
import type { ViewFacade } from '../view.js';

/** A query that has a `MaintainerClass` under this key is not run again: that class keeps its result up to date. */
export const MAINTAINER = Symbol.for('memoir.maintainer');

/** The result of a live query, and the offset at which it was computed. */
export interface Stamped<A> {
  readonly offset: number;
  readonly value: A;
}

/**
 * The `equal` option of a live query: returns true if a new result equals the previous one, and is therefore not
 * emitted. Default: deep equality.
 */
export type Equality<A> = (a: A, b: A) => boolean;

/** A store creates one instance for all queries that name the class. */
export type MaintainerClass = new (host: MaintainerHost) => Maintainer;

/** Keeps live queries up to date. It gets each batch and each reset before any subscriber of the store does. */
export interface Maintainer extends Required<Pick<Listener, 'deliver' | 'reset'>> {
  /**
   * Emits the present result, and later ones until the returned function is called. The store completes the sink when
   * it closes. Batches that the subscriber writes during this call are delivered after it.
   */
  subscribe(query: object, sink: SafeSink<Stamped<unknown>>, equal: Equality<never>): () => void;
}

/** What a store provides to a maintainer. */
export interface MaintainerHost {
  /** The head can be ahead of the batch that is being delivered. */
  readonly log: { readonly head: number };
  /**
   * A view that pins nothing: without `pin`, it is valid only until a subscriber is called. Its rows are not protected.
   * Undefined if the state is not in memory or has erased values, which is never so at the head.
   */
  viewAt(offset: number): ViewFacade | undefined;
  /** True if `viewAt` shows other rows than `asOf`. */
  isWrongInMemory(offset: number): boolean;
  /** True if the error of a read ends with a pending rebuild. @throws if that has failed, which also causes a reset */
  awaitsRebuild(error: unknown): boolean;
  /** Keeps the state at an offset, and later ones, in memory. It does not count towards `pinnedBytesMax`. */
  pin(offset: number, label: string): TransactionPin;
  /** Counts a run or an update of a query, for `stats`. */
  countRun(): void;
}
