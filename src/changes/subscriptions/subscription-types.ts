import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { StreamOptions } from '../../core/stream-options.js';
import type { AnyBatch, Batch } from '../../log/batch.js';
import type { Position } from '../../log/position.js';

/** The `position` of a message. Null and undefined mean that none is saved yet. */
export type SavedPosition = string | null | undefined;

type SubscriptionStart<Time> = number | Time | Position | 'now';

interface SubscriptionFields<Time = Date> {
  /**
   * Where the subscription starts while it has no position: at an offset, such as 1 for the whole log, at a Date, or
   * with `'now'` after the newest batch. Without `from` or `initial`, a subscription fails with `OptionInvalid` if the
   * log does not know its `name`, or if it has `after` and no `name`. With only events, it needs `from`.
   */
  readonly from?: SubscriptionStart<Time>;
  /**
   * The log stores the position under this name, so that the subscription continues after a restart. One subscriber at
   * a time owns the name, even across processes. Needs a store from `openStore` that can write. If the owner
   * may have lost the name while messages wait for their `ack`, it fails with `LeaseLost`.
   * That makes `concatMap` drop them, and `retry` waits until the name is free again. `handleMessages` does both.
   * A new name needs `from` or `initial`. A shared log can have 1,000 names of 200 characters.
   *
   * If several processes write to a shared log, subscribe with the same `name` in each. One process receives the
   * messages, and another takes over when the first closes its store or stops responding.
   *
   * After another process takes over a subscription, the former owner may still finish a message, and overwrite newer
   * rows in the target. memoir detects this from the late `ack`. It then sends all current rows to the new owner again,
   * or only warns if the subscription does not use the `initial` option. To keep a former owner from finishing a
   * message late, exit its process as soon as `store.close()` resolves.
   *
   * If a release changes the rows of a selected table without a batch, as a `migrate` step does, the subscription fails
   * with `MigrationMissed`, and keeps its position. To continue, pass `initial: true` if the subscriber keeps a copy of
   * the rows, or `erasures: 'handled'` if it does not.
   *
   * In a read-only store, the subscription fails until the writer has recorded its environment, which in an empty log
   * comes with the first batch. `retry` then continues.
   *
   * What the subscription does after a failover or a restore depends on whether it only copies rows, with `initial` and
   * `tables`:
   *
   * - After a failover or a move of PostgreSQL, a copy reloads. Any other continues, with the warning
   *   `SubscriptionContinued`.
   * - If memoir detects a copied database, a copy reloads. Any other pauses with `SubscriptionPaused`, until you seek.
   * - After `memoir backup` from PostgreSQL, or `restore` into it without `--at`, both continue.
   * - After any other restore, or a crash without `fsync: 'always'`, a copy reloads. Any other fails with `EventsLost`,
   *   until you seek.
   *
   * After a failover, delivered events may repeat with different ids, or may be lost from the log. A position from
   * `after` stays valid only if its batch survived and the store is writable. A new name may not have reached the
   * standby: pass `from: 1`, so that it restarts without a gap.
   */
  readonly name?: string;
  /**
   * The subscriber keeps a copy of the rows. It first gets the current rows, and gets them again whenever changes alone
   * cannot keep the copy correct. `where` then selects rows: it sees each as an insert, and a row that stops matching
   * arrives as a deletion. `from` applies only to events. Default: false.
   *
   * A load comes in chunks of up to 500 rows of one table. Its `reset` and its `loaded` each come alone: after all
   * earlier acknowledgements, and before any later message. An interrupted load restarts. Each table is loaded from
   * one state, but can be ahead of the others until the subscriber has caught up. A new name in `tables` loads that
   * table, and the tables of a store from `project` are loaded whenever it starts. Without `tables`, a reset also names
   * the tables that the store no longer has.
   *
   * A load includes the subscribed tables that refer to its tables, and those that they refer to unless the copy is
   * known to have all their changes. The reset lists children first, and the rows come parents first. Rows of one table
   * come by primary key, so a target cannot enforce a reference within a table, or a cycle, during a load.
   *
   * A changed definition or a rebuilt projection reloads the affected tables. A restore, or the deletion of unread
   * batches, reloads all tables. The target must defer foreign key checks to the end of each message.
   *
   * If you delete old history or restore a backup, batches that a subscription has not read can disappear from the log.
   * A subscription with `initial: true` that selects only tables recovers by loading all rows again. Any other
   * subscription fails with the reason `EventsLost`. To accept the loss and continue, move its position with
   * `memoir consumers … seek`, or delete the position that you saved yourself.
   *
   * - A copy without `tables` selects the events too, and so can fail with `EventsLost`. Always name its tables.
   * - With `where`, each start reads the tables once, and reloads those in which it now selects other rows.
   * - Changed helpers go unnoticed. memoir reloads a copy when the source text of a `migrate` step changes, but not
   *   when a function or variable that it uses does. Call `removeConsumer`, or delete your saved position.
   */
  readonly initial?: boolean;
  /**
   * Continues after the message with this `position`, which you have saved together with its changes. A function is
   * called whenever the subscription restarts, as after `retry`. A store that is behind the position waits for it.
   * In a cluster, a position from one node is valid on all.
   *
   * While no position is saved, `previous` is `undefined`, even if `after` returned `null`. `after` works on every
   * store, including read-only stores and the nodes of a cluster. A `name` needs a store from `openStore` that can
   * write, or a node with a folder. Only one subscriber may write to a target, so add a `name` if several processes of
   * a shared log subscribe.
   */
  readonly after?: SavedPosition | (() => SavedPosition | PromiseLike<SavedPosition>);
  /**
   * The maximum number of messages in flight, counted from the oldest unacknowledged one. Default: 1,000. They are
   * also limited to 16 MiB of batches or 64 chunks of rows.
   */
  readonly maxUnacked?: number;
  /**
   * Limits the unread batches that are held for the subscription, by their memory in `bytes` and their age in `ageMs`.
   * Beyond a limit, it reads from the stored log. If the log has removed the batches, a copy reloads, and any other
   * subscription fails with `OffsetCompacted`. On a shared log, the limit applies to their estimated size in the
   * database when a snapshot is saved, and not at all if the log retains everything. Default: half of
   * `pinnedBytesMax`, and no age limit.
   */
  readonly holdLimit?: { readonly bytes?: number; readonly ageMs?: number };
  /** Disables the warning about changes to one row that are acknowledged out of order. Default: false. */
  readonly anyOrder?: boolean;
  /** `onError` gets a warning if the subscription makes no progress for this many ms. Default: 30,000. */
  readonly ackWaitMs?: number;
  /** Also emits the markers `caughtUp` and `progress`. Default: false, but `after` turns on `progress`. */
  readonly markers?: boolean;
  /** Emits `progress` after this many consecutive batches were filtered out. Default: 1,000. */
  readonly progressEvery?: number;
}

