// Each machine of `createFsm` has its own cache of states, and so evolves a stored event in another entry, or not at
// all. The time and the random numbers of that entry therefore must not reach a state.

import type { AnyStreamEvent } from '../../../log/events/event-stream-types.js';
import { FAR_AHEAD, running } from '../../../platform/runtime/guarded-call.js';
import { guarded } from '../../../platform/runtime/purity-guard.js';
import { SeededValues } from '../../../txn/seeded-values.js';
import type { Evolver } from './state-cache.js';

/** Only two callers replace the clock around a decider: the handler of a machine, and `asTwin` in a store. */
function isInMachine(): boolean {
  const batch = running.call?.batch;
  return batch !== undefined && batch !== FAR_AHEAD;
}

/** In the handler of a state machine, the clock stands at 0 meanwhile. */
export function initialStateOf(by: Evolver): unknown {
  if (!isInMachine()) return by.initialState();
  return guarded({ batch: new SeededValues(0, 0, 'initialState') }, () => by.initialState());
}

/** Applies a stored event to a state. In the handler of a state machine, the clock stands at the event's time. */
export function evolve(by: Evolver, state: unknown, event: AnyStreamEvent): unknown {
  if (!isInMachine()) return by.evolve(state as never, event as never);
  const batch = new SeededValues(event.position, event.at, 'evolve');
  return guarded({ batch }, () => by.evolve(state as never, event as never));
}

/**
 * Computes the second copy of a state. In a store, the clock then stands far ahead, and the random numbers are others.
 * So the copies differ if the state depends on either, but not if a library has read the clock and discarded it.
 */
export function asTwin(compute: () => unknown): unknown {
  if (isInMachine()) return compute();
  try {
    return guarded({ batch: FAR_AHEAD }, compute);
  } catch {
    // Unless the time has caused the error, the first copy gets it too.
    return undefined;
  }
}

/** Runs a fold, and returns true if the decider has used the real clock or randomness. */
export function usesGlobals(fold: () => void): boolean {
  let isUsed = false;
  if (!isInMachine()) guarded({ onUse: () => void (isUsed = true) }, fold);
  else fold();
  return isUsed;
}
