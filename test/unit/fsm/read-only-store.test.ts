import { expect, it } from 'vitest';

import { createStore } from '../../../src/entries/index.js';
import { tables, taskMachine } from '../../support/state-machines/task-machine.js';

it('the store of a state machine has all methods of a store except those that write', () => {
  const fsm = taskMachine();
  const names = new Set<string>();
  for (let own: object = createStore({ tables }); own !== Object.prototype; own = Object.getPrototypeOf(own) as object)
    for (const name of Object.getOwnPropertyNames(own)) names.add(name);
  const writes = [
    'transact',
    'transactAsync',
    'run',
    'undo',
    'merge',
    'together',
    'with',
    'restore',
    'rebuild',
    'compact',
    'confirmClock',
    'confirmEnvironment',
    'erase',
    'effects',
    'addIndex',
    'dropIndex',
    'addTable',
    'fireTimers',
    'close',
  ];
  expect(Object.keys(fsm.store).sort()).toEqual(
    [...names].filter((name) => ![...writes, 'constructor'].includes(name)).sort(),
  );
  for (const name of writes) expect(name in fsm.store).toBe(false);
  expect([fsm.store.lineage, fsm.store.head, fsm.store.retainedFrom]).toEqual(['cluster', 0, 1]);
});
