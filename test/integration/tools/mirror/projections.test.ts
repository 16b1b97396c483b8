// The rows of a projection can change without any batch that has those changes.
import { expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, projection, table } from '../../../../src/entries/index.js';
import { idle } from '../../../support/async/background-work.js';
import { folderIn, suiteFolder } from '../../../support/folders/temporary-folders.js';
import { mirrorSite } from '../../../support/mirror/mirror-site.js';

const dir = suiteFolder();

const row = z.object({ id: z.string() });
const tables = { users: table(row, { primaryKey: 'id' }) };
const chosen = { tables: ['labels'] } as never;

const labels = (version: number) =>
  projection({
    name: 'labels',
    version,
    sources: tables,
    tables: { labels: table(row, { primaryKey: 'id' }) },
    on: { changes: { users: (tx, { key }) => void tx.labels.put({ id: `${key} ${version}` }) } },
  });

it('copies the rows again if a state machine has run with another version of a projection', async () => {
  const site = mirrorSite({ dir });
  const commands = { add: commandOn(tables)(z.string(), (tx, id) => void tx.users.put({ id })) };
  for (const version of [1, 2]) {
    const fsm = createFsm({ tables, commands, projections: [labels(version)], lineage: 'one' });
    const entries = [...fsm.setupEntries({ at: 1 }), fsm.encode('add', 'ada', { at: 1 })];
    for (const [i, data] of entries.entries()) fsm.apply({ index: i + 1, term: 1, data });
    await site.once(fsm.store, chosen);
    expect(await site.sql('select id from labels')).toEqual([`ada ${version}`]);
  }
});

it('compares the rows of a projection that follows a store after an erasure', async () => {
  const site = mirrorSite({ dir: folderIn(dir) });
  using store = createStore({ tables });
  store.transact((tx) => ['ada lovelace', 'bob'].map((id) => tx.users.put({ id })));
  using follower = await store.project(labels(1));
  await site.once(follower, chosen);
  const { offset } = await store.erase({ table: 'users', key: 'ada lovelace' });
  await follower.waitFor(offset);
  await idle();
  await site.once(follower, chosen);
  expect(await site.sql('select id from labels')).toEqual(['bob 1']);
});
