import type { Events } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import type { ViewFacade } from '../engine/views/view.js';
import type { Decider, FactOf } from '../commands/events/decider.js';
import type { DeciderState, DeciderStateOptions } from '../commands/events/past-stream.js';
import type { Position } from '../log/position.js';
import { runSteps } from '../platform/async/steps.js';
import { checkOptions, MemoirError } from '../platform/errors.js';
import { internalsOf, PAST } from './internals.js';
import type { ReadableStore } from './types/readable-store.js';

/**
 * Computes a decider's state from the events that a stream had at a point in the past. Events that were truncated by
 * then do not count, and later truncations have no effect. The exception is a stream that was forgotten later: it
 * reads as empty at points before `streamsAsState` covered it.
 *
 * @param at an offset, a position or a Date, as for `readAt`; `store.head` gives the current state
 * @param stream the name of the stream
 * @param by the decider; its `decide` is not used
 * @param options `from`: a state that was saved at or before that point; `signal`
 * @throws (rejects) `OffsetCompacted` if the point or the stream's first events are not retained; `OffsetInFuture`;
 *   `Conflict` if `from` is later; `SchemaIncompatible` if the stream has events that a newer release has added
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, deciderStateAt, type FactOf } from 'memoir';
 *
 * const events = { Paid: t.strict({ sum: t.number }) };
 * const store = createStore({ events });
 * for (const sum of [10, 5]) store.transact((tx) => tx.emit('Paid', { sum }, { stream: 'account-7' }));
 * const account = {
 *   initialState: () => 0,
 *   evolve: (balance: number, { data }: FactOf<typeof events>) => balance + data.sum,
 * };
 * console.log(await deciderStateAt(store, 1, 'account-7', account)); // { state: 10, position: 1 }
 * ```
 */
export async function deciderStateAt<T extends Tables, E extends Events, S, F extends FactOf<E>>(
  store: ReadableStore<T, E>,
  at: number | Date | Position,
  stream: string,
  by: Pick<Decider<S, never, F>, 'initialState' | 'evolve'>,
  options: DeciderStateOptions<S> = {},
): Promise<DeciderState<S>> {
  checkOptions('deciderStateAt', options, ['from', 'signal']);
  const past = internalsOf(store)[PAST]?.();
  if (past === undefined)
    throw new MemoirError('OptionInvalid', 'deciderStateAt needs the store itself, not a wrapper');
  const work = (view: ViewFacade) => past.foldStream(view, { ...options, stream, by });
  return runSteps(past.workAt(at, work, { signal: options.signal, label: 'deciderStateAt()' }));
}
