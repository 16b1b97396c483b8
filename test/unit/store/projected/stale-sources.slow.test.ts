import { join } from 'node:path';

import { openStore } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { events, keyed, totalsOf, users } from '../../../support/stores/payment-pipelines.js';

const folder = suiteFolder();

it('refuses reads of a background projection until the stale projection that it reads is rebuilt', async () => {
  const totals = totalsOf(keyed);
  const bySum = groupBy({ name: 'bySum', of: totals.tables, by: 'sum', measures: { n: count() } });
  const options = { tables: { users }, events, log: fileLog({ dir: join(folder, 'data') }) };
  const pay = async (projections: readonly (typeof totals)[]) => {
    await using store = await openStore({ ...options, projections });
    return (await store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 1 }))).offset;
  };
  await pay([totals]);
  await pay([]);
  await using reader = await openStore({ ...options, projections: [totals], readOnly: true });
  const report = await reader.project(bySum);
  expect(() => report.now().bySum.size).toThrow('table totals is not up to date at offset 2');

  await report.waitFor(await pay([totals]));
  expect([...report.now().bySum.scan()]).toEqual([{ sum: 3, n: 1 }]);
});
