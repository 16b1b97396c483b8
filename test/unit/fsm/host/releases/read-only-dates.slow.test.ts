import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { readAt, table } from '../../../../../src/entries/index.js';
import { expectReadOnlyDates } from '../../../../support/assertions/read-only-dates.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';

const tables = { jobs: table(z.object({ id: z.string(), due: z.date() }), { primaryKey: 'id' }) };
const command = commandOn(tables);
const commands = {
  add: command(z.string(), (tx, id) => void tx.jobs.insert({ id, due: new Date(1) })),
  extend: command(z.string(), (tx, id) => {
    const { due } = tx.jobs.getOrThrow(id);
    due.setTime(2);
    tx.jobs.update(id, { due });
  }),
};
const v1 = { tables, commands, mode: 'production' } as const;

it.each([false, true])('keeps the Dates read-only through an activation (folders: %s)', async (hasFolders) => {
  const { open, errors } = testCluster({ hasFolders });
  let node = await open('n1', v1);
  await node.run('add', 'a');
  const added = node.store.head;
  await node.close();

  node = await open('n1', { ...v1, release: 2, previous: v1, activation: 'manual' });
  await node.activate();
  await node.run('add', 'b');
  expectReadOnlyDates(await node.read((db) => [...db.jobs.scan()]));
  if (hasFolders) expectReadOnlyDates(await readAt(node.store, added, (db) => db.jobs.get('a')));
  await expect(node.run('extend', 'a')).rejects.toThrow('read-only');
  expect(errors).toEqual([]);
});

it('gives a command the same outcome on nodes in different modes', async () => {
  const { open, errors } = testCluster({ hasFolders: false });
  const nodes = await Promise.all([open('n1', v1), open('n2', { ...v1, mode: 'development' })]);
  await nodes[0].run('add', 'a');
  for (const node of nodes) {
    await expect(node.run('extend', 'a')).rejects.toThrow('read-only');
    expect(await node.read((db) => db.jobs.get('a'))).toEqual({ id: 'a', due: new Date(1) });
  }
  expect(errors).toEqual([]);
});
