import { MemoirError, type Tables } from '../../core/facade.js';
import type { NamedConsumerMethods, Projection, ReadableStore } from '../../store/facade.js';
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
  const named = (): Partial<NamedConsumerMethods> => stores.current.store as Partial<NamedConsumerMethods>;
  return resumingStore(stores, {
    consumers: () => named().consumers?.() ?? [],
    async removeConsumer(name: string): Promise<void> {
      await stores.settled();
      const { removeConsumer } = named();
      if (removeConsumer === undefined) throw new MemoirError('OptionInvalid', 'only a node with `log` has consumers');
      await removeConsumer(name);
    },
    project: (projection: Projection, options?: object) => resumingProjection(stores, projection, options),
  });
}

function generationOf({ fsm, retired }: RunningMachine): Generation {
  return { store: fsm.store, retired };
}