/**
 * Options of `changes` that make it a subscription, whose messages are acknowledged: `name`, `initial` or `after`.
 *
 * Without filters, it gets all events, and all tables but the system tables. A subscription to events waits at an event
 * type that only a newer release defines, unless that release has run it without selecting the type. Do not wrap one
 * without a name in `defer`, which hides its attempts from each other, and so hides a late `ack`.
 *
 * With `name` or `after`, closing the store waits for up to 10 s while at least one message is acknowledged each second
 * (on a shared log, every 5 s). If messages are left then, the subscription fails with `StoreClosed`.
 *
 * Close the store before the target. A short job stops at the marker `caughtUp`, and limits its retries, so that
 * it also ends when the target is down.
 */
export type SubscriptionOptions<
  S extends Tables,
  N extends keyof S & string,
  M extends string = never,
  Time = never,
> = Omit<StreamOptions<S, N, M, Time>, 'from' | 'erasures'> &
  SubscriptionFields<Time> & {
    /**
     * Disables the warning that a subscription without `initial` is not told which rows an erasure removes.
     *
     * A subscription that was sent every earlier batch gets an erasure as the changes of its rows, instead of a load or
     * that warning: see `StreamChange`. This does not apply to the erasure of another process or of a cluster. memoir
     * stores no erased key, so a copy that restarts from before the erasure reloads the changed tables. A load waits
     * while one of its projections needs a rebuild.
     */
    readonly erasures?: 'handled';
  } & (
    | { readonly name: string }
    | { readonly initial: boolean }
    | { readonly after: SubscriptionFields['after']; readonly from: SubscriptionStart<Time> }
  );

