import { statSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';
import { z } from 'zod';

import { editionOf } from '../../../../../src/core/edition.js';
import { commandOn } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { effects, table } from '../../../../../src/entries/index.js';
import { planMachine } from '../../../../../src/fsm/plan-machine.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';

const tables = { jobs: table(z.object({ id: z.string(), name: z.string().optional() }), { primaryKey: 'id' }) };
const command = commandOn(tables);
const commands = {
  add: command(z.string(), (tx, id) => void tx.jobs.insert({ id, name: 'web' })),
  clear: command(z.string(), (tx, id) => void tx.jobs.update(id, { name: undefined })),
};
const v1 = { tables, commands };
const v2 = { ...v1, release: 2, edition: 2027 };

const flags = [{ readOnlyDates: true }, { requireStableRows: true }, { requireFreshProjections: true }];

it.each([{ edition: 2027 }, { undefinedInPatch: 'refuse' }, ...flags])('createFsm refuses %j', (option) => {
  expect(() => createFsm({ ...v1, ...option })).toThrow('old entries would get new outcomes: use openNode');
});

it('applies the entries from before the first release as createFsm did', () => {
  const hosting = { isActive: false, propose: () => Promise.resolve(), wait: () => Promise.resolve() };
  expect(planMachine({ ...v2, edition: 2027.1 } as never, hosting).storeOptions).toMatchObject({
    undefinedInPatch: 'clear',
    readOnlyDates: false,
    requireStableRows: false,
    requireFreshProjections: false,
  });
});

it.each([false, true])('adopts and removes the edition with releases (folders: %s)', async (hasFolders) => {
  const { open, errors } = testCluster({ hasFolders });
  let node = await open('n1', v1);
  for (const id of ['a', 'b']) await node.run('add', id);
  await node.run('clear', 'a');
  await node.close();
  const names = () => node.read((db) => [...db.jobs.scan()].map(({ name }) => name));

  node = await open('n1', { ...v2, previous: v1, activation: 'manual' });
  await node.activate();
  await expect(node.run('clear', 'b')).rejects.toThrow("undefinedInPatch is 'refuse'");
  expect([await names(), editionOf(node.store)]).toEqual([[undefined, 'web'], 2027]);
  if (hasFolders) expect(node.store.retainedFrom).toBe(1);
  using fork = await node.store.fork({ tables });
  expect(editionOf(fork)).toBe(2027);
  await node.close();

  node = await open('n1', { ...v1, release: 3, previous: v2, activation: 'manual' });
  await node.activate();
  expect(await names()).toEqual([undefined, 'web']);
  await node.run('clear', 'b');
  expect([await names(), editionOf(node.store), errors]).toEqual([[undefined, undefined], undefined, []]);
});

it.each([
  [{ edition: 2027 }, 'the option edition is new'],
  [{ undefinedInPatch: 'refuse' }, 'the option undefinedInPatch is new'],
  [{ requireStableRows: true }, 'the option requireStableRows is new'],
])('refuses %j without a new release', async (option, reason) => {
  const { open } = testCluster({ hasFolders: true });
  const node = await open('n1', v1);
  await node.run('add', 'a');
  await node.close();
  await expect(open('n1', { ...v1, ...option })).rejects.toThrow(reason);
});

it('has a private folder, needs no retain, and requires an environment and a list to drop', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const events = { Done: z.object({}) };
  const mails = [effects({ name: 'mails', events, on: { Done: () => Promise.resolve() } })];
  const mailing = { ...v2, events, effects: mails, keep: { batches: 5 } };
  await expect(open('n1', mailing)).rejects.toMatchObject({ path: 'environment' });
  await expect(open('n1', { ...v2, drop: 'all' })).rejects.toMatchObject({ path: 'drop' });
  await (await open('n1', { ...mailing, environment: 'test' })).run('add', 'a');
  expect(statSync(join(root, 'n1')).mode & 0o777).toBe(0o700);
});
