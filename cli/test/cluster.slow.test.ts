import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

import * as t from 'io-ts';
import { effects, openStore, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openControlSocket } from 'memoir/control';
import { openNode, type MemberStatus } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished, vi } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { modulePath } from './support/everything-store.js';
import { memoir, valuesIn } from './support/memoir.js';

const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const v1 = { tables, commands: { add: commandOn(tables)(t.string, (tx, id) => void tx.jobs.put({ id })) } };
const failure = (code: number, text: string) => ({ code, err: expect.stringContaining(text) });

/** The leader `a` has a state folder, and `b` has none. */
async function twoNodes(release = v1) {
  const cluster = localCluster();
  const start = async (id: string, definitions: object = {}) => {
    const dir = testFolder();
    const folder = id === 'a' && { log: fileLog({ dir }) };
    const node = await openNode({
      ...release,
      ...definitions,
      ...folder,
      environment: 'test',
      consensus: cluster.member(id),
      onError: () => undefined,
    });
    const control = await openControlSocket(node, { dir });
    onTestFinished(() => control.close().then(() => node.close()));
    await node.run('add', id);
    return { node, dir, run: (...args: string[]) => memoir('cluster', dir, ...args) };
  };
  const a = await start('a');
  const b = await start('b');
  const running = { state: 'running', lag: 0, isReachable: true };
  for (const { node } of [a, b]) await expect.poll(() => node.status().members).toMatchObject([running, running]);
  return { cluster, a, b, start };
}

it('shows the members, and marks the list as old without a leader', async () => {
  const { cluster, b } = await twoNodes();
  expect(await b.run()).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^a +leader +running +0 +1 \([\da-f]{8}\) +active +\S+ ms$/m),
  });
  const { node: version } = process.versions;
  expect((await b.run()).out).toContain(`Node.js  a ${version}, b ${version}\n`);
  cluster.elect(undefined);
  expect(await b.run()).toMatchObject({ ...failure(1, 'no leader'), out: expect.stringContaining('out of date') });
  expect(valuesIn(await b.run('--json'))).toMatchObject([{ id: 'b', leader: null, hasCurrentMembers: false }]);
});

it('names the problems of other members, and accepts missing fields', async () => {
  const { a } = await twoNodes();
  const status = a.node.status();
  const withMember = (fields: Partial<MemberStatus>) => {
    const members = [
      ...status.members,
      { id: 'c', isVoter: true, isReachable: true, state: 'running' as const, ...fields },
    ];
    vi.spyOn(a.node, 'status').mockReturnValue({ ...status, members });
    return a.run();
  };
  expect(await withMember({})).toMatchObject({ code: 0, out: expect.stringMatching(/^c +voter +running( +\?){4}$/m) });
  expect(await withMember({ isReachable: false })).toMatchObject(failure(10, 'c is unreachable'));
  expect(await withMember({ halted: 'disk full' })).toMatchObject(failure(10, 'c: disk full'));
  expect(await withMember({ state: 'stale', problem: 'it hangs' })).toMatchObject(failure(10, 'because it hangs'));
  expect(await withMember({ waitingFor: 'history' })).toMatchObject(failure(10, 'waiting for history'));
});

it('shows for whom a deploy waits, and fails if the deploy has', async () => {
  const { a, b, start } = await twoNodes();
  expect((await a.run()).out).toContain(`deploy   release 1 (${a.node.status().releaseId}) is complete\n`);
  await b.node.close();
  const upgraded = await start('b', { release: 2, tables: { ...tables, more: tables.jobs } });
  const { releaseId } = upgraded.node.status();
  const waiting = { code: 0, out: expect.stringContaining(`deploy   release 2 (${releaseId}) waits until a stops\n`) };
  for (const { run } of [a, upgraded]) await expect.poll(() => run()).toMatchObject(waiting);
  expect(valuesIn(await a.run('--json'))).toMatchObject([{ activation: { awaited: ['a'] }, problems: [] }]);

  const activation = { release: 2, state: 'failed', awaited: [], problem: 'a row is invalid' } as const;
  vi.spyOn(a.node, 'status').mockReturnValue({ ...a.node.status(), activation });
  expect(await a.run()).toMatchObject(failure(1, 'the deploy of release 2 has failed: a row is invalid'));
});

it('transfers the leadership, and refuses what the consensus library lacks', async () => {
  const { a, b } = await twoNodes();
  expect(await a.run('transfer', 'b')).toMatchObject(failure(2, 'cannot choose the next leader'));
  expect(await a.run('remove', 'b', '--yes')).toMatchObject(failure(2, 'has no `remove`'));
  expect(await b.run('transfer')).toMatchObject(failure(1, 'run it on a'));
  expect(await a.run('transfer')).toMatchObject({ code: 0, out: 'the leader is b\n' });
});

it('stops waiting for a node that does not answer', async () => {
  const { a } = await twoNodes();
  vi.spyOn(a.node, 'read').mockReturnValue(new Promise(() => undefined));
  expect(await a.run('delete-history', '1', '--yes', '--timeout', '0.01')).toMatchObject(
    failure(1, 'may still perform'),
  );
});

