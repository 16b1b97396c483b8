import * as t from 'io-ts';
import { schedule, table } from 'memoir';
import { fileLogs, openStores } from 'memoir/stores';
import { expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { events, until } from '../../support/stores/teams.js';

const locks = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
const owners = table(t.strict({ id: t.string, lock: t.union([t.string, t.null]) }), {
  primaryKey: 'id',
  indexes: { byLock: { on: ['lock'], unique: true } },
  references: { lock: { fields: ['lock'], to: () => locks, onDelete: 'setNull' } },
});

it('closes a store whose expired row cannot be deleted, and still wakes it up in time for a timer', async () => {
  let now = Date.now();
  const options = { logs: fileLogs({ dir: testFolder() }), idleMs: 0, clock: () => now, onError: () => undefined };
  await using teams = await openStores({ tables: { locks, owners }, events, ...options });
  await teams.create('a');
  await teams.use('a', async (store) => {
    await store.transact((tx) => {
      tx.locks.insert({ id: 'l', until: now + 1 });
      for (const lock of ['l', null]) tx.owners.insert({ id: String(lock), lock });
      schedule(tx, 'Due', { id: 't' }, { at: now + 10_000 });
    });
    now += 1;
  });
  await until(() => expect(teams.stats().open).toBe(0));
  now += 10_000;
  await until(() => expect(teams.stats().woken).toBe(1));
});
