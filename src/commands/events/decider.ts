import { checkOptions, MemoirError, show, showOutline } from '../../platform/errors.js';
import type { WrittenOf } from '../../codecs/standard-schema/standard-types.js';
import type { DomainEvent, Events } from '../../codecs/definitions/event-types.js';
import type { StreamExpectation } from '../../txn/expectation.js';
import type { Emitter } from '../../txn/transaction-types.js';
import { foldEvents } from './decider-states/cached-fold.js';
import { checkStreamPosition } from './stream-expectation.js';
import { TransactionStream } from './stream-state/transaction-stream.js';

/** The type of an event before it is emitted, `{ type, data }`, as a decider returns it: `FactOf<typeof events>`. */
export type FactOf<E extends Events> = {
  readonly [N in keyof E & string]: { readonly type: N; readonly data: WrittenOf<E[N]> };
}[keyof E & string];

/** An event of any type before it is emitted; see {@link FactOf}. */
export interface AnyFact {
  readonly type: string;
  readonly data: unknown;
}

/**
 * The business logic of an event stream as three pure functions, which decide what events a command produces. `S` is
 * the type of the state, `C` of the commands, and `F` of the events.
 */
export interface Decider<S, C, F extends AnyFact> {
  /** Returns the state of a stream without events: a new one each time, unless nothing modifies it. */
  readonly initialState: () => S;
  /**
   * Returns the state after an event. It may modify the old state, but must not throw. It must depend only on its
   * arguments: a store keeps recent states, and may call it any number of times for an event.
   */
  readonly evolve: (state: S, event: F) => S;
  /** Returns the events that a command produces: one, several or none. Throw an error to reject the command. */
  readonly decide: (command: C, state: S) => F | readonly F[];
}

/** Options of `decideOn`. */
export interface DecideOptions<S> {
  /**
   * The expected last position of the stream, or `'absent'` or `'exists'`. If the stream does not match, `decideOn`
   * throws `Conflict`. Default: no check.
   */
  readonly expect?: StreamExpectation['is'];
  /**
   * A saved state and the stream position at which it was saved. Only later events are read, so the call works even if
   * retention has removed the earlier ones. Default: the state is computed from the whole stream.
   */
  readonly from?: { readonly position: number; readonly state: S };
}

/** The result of a command. */
export interface Decided<S, E extends Events> {
  /** The emitted events, in order. */
  readonly events: readonly DomainEvent<E>[];
  /** The decider's state after the emitted events. */
  readonly state: S;
  /** The last position of the stream after the emitted events. */
  readonly position: number;
}

/**
 * Defines a decider, with its types inferred. Run it on a store with `decideOn`, and test it without one with
 * `specificationOf` from `memoir/testing`.
 *
 * `evolve` and the caller may modify the state that they get. What `decide` modifies reaches no later decision, but
 * shows in the state that `decideOn` returns. For a stream whose state is cached, the first decision folds the events
 * twice, to find the constants of your program in the state.
 *
 * @param definition `initialState`, `evolve` and `decide`; see {@link Decider}
 * @returns the same object
 * @throws `DefinitionInvalid` if one of them is not a function
 *
 * @example
 * ```ts
 * import { decider } from 'memoir';
 *
 * type Happened = { readonly type: 'Paid'; readonly data: { readonly sum: number } };
 * const account = decider({
 *   initialState: () => 0,
 *   evolve: (balance: number, { data }: Happened) => balance + data.sum,
 *   decide: (sum: number, balance): Happened[] => (balance + sum < 0 ? [] : [{ type: 'Paid', data: { sum } }]),
 * });
 * console.log(account.decide(-5, 3), account.evolve(3, { type: 'Paid', data: { sum: 4 } })); // [] 7
 * ```
 */
export function decider<S, C, F extends AnyFact>(definition: Decider<S, C, F>): Decider<S, C, F> {
  for (const name of ['initialState', 'evolve', 'decide'] as const) {
    const given: unknown = (definition as Partial<Decider<S, C, F>> | undefined)?.[name];
    if (typeof given === 'function') continue;
    throw new MemoirError('DefinitionInvalid', `decider: ${name} must be a function, got ${show(given)}`, {
      path: name,
    });
  }
  return definition;
}

