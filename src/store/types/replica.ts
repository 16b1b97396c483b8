import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Batch } from '../../log/batch.js';
import type { ReadSnapshotOptions, VerifiedSnapshot } from '../../snapshots/verified-snapshot.js';
import type { StoreOptions } from './options.js';
import type { CheckableStore, ReadableStore } from './readable-store.js';
import type { ForkMethod } from './writable-store.js';

/** Options of `openReplica`. The tables, events and projections must be those of the store that it follows. */
export interface ReplicaOptions<S extends Tables, E extends Events = NoEvents> extends Omit<
  StoreOptions<S, E>,
  'checkPurity' | 'upgrades' | 'expiry' | 'clockJumpMax'
> {
  /** The lineage of the log that the replica follows. Default: that of `snapshot`, or of the first source followed. */
  readonly lineage?: string;
}

/** A source of batches for a replica: a store in this process, or a client that reads one over a network. */
export interface ReplicaSource<S extends Tables, E extends Events = NoEvents> {
  /** The lineage of the log. */
  readonly lineage: string;
  /**
   * Returns the batches from an offset on, in order and without gaps, then new ones as they are committed. Read them
   * with `erasures: 'replicate'`. A replica has that in `options`, so you can pass them on.
   */
  follow(options: { readonly from: number }): AsyncIterable<Batch<S, E>>;
}

/** A read-only copy of a store, and the methods that apply the original's batches to it. */
export interface Replica<S extends Tables, E extends Events = NoEvents> extends Disposable {
  /** The read-only store with the replicated state. */
  readonly store: CheckableStore<S, E, false> & ForkMethod<S, E>;
  /**
   * Applies the next batch, whose offset must be the replica's head plus 1. When the call returns, the batch is
   * readable and subscribers have received it.
   *
   * @throws `Conflict` if the batch does not follow the head; `OptionInvalid` if it has `isFiltered`; `Damaged`,
   *   `DefinitionInvalid`, `RowInvalid`, `EventInvalid` and similar errors if it does not fit the definitions. Nothing
   *   has changed then.
   */
  apply(batch: Batch<S, E>): void;
  /**
   * Applies the batches of a source after the head. Resolves when the source ends, the signal aborts, or `close` is
   * called.
   * @throws (rejects) `LineageChanged` if the source is of another log, and any error of `apply` or the source
   */
  follow(
    source: ReplicaSource<S, E> | Pick<ReadableStore<S, E>, 'lineage' | 'follow'>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<void>;
  /**
   * Replaces the state with a snapshot, for example when the source has removed the next batch. The snapshot is
   * verified first; if it is invalid, nothing changes. The replica adopts the snapshot's lineage. Change streams with
   * markers receive `reset`.
   *
   * @throws (rejects) `Damaged`, `FormatUnknown`, `SchemaIncompatible`
   */
  restore(snapshot: Uint8Array | VerifiedSnapshot, options?: ReadSnapshotOptions): Promise<void>;
  /** Stops following, and ends streams and live queries. The last state remains readable. */
  close(): void;
}
