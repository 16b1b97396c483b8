import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { openStore, readAt } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { program } from '../../../compatibility/golden/generators/releases/rollback-9458382.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

it('does not trust its stored boundary after 0.9 has rebuilt a projection, and rebuilds nothing', async () => {
  const dir = join(testFolder(), 'data');
  cpSync(join(import.meta.dirname, '../../../compatibility/golden/rollback-9458382'), dir, { recursive: true });
  const options = { ...program(1), log: fileLog({ dir, fsync: 'never' }) };
  for (const head of [6, 7]) {
    await using store = await openStore(options);
    expect(store.head).toBe(head);
    await store.transact((tx) => tx.emit('Paid', { cents: 10_000 }));
    const totals = [1, 2, 3, 4, 5, 6, 7].map((offset) => readAt(store, offset, (db) => db.totals.get(1)?.cents));
    expect(await Promise.all(totals)).toEqual([1, 11, 111, 111, 1111, 1111, 11_111]);
  }
  await using auditor = await openStore({ ...options, readOnly: true, projectionPast: 'recorded' });
  expect(await readAt(auditor, 5, (db) => db.totals.get(1)?.cents)).toBe(2222);
});