/**
 * Runs a command on an event stream, within a transaction: computes the stream's state from its events, lets the
 * decider decide, and emits the resulting events into the stream. Events that were truncated do not count. If it
 * throws, it has emitted nothing, so the body can catch the error and continue.
 *
 * The store caches the stream's state, so that the next call reads only the newer events, if all of these conditions
 * hold:
 *
 * - The stream has at least 4 events.
 * - The state takes at most 1 KiB, which is an object with about 40 numbers. For a stream with more than 256 events,
 *   the limit is 4 bytes for each event, and at most 16 MiB, or less in a small heap. So a state that has an item for
 *   each event is cached only while its stream is short.
 * - The state consists of primitives, plain objects, arrays, Maps, Sets, Dates and bytes. Instances of other classes
 *   are not cached, nor are Maps and Sets that Immer has frozen.
 *
 * The cache recognizes a decider by the identity of its functions `evolve` and `initialState`, and of its other fields
 * except `decide`. If you create these for each call, the cache never finds a state. So call `decider` once, at the top
 * of a module.
 *
 * `decideOn` computes the state from all events of the stream, so it fails with the reason `EventsRetired` if one of
 * those events has a type that the store lists in `retired`.
 *
 * On a shared log, a transaction that needs events which are not in memory runs again once they are loaded. A dry run
 * with `with`, and `transact` of a fork, cannot wait for that, and throw `OffsetCompacted`. On a fork, use
 * `transactAsync` or `run`, and await them before you call `transact`.
 *
 * @param tx the transaction; its store must define the decider's events
 * @param stream the name of the stream, for example `account-7`
 * @param by the decider
 * @param command passed to `decide`
 * @param options `expect`: what the stream must be like; `from`: a saved state; see {@link DecideOptions}
 * @returns the emitted events, and the state and position of the stream after them
 * @throws what `decide` and `emit` throw; `Conflict`; `OffsetCompacted` if the stream's first events have been removed
 *   and `from` is not given; `SchemaIncompatible` if it has events of a type that a newer release has added
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, decideOn, decider, table, type FactOf } from 'memoir';
 *
 * const events = { Deposited: t.strict({ sum: t.number }), Withdrawn: t.strict({ sum: t.number }) };
 * const tables = { owners: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const store = createStore({ tables, events });
 * const account = decider({
 *   initialState: () => 0,
 *   evolve: (balance: number, { type, data }: FactOf<typeof events>) =>
 *     type === 'Deposited' ? balance + data.sum : balance - data.sum,
 *   decide: (sum: number, balance): FactOf<typeof events> => {
 *     if (balance + sum < 0) throw new Error('insufficient funds');
 *     return { type: sum < 0 ? 'Withdrawn' : 'Deposited', data: { sum: Math.abs(sum) } };
 *   },
 * });
 * store.transact((tx) => decideOn(tx, 'account-7', account, 10));
 * const { result } = store.transact((tx) => decideOn(tx, 'account-7', account, -4));
 * console.log(result.state, result.position, result.events[0]?.type); // 6 2 Withdrawn
 * ```
 */
export function decideOn<E extends Events, S, C, F extends FactOf<E>>(
  tx: Emitter<E>,
  stream: string,
  by: Decider<S, C, F>,
  command: C,
  options: DecideOptions<S> = {},
): Decided<S, E> {
  checkOptions('decideOn', options, ['expect', 'from']);
  const { expect, from } = options;
  const found = tx.stream(stream);
  if (expect !== undefined) checkStreamPosition(stream, expect, found.head, found.start);
  if (from !== undefined) checkSavedState(from, found);
  const next = from?.position === undefined ? undefined : from.position + 1;
  // The stream may also have events of types that the decider does not know; `evolve` must ignore those.
  let state = (
    from === undefined ? TransactionStream.stateOf(found, by) : foldEvents(found, by, from.state, next)
  ) as S;
  TransactionStream.checkSkipped(found, next ?? 1);
  const decided = by.decide(command, state);
  const facts = (Array.isArray(decided) ? decided : [decided]) as readonly FactOf<E>[];
  const events: DomainEvent<E>[] = [];
  TransactionStream.emitAllOrNone(found, () => {
    for (const fact of facts) {
      const { type, data } = checkFact(fact) as FactOf<E>;
      const event = tx.emit(type, data, { stream });
      events.push(event);
      state = by.evolve(state, event as unknown as F);
    }
  });
  return { events, state, position: found.head + events.length };
}

/** Refuses a saved state whose position is beyond the stream's head, since it cannot belong to this stream. */
export function checkSavedState(from: object, { name, head }: { readonly name: string; readonly head: number }): void {
  checkOptions('from', from, ['position', 'state']);
  const { position } = from as { readonly position?: unknown };
  if (typeof position !== 'number' || !(position > head)) return;
  throw new MemoirError(
    'Conflict',
    `the saved state is of position ${position}, but the stream ${show(name)} ends at ${head}: read it again`,
    { stream: name, requested: position, actual: head },
  );
}

function checkFact(given: unknown): unknown {
  if (typeof given === 'object' && given !== null && !('then' in given)) return given;
  throw new MemoirError(
    'EventInvalid',
    `decide must return an event { type, data } or an array of events, got ${showOutline(given)}`,
  );
}