it('restores a snapshot file only on the leader, and only when confirmed', async () => {
  const { a, b } = await twoNodes();
  const backup = relative('', join(testFolder(), 'snapshot'));
  writeFileSync(backup, await a.node.store.snapshot().toBytes());
  await a.node.run('add', 'later');
  expect(await b.run('restore', backup, '--yes')).toMatchObject(failure(1, 'run it on a'));
  expect(await a.run('restore', testFolder(), '--yes')).toMatchObject(failure(3, 'no memoir data'));
  expect(await a.run('restore', backup)).toMatchObject(failure(2, 'add --yes'));
  expect(await b.node.read((db) => db.jobs.size)).toBe(3);
  expect(await a.run('restore', backup, '--yes')).toMatchObject({ code: 0, err: '' });
  expect(await b.node.read((db) => db.jobs.size)).toBe(2);
  expect((await a.run()).out).toContain('leader   a');
});

it('manages consumers through a node, and refuses import', async () => {
  const { node, dir } = (await twoNodes()).a;
  node.store.changes({ name: 'search', from: 'now' }).subscribe().unsubscribe();
  const { offset } = await node.run('add', 'c');
  expect(await memoir('consumers', dir, 'seek', 'search', '--after', String(offset))).toMatchObject({ code: 0 });
  expect(valuesIn(await memoir('consumers', dir, '--json'))).toMatchObject([{ name: 'search', offset }]);
  const file = join(testFolder(), 'pairs.csv');
  writeFileSync(file, 'a,b\nx,1\n');
  expect(await memoir('import', dir, 'pairs', file, '--definitions', modulePath)).toMatchObject(
    failure(1, 'takes no import'),
  );
});

it('undoes a batch through the leader, and names the leader on another node', async () => {
  const { cluster, a, b } = await twoNodes();
  const offset = String((await a.node.run('add', 'wrong')).offset);
  expect(await memoir('undo', a.dir, offset, '--dry-run')).toMatchObject({
    code: 0,
    out: expect.stringContaining('wrong'),
  });
  cluster.elect('b');
  expect(await memoir('undo', a.dir, offset)).toMatchObject(failure(1, 'only the leader can do this, which is b'));
  cluster.elect('a');
  expect(await memoir('undo', a.dir, offset)).toMatchObject({
    code: 0,
    out: expect.stringContaining('1 row restored'),
  });
  expect(await b.node.read((db) => db.jobs.has('wrong'))).toBe(false);
  expect(b.node.store.lastBatch()!.meta).toMatchObject({ actor: 'memoir undo' });
  expect((await memoir('undo', a.dir, offset)).err).toContain('--merge');
});

it('deletes history when confirmed, and waits for subscribers unless it is forced', async () => {
  const { a, b } = await twoNodes();
  a.node.store.changes({ name: 'search', from: 'now' }).subscribe().unsubscribe();
  const { offset } = await a.node.run('add', 'c');
  const run = (...flags: string[]) => a.run('delete-history', String(offset), ...flags);
  expect(await run('--force')).toMatchObject(failure(2, 'add --yes'));
  expect((await run('--yes', '--timeout', '0.5')).err).toContain('"search" on a');
  expect((await a.run('delete-history', '999', '--yes')).err).toContain('999');
  expect(a.node.store.retainedFrom).toBe(1);
  expect(await run('--yes', '--force')).toMatchObject({ code: 0, err: '' });
  for (const { node } of [a, b]) expect(node.store.retainedFrom).toBe(offset + 1);
});

it('resumes an effect after a restore, from a time', async () => {
  const events = { Added: t.strict({ id: t.string }) };
  const sent: string[] = [];
  const emails = effects({ name: 'emails', events, on: { Added: ({ data }) => void sent.push(data.id) } });
  const add = commandOn(tables, events)(t.string, (tx, id) => void tx.emit('Added', { id }));
  const { a, b } = await twoNodes({ tables, events, commands: { add }, effects: [emails] } as never);
  await a.node.effects.idle();
  await a.node.restore(await a.node.store.snapshot().toBytes());
  await a.node.run('add', 'skipped');
  const from = a.node.store.lastBatch()!.at + 1;
  await expect.poll(() => Date.now()).toBeGreaterThan(from);
  await a.node.run('add', 'sent');
  expect(await b.run('resume', 'other', '--from', 'latest')).toMatchObject(failure(2, 'other'));
  expect(await b.run('resume', 'emails', '--from', new Date(from).toISOString())).toMatchObject({ code: 0, err: '' });
  await a.node.effects.idle();
  expect(sent).toEqual(['a', 'b', 'sent']);
});

it('refuses the socket of a store', async () => {
  const dir = testFolder();
  await using store = await openStore({ tables, log: fileLog({ dir }) });
  await using _control = await openControlSocket(store, { dir });
  expect(await memoir('cluster', dir)).toMatchObject(failure(2, 'not a node'));
});

it.each([
  ['status', 1, 'no node is listening'],
  ['remove', 2, 'needs the id'],
  ['restore backup --force', 2, 'only for remove and delete-history'],
  ['status 2', 2, 'takes no argument'],
  ['status --binary raftd', 2, 'only for recover'],
  ['resume emails', 2, 'needs --from'],
  ['status --from latest', 2, 'only for resume'],
  ['delete-history yesterday', 2, 'needs the offset'],
  ['recover', 2, 'add --yes'],
])('reports a mistake in "%s"', async (line, code, text) => {
  expect(await memoir('cluster', testFolder(), ...line.split(' '))).toMatchObject(failure(code, text));
});
