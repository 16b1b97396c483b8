import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { openStore, table, type LogPlan } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import {
  definitions,
  restoredMedium,
  type SavedMedium,
} from '../../../compatibility/golden/generators/releases/make-followers.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { root } from '../../../support/repository/repository.js';
import { subscribe } from '../../../support/stores/subscribers.js';

const golden = join(root, 'test/compatibility/golden/followers-e1a2723');

const logs: Record<string, () => LogPlan> = {
  'a folder'() {
    const dir = testFolder();
    cpSync(join(golden, 'folder'), dir, { recursive: true });
    return fileLog({ dir, isCopy: false });
  },
  'a shared log'() {
    const medium = restoredMedium(JSON.parse(readFileSync(join(golden, 'shared-log.json'), 'utf8')) as SavedMedium);
    return sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', writers: 'many' });
  },
};

describe.each(Object.entries(logs))('the positions of a named `follow` of 0.12 in %s', (_, createLog) => {
  const BILLING = { name: 'billing', events: ['Paid'], from: 1 };

  it('are continued by `changes({ name })`, which ignores `from`', async () => {
    const errors: unknown[] = [];
    const options = { ...definitions({ table }), log: createLog(), environment: 'production' };
    await using store = await openStore({ ...options, onError: (error) => void errors.push(error) });
    const positions = Object.fromEntries(store.consumers().map(({ name, offset, status }) => [name, [offset, status]]));
    expect(positions).toEqual({ billing: [2, 'held'], search: [3, 'held'], idle: [0, 'held'] });
    await subscribe(store, BILLING).gets('3: Paid', '4: Paid', '5: Paid');
    await subscribe(store, { name: 'search', tables: ['orders'] }).gets('4: insert d', '5: insert e');
    await subscribe(store, { name: 'idle', events: ['Paid'] }).gets(...[1, 2, 3, 4, 5].map((at) => `${at}: Paid`));
    await store.close();

    await using again = await openStore({ ...options, onError: (error) => void errors.push(error) });
    const { offset } = await again.transact((tx) => tx.emit('Paid', { id: 'f' }));
    await subscribe(again, BILLING).gets(`${offset}: Paid`);
    expect(errors).toEqual([]);
  });

  it('make a subscription with `initial` load its rows', async () => {
    await using store = await openStore({ ...definitions({ table }), log: createLog(), environment: 'production' });
    const copy = subscribe(store, { name: 'search', tables: ['orders'], initial: true });
    await copy.gets('reset orders', 'rows a,b,c,d,e', 'loaded orders');
  });
});
