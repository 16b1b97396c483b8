// Each machine of `createFsm` has its own cache of states, and so evolves a stored event in another entry, or not at
// all. The time and the random numbers of that entry therefore must not reach a state.

import type { AnyStreamEvent } from '../../../log/events/event-stream-types.js';
import { running } from '../../../platform/runtime/guarded-call.js';
import { guarded } from '../../../platform/runtime/purity-guard.js';
import { SeededValues } from '../../../txn/seeded-values.js';
import type { Evolver } from './state-cache.js';

/** In the handler of a state machine, the clock stands at 0 meanwhile. */
export function initialStateOf(by: Evolver): unknown {
  if (running.call?.batch === undefined) return by.initialState();
  return guarded({ batch: new SeededValues(0, 0, 'initialState') }, () => by.initialState());
}

/** Applies a stored event to a state. In the handler of a state machine, the clock stands at the event's time. */
export function evolve(by: Evolver, state: unknown, event: AnyStreamEvent): unknown {
  if (running.call?.batch === undefined) return by.evolve(state as never, event as never);
  const batch = new SeededValues(event.position, event.at, 'evolve');
  return guarded({ batch }, () => by.evolve(state as never, event as never));
}

/**
 * Runs a fold, and returns false if the decider has used the real clock or randomness, so that its state must not be
 * kept.
 */
export function isRepeatable(fold: () => void): boolean {
  let isPure = true;
  if (running.call?.batch === undefined) guarded({ onUse: () => void (isPure = false) }, fold);
  else fold();
  return isPure;
}
