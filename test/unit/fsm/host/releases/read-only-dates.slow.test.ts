import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { readAt, table } from '../../../../../src/entries/index.js';
import { expectMutableDates, expectReadOnlyDates } from '../../../../support/assertions/read-only-dates.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';

const tables = { loans: table(z.object({ id: z.int(), due: z.date() }), { primaryKey: 'id' }) };
const command = commandOn(tables);
const commands = {
  lend: command(z.int(), (tx, id) => void tx.loans.insert({ id, due: new Date(1) })),
  extend: command(z.int(), (tx, id) => {
    const { due } = tx.loans.getOrThrow(id);
    due.setTime(2);
    tx.loans.update(id, { due });
  }),
};
const v1 = { tables, commands, mode: 'production' } as const;
const v2 = { ...v1, release: 2, readOnlyDates: true };

it.each([false, true])('converts the existing Dates at each activation (folders: %s)', async (hasFolders) => {
  const { open, errors } = testCluster({ hasFolders });
  let node = await open('n1', v1);
  const loans = () => node.read((db) => [...db.loans.scan()]);
  await node.run('lend', 1);
  const lent = node.store.head;
  await node.close();

  node = await open('n1', { ...v2, previous: v1, activation: 'manual' });
  expectMutableDates(await loans());
  await node.activate();
  await node.run('lend', 2);
  expectReadOnlyDates(await loans());
  if (hasFolders) expectReadOnlyDates(await readAt(node.store, lent, (db) => db.loans.get(1)));
  await expect(node.run('extend', 1)).rejects.toThrow('read-only');
  await node.close();

  node = await open('n1', { ...v1, release: 3, previous: v2, activation: 'manual' });
  expectReadOnlyDates(await loans());
  await node.activate();
  expectMutableDates(await loans());
  expect(errors).toEqual([]);
});

it('gives a command the same outcome on nodes in different modes', async () => {
  const { open, errors } = testCluster({ hasFolders: false });
  const nodes = await Promise.all([open('n1', v2), open('n2', { ...v2, mode: 'development' })]);
  await nodes[0].run('lend', 1);
  for (const node of nodes) {
    await expect(node.run('extend', 1)).rejects.toThrow('read-only');
    expect(await node.read((db) => db.loans.get(1))).toEqual({ id: 1, due: new Date(1) });
  }
  expect(errors).toEqual([]);
});
