import { expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { projection, table } from '../../../../../src/entries/index.js';
import type { Event, Row, Tx } from '../../../../random/model/harness/store-types.js';
import { released } from '../../../../support/state-machines/deploys.js';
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
    node = await open('n1', release);
    await released(node);
  };
  await deploy({ ...second });
  const forgetful = { release: 3, tables: { jobs, more: jobs }, commands };
  await expect(deploy(forgetful)).rejects.toThrow('retired: ["jobs.name","tokens"]');
  await deploy({ ...first, release: 4 });
  const rows = await node.read((db) => [db.jobs.get('a'), db.tokens.get('t')]);
  expect(rows).toEqual([{ id: 'a', name: 'web' }, { id: 't' }]);
});

it.each(['retired', 'drop'])('does not fold a projection again without an event type in `%s`', async (option) => {
  const { open } = testCluster({ hasFolders: true });
  const Member = z.object({ id: z.string() });
  const Joined = (tx: Tx, { data }: Event) => void tx['members']!.put(data);
  const Banned = (tx: Tx, { data }: Event) => void tx['members']!.delete(data['id'] as string);
  const tables = { members: table(Member, { primaryKey: 'id' }) };
  const folding = (events: object, options: object) => ({
    ...v1,
    events,
    projections: [projection({ name: 'members', events, tables, ...options } as never)],
  });
  const events = { Joined: Member, Banned: Member };
  const ban = commandOn(v1.tables, events)(Member, (tx, eve) => void [tx.emit('Joined', eve), tx.emit('Banned', eve)]);
  const first = { ...folding(events, { on: { Joined, Banned } }), commands: { ban } };
  const old = await open('n1', first);
  await old.run('ban', { id: 'eve' });
  await old.close();
  const deploy = (options: object) => {
    const second = folding({ Joined: Member }, { on: { Joined }, ...options });
    return open('n1', { ...second, release: 2, rebuild: 'online', [option]: ['Banned'] });
  };
  const refused = await deploy({});
  await expect(released(refused)).rejects.toMatchObject({ cause: { reason: 'EventsRetired', event: 'Banned' } });
  await refused.close();
  const node = await deploy({ keepRows: true });
  await node.waitForRelease();
  expect(await node.read((db) => (db as unknown as Tx)['members']!.get('eve'))).toBeUndefined();
});

it('refuses a release that loses values of a field that it defines', async () => {
  const { open } = testCluster();
  const text = z.string().optional();
  const releaseWith = (name: string, options?: object) => {
    const card = z.object({ t: z.literal('card'), [name]: text });
    const pay = z.union([card, z.object({ t: z.literal('bank'), ref: text })]);
    const User = z.object({ id: z.string(), mail: text, pay });
    const tables = { users: table(User, { primaryKey: 'id', ...options }) };
    return { tables, commands: { put: commandOn(tables)(User, (tx, row) => void tx.users.put(row)) } };
  };
  const first = { ...releaseWith('ref'), release: 1 };
  let node = await open('n1', first);
  await node.run('put', { id: 'a', mail: 'm', pay: { t: 'card', ref: 'r' } });
  const deploy = async (release: object) => {
    await node.close();
    node = await open('n1', { ...release, release: 2 });
    await released(node);
  };
  const forgetful = { users: { 2: ({ id, pay }: Row) => ({ id, pay }) } };
  await expect(deploy({ ...first, migrate: forgetful })).rejects.toThrow('users.mail is stored, but the new');
  await expect(deploy(releaseWith('token'))).rejects.toThrow('users.pay.ref is stored in a branch');
  await deploy(releaseWith('token', { fields: { 'pay.token': { aliases: ['ref'] } } }));
  const row = await node.read((db) => (db as unknown as Tx)['users']!.get('a'));
  expect(row).toEqual({ id: 'a', mail: 'm', pay: { t: 'card', token: 'r' } });
});

it.each<[string, (row: { id: string; name?: string }) => object]>([
  ['passes on', (row) => ({ ...row })],
  ['reads and passes on', (row) => ({ ...row, id: row.name === '' ? '' : row.id })],
  ['leaves out', ({ id }) => ({ id })],
])('refuses a release whose step %s a field that it lacks', async (_, step) => {
  const { open } = testCluster();
  const first = await open('n1', v1);
  await first.run('add', { id: 'a', name: 'web' });
  await first.close();
  const jobs = table(Job.omit({ name: true }), { primaryKey: 'id' });
  const second = { release: 2, tables: { jobs }, commands: { count: v1.commands.count } };
  const node = await open('n1', { ...second, migrate: { jobs: { 2: step } } });
  await expect(released(node)).rejects.toThrow(/values of name, which are lost|drop: \["jobs.name"\]/);
});

it('does not repair a projection without a retired field of an event', async () => {
  const { open } = testCluster({ hasFolders: true });
  const Member = z.object({ id: z.string(), mail: z.string().optional() });
  const on = { Joined: (tx: Tx, { data }: Event) => void tx['members']!.put(data) };
  const tables = { members: table(Member, { primaryKey: 'id' }) };
  const folding = (events: object) => ({
    ...v1,
    events,
    projections: [projection({ name: 'members', events: events as never, tables, on: on as never })],
  });
  const join = commandOn(v1.tables, { Joined: Member })(Member, (tx, data) => void tx.emit('Joined', data));
  const first = { ...folding({ Joined: Member }), commands: { join } };
  const ada = { id: 'ada', mail: 'ada@example.org' };
  const old = await open('n1', first);
  await old.run('join', ada);
  await old.close();
  const second = { ...folding({ Joined: Member.omit({ mail: true }) }), retired: ['Joined.mail'] };
  const node = await open('n1', { ...second, release: 2 });
  await expect(released(node)).rejects.toThrow('the retired values of Joined.mail');
  const adaIn = (db: unknown) => (db as Tx)['members']!.get('ada');
  await expect(node.read(adaIn, { timeoutMs: 1000 })).rejects.toThrow('the retired values of Joined.mail');
  await node.close();
  expect(await (await open('n1', first)).read(adaIn)).toEqual(ada);
});
