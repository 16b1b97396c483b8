import { readdirSync } from 'node:fs';

import { expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { event, openStore, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/storage/file/file-log.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

it('lets other work run while it erases from the batches of one block', async () => {
  const Id = z.object({ id: z.string() });
  const blocker = new Int32Array(new SharedArrayBuffer(4));
  const dir = testFolder();
  const isRewritingFiles = () => isErasing && readdirSync(dir).some((name) => name.endsWith('.tmp'));
  let isErasing = false;
  let calls = 0;
  let callsMax = 0;
  const key = ({ id }: { id: string }) => {
    if (!isRewritingFiles()) return id;
    callsMax = Math.max(callsMax, ++calls);
    Atomics.wait(blocker, 0, 0, 1);
    return id;
  };
  const store = await openStore({
    tables: { users: table(Id, { primaryKey: 'id' }) },
    events: { Seen: event(Id, { personal: { table: 'users', key, fields: {} } }) },
    log: fileLog({ dir }),
  });
  onTestFinished(() => store.close());
  await store.transact((tx) => tx.users.put({ id: 'ada' }));
  await Promise.all(Array.from({ length: 200 }, () => store.transact((tx) => tx.emit('Seen', { id: 'ada' }))));

  const timer = setInterval(() => (calls = 0), 1);
  onTestFinished(() => clearInterval(timer));
  isErasing = true;
  await eraseAsAdvised(store, { table: 'users', key: 'ada' });
  expect(callsMax).toBeGreaterThan(0);
  expect(callsMax).toBeLessThan(100);
});
