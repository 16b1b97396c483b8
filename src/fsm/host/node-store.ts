import type { Tables } from '../../core/facade.js';
import type { Projection, ReadableStore } from '../../store/facade.js';
import { resumingStore } from './resuming/resuming-store.js';
import { resumingProjection } from './resuming/projection.js';
import { StoreSwitch, type Generation } from './resuming/store-switch.js';
import type { Machines, RunningMachine } from './node-internals.js';

/**
 * The store of a node: it reads that of the present machine, and its subscriptions go on when another one replaces it.
 * Call it while the present machine is open.
 */
export function nodeStore(machines: Machines): ReadableStore<Tables> {
  const stores = new StoreSwitch(generationOf(machines.current));
  machines.replacements.subscribe({
    next: (machine) => stores.replace(generationOf(machine)),
    complete: () => stores.end(),
  });
  return resumingStore(stores, {
    project: (projection: Projection, options?: object) => resumingProjection(stores, projection, options),
  });
}

function generationOf({ fsm, retired }: RunningMachine): Generation {
  return { store: fsm.store, retired };
}
