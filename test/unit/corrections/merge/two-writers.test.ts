import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { openStore, table } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const tables = { items: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };

it('a dry run and the undo of a range see what another process has just committed', async () => {
  const medium = new BlockMedium();
  const log = (delayMs = 0) =>
    sharedLog(() => Promise.resolve(medium.open(delayMs === 0 ? undefined : { delayMs, random: () => 0.9 })), {
      name: 'test',
      writers: 'many',
    });
  await using a = await openStore({ tables, log: log(), retain: 'all' });
  await using b = await openStore({ tables, log: log(20), retain: 'all' });
  const insert = (id: number) => a.transact((tx) => tx.items.insert({ id }), { meta: { actor: 'ada' } });
  using fork = await b.fork();
  fork.transact((tx) => tx.items.insert({ id: 1 }));
  await insert(1);
  expect((await b.merge(fork, { dryRun: true })).conflicts).toMatchObject([{ kind: 'insert' }]);
  await insert(2);
  expect((await b.undo({ from: 1, actor: 'ada' }, { merge: true })).changes).toHaveLength(2);
});