interface MessageFields {
  /** The id of the log. */
  readonly lineage: string;
  /** Pass this as `after` to resume with the next message. */
  readonly position: string;
  /**
   * The previous message's `position`, or the result of `after`. Save `position` only if the position that you last
   * saved equals `previous`.
   */
  readonly previous: string | undefined;
  /**
   * Marks the message as handled. Call it for every message. Repeated calls do not move the position.
   *
   * `handleMessages` calls it for you. With other operators, call it for markers too, and end with `retry`. At most
   * `maxUnacked` messages wait. What happens to your copy depends on the operators:
   *
   * - With `concatMap`, `map` and `delay`, it stays correct.
   * - With `bufferTime(ms, null, count)` and then `concatMap`, it stays correct, and is written in bulk.
   * - With `mergeMap`, or an async function in `subscribe` or `tap`, it can end up with stale rows.
   * - With `share`, it can miss messages, since one `ack` counts for all subscribers.
   * - With `filter`, `switchMap`, `debounceTime` or `bufferCount`, it stalls, because an `ack` never comes.
   */
  readonly ack: () => void;
}

/** The fields that distinguish the kinds of messages. */
type MessageKind<N extends string> =
  | {
      readonly marker?: undefined;
      readonly tables?: undefined;
      /** The id of the load, if this is a chunk of rows. Its changes then insert rows of the state at `offset`. */
      readonly load?: string;
    }
  | LoadMarker<'reset', N>
  | LoadMarker<'loaded', N>
  | PlainMarker<'caughtUp'>
  | PlainMarker<'progress'>;

interface LoadMarker<M, N> {
  /** `reset`: empty these tables in the copy; their current rows follow. `loaded`: all rows have been sent. */
  readonly marker: M;
  readonly tables: readonly N[];
  /** The id shared by all messages of the load. */
  readonly load: string;
}

interface PlainMarker<M> {
  /** `caughtUp`: you have handled every batch so far. `progress`: only the position has changed. */
  readonly marker: M;
  readonly tables?: undefined;
  readonly load?: undefined;
}

/** What a subscription emits: a batch, a chunk of rows, or a marker, whose `changes` and `events` are empty. */
export type ChangeMessage<S extends Tables, E extends Events = NoEvents> = Batch<S, E> &
  MessageFields &
  MessageKind<keyof S & string>;

/** Options of `handleMessages`. */
export interface HandleOptions {
  /** Exponential backoff with jitter, for a failed call and for a failed subscription. */
  readonly retry?: {
    /** The number of retries in a row, after which the stream fails with the last error. Default: no limit. */
    readonly times?: number;
    /** The longest delay before the first retry, in ms. It doubles with each retry. Default: 100. */
    readonly firstMs?: number;
    /** The upper limit of the delay, in ms. Default: 10,000. */
    readonly maxMs?: number;
  };
  /**
   * Gets each error that is followed by a retry, for example to log it. The retry waits for its promise. If it
   * throws or rejects, the stream fails.
   */
  readonly onError?: (error: unknown) => unknown;
}

/** The second argument of the handler of `handleMessages`. */
export interface MessageContext {
  /** Counts the calls for this message, from 1. It starts again if the message is redelivered. */
  readonly attempt: number;
  /** Aborts when you unsubscribe, when another process may have taken over, and when `close` stops waiting. */
  readonly signal: AbortSignal;
}

/** A subscription of this process that has failed, or is in a load. It stays listed between two attempts. */
export interface SubscriptionStats {
  /** Its `name`, or else its `label`. */
  readonly label: string;
  /**
   * The last failure of the subscription, or of its handler in `handleMessages`: the time, in milliseconds since 1970,
   * and the message of the error. An erasure or a restore replaces the message with `erased`.
   */
  readonly lastError?: { readonly at: number; readonly message: string };
  /** During a load: the time since it last got further, in ms. A restart must first pass the earlier attempts. */
  readonly loadStalledMs?: number;
}

export type AnyMessage = AnyBatch & MessageFields & MessageKind<string>;

/** What a marker or a chunk of rows has in addition to the fields of a batch. */
export type Extra = Pick<AnyMessage, 'marker' | 'tables' | 'load'>;

export type AnySubscriptionOptions = SubscriptionFields;
