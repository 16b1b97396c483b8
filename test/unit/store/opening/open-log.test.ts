import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';

const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };

it('openStore with waitForLock waits until the log is closed elsewhere', async () => {
  const dir = testFolder();
  const log = fileLog({ dir });
  const old = await openStore({ tables, log });
  await expect(openStore({ tables, log, waitForLock: 150 })).rejects.toMatchObject({ code: 'LogLocked' });
  const opening = openStore({ tables, log, waitForLock: 10_000 });
  await old.transact((tx) => tx.tasks.insert({ id: 'last' }));
  await old.close();
  const next = await opening;
  expect(next.now().tasks.has('last')).toBe(true);
  await next.close();
});

it('openStore rejects a negative waitForLock', async () => {
  const log = fileLog({ dir: 'nowhere' });
  await expect(openStore({ tables, log, waitForLock: -1 })).rejects.toMatchObject({ code: 'DefinitionInvalid' });
});
