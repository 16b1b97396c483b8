// A projection that an erasure cannot fold again, because the log lacks its first batches.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { event, openStore, projection, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';
import * as z from 'zod';

import { testFolder } from '../../../../support/folders/temporary-folders.js';

const Payer = z.object({ user: z.string(), name: z.string() });
const users = table(Payer, { primaryKey: 'user' });
const events = { Paid: event(Payer, { personal: { table: 'users', key: 'user', fields: { name: 'erased' } } }) };
const payers = projection({
  name: 'payers',
  events,
  tables: { payers: table(Payer, { primaryKey: 'user' }) },
  on: { Paid: (tx, { data }) => void tx.payers.put(data) },
});

it('erases the row whose key is that of the person, in the table and in the files', async () => {
  const dir = testFolder();
  const log = fileLog({ dir, segmentBytes: 1024, fsync: 'never' });
  const open = () => openStore({ tables: { users }, events, projections: [payers], log });
  const ada = { user: 'u1', name: 'Ada Lovelace' };
  const bob = { user: 'u2', name: 'Bob Kahn' };
  {
    await using store = await open();
    await store.transact((tx) => tx.users.insert(ada));
    await store.transact((tx) => tx.emit('Paid', ada));
    for (let i = 0; i < 3; i++) await store.transact((tx) => tx.emit('Paid', bob));
    store.compact(store.head);
    for (let i = 0; i < 3; i++) {
      await store.transact((tx) => tx.emit('Paid', bob));
      await store.saveSnapshot();
    }
    const options = { fields: { name: 'erased' }, eraseIn: ['projection:payers'] };
    expect(await store.erase({ table: 'users', key: 'u1' }, options)).toMatchObject({ searched: ['payers'], kept: [] });
    expect([...store.now().payers.scan()]).toEqual([{ ...ada, name: 'erased' }, bob]);
  }
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  expect(files.filter(({ parentPath, name }) => readFileSync(join(parentPath, name)).includes(ada.name))).toEqual([]);
  await using store = await open();
  expect(store.now().payers.get('u1')?.name).toBe('erased');
});
