import { createStore } from '../../../src/entries/index.js';
import type { AnyFsmOptions } from '../../../src/fsm/fsm-options.js';
import { planMachine, type Hosting } from '../../../src/fsm/plan-machine.js';
import { ReplicatedFsm } from '../../../src/fsm/replicated-fsm.js';

/** The machine of `createFsm`; with `hosting`, one that applies the old entries of a node. */
export function buildFsm(options: AnyFsmOptions, hosting?: Hosting): ReplicatedFsm {
  const { storeOptions, complete } = planMachine(options, hosting);
  return new ReplicatedFsm(complete(createStore(storeOptions)));
}
