import { expect, it } from 'vitest';

import { table } from '../../../../../src/entries/index.js';
import { Job, testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';

it('keeps what a release retires, until a later release accounts for it in another way', async () => {
  const { open } = testCluster();
  const commands = { count: v1.commands.count };
  const first = {
    ...v1,
    tables: { ...v1.tables, tokens: v2.tables.tokens },
    commands: { ...v1.commands, grant: v2.commands.grant },
  };
  const jobs = table(Job.omit({ name: true }), { primaryKey: 'id' });
  const second = { release: 2, tables: { jobs }, commands, retired: ['jobs.name', 'tokens'] };
  let node = await open('n1', first);
  await node.run('add', { id: 'a', name: 'web' });
  await node.run('grant', 't');
  const deploy = async (release: object) => {
    await node.close();
    node = await open('n1', { ...release, activation: 'manual' });
    await node.activate();
  };
  await deploy({ ...second, previous: first });
  const forgetful = { release: 3, tables: { jobs, more: jobs }, commands, previous: second };
  await expect(deploy(forgetful)).rejects.toThrow('retired: ["jobs.name","tokens"]');
  await deploy({ ...first, release: 4, previous: second });
  const rows = await node.read((db) => [db.jobs.get('a'), db.tokens.get('t')]);
  expect(rows).toEqual([{ id: 'a', name: 'web' }, { id: 't' }]);
});

it.each<[string, (row: { id: string; name?: string }) => object]>([
  ['passes on', (row) => ({ ...row })],
  ['reads and passes on', (row) => ({ ...row, id: row.name === '' ? '' : row.id })],
  ['leaves out', ({ id }) => ({ id })],
])('does not activate a release whose step %s a field that it lacks', async (_, step) => {
  const { open } = testCluster();
  const first = await open('n1', v1);
  await first.run('add', { id: 'a', name: 'web' });
  await first.close();
  const jobs = table(Job.omit({ name: true }), { primaryKey: 'id' });
  const second = { release: 2, tables: { jobs }, commands: { count: v1.commands.count }, previous: v1 };
  const node = await open('n1', { ...second, migrate: { jobs: { 2: step } }, activation: 'manual' });
  await expect(node.activate()).rejects.toThrow('drop: ["jobs.name"]');
});
