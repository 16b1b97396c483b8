import type { EventStream } from '../log/events/event-stream-types.js';
import type { MemoirError } from '../platform/errors.js';
import type { DomainEvent, Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import type { WrittenOf } from '../codecs/standard-schema/standard-types.js';
import type { Batch, Change, Meta } from '../log/batch.js';
import type { Writers } from '../engine/views/view-types.js';
import type { Expectation } from './expectation.js';

/**
 * The `tx` that the body of a transaction gets. It has a `TableWriter` for each table, under the table's name,
 * the {@link TransactionTools}, and an {@link Emitter} if the store has events.
 */
export type Transaction<S extends Tables, E extends Events = NoEvents> = Writers<S> & TransactionTools & EmitterOf<E>;

/** Options of `nextId`. */
export interface NextIdOptions {
  /** The lowest number to return, for example to skip ids that existing rows use. */
  readonly atLeast?: number;
}

/**
 * Deterministic time, ids and random numbers for the body of a transaction: a replay of the body, or each machine of
 * `createFsm` that runs it, gets the same values.
 */
export interface TransactionTools {
  /** The commit time, in milliseconds since 1970. */
  readonly at: number;
  /**
   * Returns the next number of a named sequence, starting at 1. If the transaction fails, the number is reused.
   *
   * @param options `atLeast`: the lowest number to return, for example to skip ids that existing rows use; the sequence
   *   continues from the returned number
   */
  nextId(name: string, options?: NextIdOptions): number;
  /** Returns a random number in [0, 1), seeded by the offset, time and id of the transaction. */
  random(): number;
}

/** A store without event types has no `emit`. */
export type EmitterOf<E extends Events> = [keyof E] extends [never] ? unknown : Emitter<E>;

/** Emits domain events and reads event streams, within a transaction. */
export interface Emitter<E extends Events> {
  /**
   * Adds a domain event to the transaction's batch, for projections and subscribers.
   *
   * @param type a name in the store's `events`
   * @param data data of that type; it is copied
   * @param options `stream`: the event stream to append to, for example `order-17`
   * @returns the event as stored, with its position in the stream
   * @throws `EventUnknown`, `EventInvalid` with the path, `BatchTooLarge`, `OptionInvalid`, `TransactionEnded`
   */
  emit<N extends keyof E & string>(
    type: N,
    data: WrittenOf<E[N]>,
    options?: { readonly stream?: string },
  ): DomainEvent<Pick<E, N>>;
  /** Returns an event stream, including the events of earlier pending transactions and those emitted in this one. */
  stream(name: string): WritableEventStream<E>;
}

/** An event stream in a transaction. One that is part of the state (`streamsAsState`) can be truncated and deleted. */
export interface WritableEventStream<E extends Events = NoEvents> extends EventStream<E> {
  /** The first position that was not truncated; 1 if none was. */
  readonly start: number;
  /**
   * Removes the events before a position from the stream. Their batches stay in the log.
   *
   * A truncation is one batch that contains the removed events. If it fails with `BatchTooLarge`, truncate in several
   * transactions. `undo` does not revert it, and a merge does not copy it from a fork. The same holds for
   * `forgetStream`.
   *
   * @param before the first position that stays; at most the last position + 1
   * @throws `OptionInvalid` if the stream is not part of the state, `RangeInvalid`, `TransactionEnded`
   */
  truncate(before: number): void;
  /**
   * Removes all events from the stream, which then counts as `absent`. Later events continue its numbering, so its
   * name stays in the state; `forgetStream` removes that, too.
   *
   * @throws the errors of `truncate`
   */
  delete(): void;
}

/** Options of `transact`. */
export interface TransactOptions<S extends Tables = Tables> {
  /** Plain data stored with the batch, for example who did it and why. */
  readonly meta?: Meta;
  /**
   * Preconditions for optimistic concurrency control: the expected head, the expected position of an event stream, or a
   * query whose data must be unchanged. If any of them does not hold, the transaction fails with `Conflict`.
   *
   * - `{ query, since: 42 }` holds if no batch after offset 42 changed a row or range that the query reads.
   * - `{ stream: 'ticket-1', is: 3 }` holds if the event stream ends at stream position 3.
   * - An offset or a position holds if nothing at all was written after it.
   * - An array of these holds if all of them hold.
   *
   * The query form throws `OffsetCompacted` if the store no longer keeps the batches after `since`.
   */
  readonly expect?: Expectation<S> | readonly Expectation<S>[];
  /**
   * An idempotency key. A later transaction with the same id returns the first batch without running its body, as long
   * as the store remembers the id; see the store's `idWindow`.
   */
  readonly id?: string;
  /**
   * The request behind the transaction, as plain data, such as a command's name and parameters. If the same `id` is
   * used again with a different input, the transaction fails with `IdReused`, as long as the log has the first batch.
   * Only a short digest of the input is stored, in `meta`.
   *
   * The check misses one reuse in 65,536, because the digest has 16 bits. A longer one could identify the input.
   */
  readonly input?: unknown;
  /**
   * Appends a batch even if nothing changed, so that subscribers see it and its id is remembered. With `false`, an
   * empty transaction that is retried with the same id runs again.
   * Default: true with an `id`, unless the body returns a `Left`, and otherwise false.
   */
  readonly evenEmpty?: boolean;
  /**
   * The time of the batch, as a Date or in ms, to import a history. A time before the last batch, or in the future, is
   * refused. A store with effects, expiring rows or timers needs the option `importing`. Default: the clock's time.
   * A state machine takes the time from its entries: pass `at` to `encode`.
   */
  readonly at?: Date | number;
}

/** The result of `transact` if it appended a batch: the batch, and what the body returned as `result`. */
export type Appended<S extends Tables, A, E extends Events = NoEvents> = Batch<S, E> & {
  readonly result: A;
  readonly appended?: undefined;
  readonly repeated?: undefined;
};

/** The result of `transact` if nothing changed and no event was emitted: no batch is appended and no id remembered. */
export interface Unchanged<A> {
  readonly appended: false;
  /** The offset of the head. */
  readonly offset: number;
  readonly changes: readonly [];
  readonly events: readonly [];
  readonly result: A;
  readonly repeated?: undefined;
}

/**
 * The result of `transact` if its id was used before: the first batch. There is no `result`, as the body did not run.
 *
 * If the log no longer has the batch, its changes, events and `meta` are missing. So they are if a `transact` that
 * returns no promise would have to wait for the log.
 */
export type Repeated<S extends Tables, E extends Events = NoEvents> = Batch<S, E> & {
  readonly repeated: true;
  readonly result?: undefined;
  readonly appended?: undefined;
};

/** The result of `store.with`, a dry run: what the transaction would do. */
export interface DryRun<S extends Tables, A, E extends Events = NoEvents> {
  /** What the body returned; undefined if it ended with a violation. */
  readonly result: A | undefined;
  /** The changes that the batch would have. */
  readonly changes: readonly Change<S>[];
  /** The events that the batch would have. */
  readonly events: readonly DomainEvent<E>[];
  /** The errors of all refused statements, in order, including those that the body caught. */
  readonly violations: readonly MemoirError[];
}

/**
 * The body of a transaction. One that returns a promise does not compile: it must be synchronous.
 *
 * Schemas and constraints are checked at each statement. A refused statement throws a `MemoirError` and changes
 * nothing, so the body can catch the error and continue.
 *
 * A body that has written and returns fp-ts's `left` is rolled back with `ResultRefused`, and so is one that returns
 * work that has not run: a function, an Observable or a generator. `memoir/fp` has adapters, such as `transactTask`.
 */
export type Body<S extends Tables, A, E extends Events = NoEvents> = (
  tx: Transaction<S, E>,
) => A extends PromiseLike<unknown> ? never : A;
