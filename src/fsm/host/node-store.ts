import type { Tables } from '../../core/facade.js';
import type { Projection, ReadableStore } from '../../store/facade.js';
import { lastingStore } from './lasting/lasting-store.js';
import { lastingProjection } from './lasting/projection.js';
import { Succession, type Term } from './lasting/succession.js';
import type { Machines, RunningMachine } from './node-internals.js';

/**
 * The store of a node: it reads that of the present machine, and its subscriptions go on when another one replaces it.
 * Call it while the present machine is open.
 */
export function nodeStore(machines: Machines): ReadableStore<Tables> {
  const stores = new Succession(termOf(machines.current));
  machines.replacements.subscribe({ next: (machine) => stores.replace(termOf(machine)), complete: () => stores.end() });
  return lastingStore(stores, {
    project: (projection: Projection, options?: object) => lastingProjection(stores, projection, options),
  });
}

function termOf({ fsm, retired }: RunningMachine): Term {
  return { store: fsm.store, retired };
}
