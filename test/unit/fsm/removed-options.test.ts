import { expect, it } from 'vitest';
import { z } from 'zod';

import { createFsm } from '../../../src/entries/fsm.js';
import { effects } from '../../../src/entries/index.js';
import { testCluster, v1 } from '../../support/state-machines/nodes.js';

const OF_012 = {
  edition: 2027.1,
  updateCopy: 'shallow',
  freezeRows: false,
  readOnlyDates: false,
  undefinedInPatch: 'clear',
  evenEmpty: false,
  erasures: 'warn',
  hideErased: false,
  incrementalErasure: false,
  inactiveReads: 'allow',
  privateFolders: false,
  requireStableRows: false,
  requireFreshProjections: false,
  requireRetain: false,
  requireEnvironment: false,
  requireSubscriptionEnvironment: false,
  requireDropList: false,
  requirePersonal: false,
};

it.each(Object.entries(OF_012))('a machine and a node have no option %s', async (path, value) => {
  const refusal = { code: 'DefinitionInvalid', path, message: expect.stringContaining('unknown option') };
  expect(() => createFsm({ ...v1, [path]: value })).toThrow(expect.objectContaining(refusal));
  await expect(testCluster().open('n1', { ...v1, [path]: value })).rejects.toMatchObject(refusal);
});

it('a machine and a node refuse to drop all', async () => {
  const { open } = testCluster();
  expect(() => createFsm({ ...v1, drop: 'all' as never })).toThrow("must not be 'all'");
  await expect(open('n1', { ...v1, drop: 'all' })).rejects.toMatchObject({ path: 'drop' });
});

it.each([
  [true, 'previous'],
  [{ edition: 2027 }, 'previous.edition'],
  [{ updateCopy: 'flat' }, 'previous.updateCopy'],
  [{ freezeRows: 1 }, 'previous.freezeRows'],
])('a machine refuses previous: %j', (previous, path) => {
  expect(() => createFsm({ ...v1, previous: previous as never })).toThrow(expect.objectContaining({ path }));
});

it('a node with effects needs an environment, but no retain', async () => {
  const { open } = testCluster({ hasFolders: true });
  const events = { Done: z.object({}) };
  const mails = [effects({ name: 'mails', events, on: { Done: () => Promise.resolve() } })];
  const mailing = { ...v1, events, effects: mails, keep: { batches: 5 } };
  await expect(open('n1', mailing)).rejects.toMatchObject({ path: 'environment' });
  const node = await open('n1', { ...mailing, environment: 'test' });
  expect((await node.run('add', { id: 'a', name: 'web' })).value).toBe('a');
});
