import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { retry } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { effects, event, projection, readAt, schedule, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { replay } from '../../../../../src/entries/replay.js';
import { sessionTables } from '../../../../../src/entries/server.js';
import { Leadership } from '../../../../../src/fsm/node/leader/leadership.js';
import { filesWith } from '../../../../support/folders/folder-contents.js';
import { atSwitch, compactAll, onRequest } from '../../../../support/state-machines/erasing-nodes.js';
import { hashesOf, idsOf, Job, testCluster, v1, v2, type TestNode } from '../../../../support/state-machines/nodes.js';
import { eraseAsAdvised, refusedPlaces } from '../../../../support/stores/erase-as-advised.js';

const PATIENT = { timeout: 20_000 };
const ADA = { table: 'jobs', key: 'ada' } as const;
const NAME = { fields: { name: 'erased' } };
const NAME_AND_SEEN = { ...NAME, eraseIn: [{ place: 'projection:seen', by: 'id' }] };
const job = (id: string) => ({ id, name: `${id}@example.org` });
const namesAt = (node: TestNode, index: number) =>
  readAt(node.store, node.offsetOf(index), (db) => Array.from(db.jobs.scan(), ({ name }) => name));
const failure = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });

const events = { Added: event(Job, { personal: { table: 'jobs', key: 'id', fields: { name: 'erased' } } }) };
const add = commandOn(v1.tables, events)(Job, (tx, one) => void tx.emit('Added', tx.jobs.put(one)));
const emitting = { ...v1, events, commands: { add } };
const seen = (version: number, check = (): void => undefined) =>
  projection({
    name: 'seen',
    version,
    events,
    tables: { seen: table(Job, { primaryKey: 'id' }) },
    on: { Added: (tx, { data }) => void (check(), tx.seen.put(data)) },
  });

type Seen = Record<'seen', { scan(): Iterable<{ name: string }> }>;

/** Three nodes with the jobs of ada and bob. */
async function started(release: object = v1) {
  const test = testCluster({ hasFolders: true });
  const nodes = await test.openThree(release);
  const [n1, n2, n3] = nodes;
  await n1.run('add', job('ada'));
  const { index } = await n2.run('add', job('bob'));
  const copies = () =>
    ['n1', 'n2', 'n3'].flatMap((id) => readdirSync(join(test.root, id)).filter((name) => name.startsWith('erasure-')));
  async function expectErased(...all: readonly TestNode[]): Promise<void> {
    expect([filesWith('ada@', test.root), copies()]).toEqual([[], []]);
    await expect.poll(async () => (await hashesOf(...all)).size, PATIENT).toBe(1);
    for (const node of all) expect(await namesAt(node, index)).toEqual(['erased', 'bob@example.org']);
  }
  return { ...test, nodes, n1, n2, n3, index, copies, expectErased };
}

const whenPurged = (node: TestNode) =>
  expect.poll(() => node.status().members.filter(({ erasedBefore }) => erasedBefore).length, PATIENT).toBe(3);

it('erases from rows, events, records and projections of all nodes, and loses no concurrent command', async () => {
  const release = { ...emitting, projections: [seen(1)], record: true };
  const { n1, n2, n3, open, root, errors, expectErased } = await started(release);
  const inMemory = await open('memory', { ...release, log: undefined });
  await n1.run('add', { id: 'ada', name: 'ada@new.example' });
  writeFileSync(join(root, 'n2/snapshot-0000000000000002.avro.aside'), 'ada@example.org');
  const done = new AbortController();
  let count = 2;
  const writers = [n1, n2, inMemory].map(async (node) => {
    for (; !done.signal.aborted; await sleep(5)) await node.run('add', job(`user${count++}`), { timeoutMs: 60_000 });
  });
  const receipt = await n1
    .erase(ADA, { ...NAME, eraseIn: [{ place: 'command:add', by: 'id' }], meta: { actor: 'clerk' } })
    .finally(() => done.abort());
  await Promise.all(writers);
  expect(receipt).toMatchObject({ kept: [], refolded: ['seen'], offset: n2.store.lastErasure });
  expect(receipt.notReached.join()).toMatch(/backups.*subscriptions/);
  expect((await n2.store.batch(receipt.offset)).meta).toMatchObject({ actor: 'clerk', erases: ADA });
  await n3.close();
  await expectErased(n1, n2, await open('n3', release), await open('n4', release));
  expect([(await idsOf(inMemory)).length, (await hashesOf(n1, inMemory)).size, errors]).toEqual([count, 1, []]);
});

it('erases several rows with one switch, or none, and loses no concurrent command', async () => {
  const { n1, n2, n3, open, root, errors } = await started();
  for (const id of ['eve', 'zoe']) await n1.run('add', job(id));
  const { lineage, head } = n1.store;
  const rows = [
    ADA,
    { ...ADA, key: 'eve', fields: { name: 'gone' } },
    { ...ADA, key: 'zoe', fields: undefined as never },
  ];
  await expect(n1.erase([...rows, { ...ADA, key: 'nobody' }], NAME)).rejects.toMatchObject({ code: 'RowNotFound' });
  await expect(n1.erase([{ ...ADA, dryRun: true } as typeof ADA])).rejects.toMatchObject({ code: 'OptionInvalid' });
  const offsets = [1, 2, 3].map((count) => ({ isFound: true, offset: head + count }));
  expect(await n1.erase(rows, { ...NAME, dryRun: true })).toMatchObject(offsets);
  expect([await n1.erase([]), n1.store.lineage, n1.store.head]).toEqual([[], lineage, head]);

  let waiting: Promise<unknown> | undefined;
  atSwitch(n1, (propose) => {
    waiting = Promise.all([n1, n2].map((node) => node.run('count', null, { timeoutMs: 60_000 })));
    return propose();
  });
  expect(await n1.erase(rows, NAME)).toMatchObject(offsets);
  await waiting;
  expect(['ada@', 'eve@', 'zoe@'].flatMap((text) => filesWith(text, root))).toEqual([]);
  await n3.close();
  const all = [n1, n2, await open('n3'), await open('n4')];
  expect([(await hashesOf(...all)).size, errors]).toEqual([1, []]);
  for (const node of all)
    expect(await namesAt(node, node.indexOf(head))).toEqual(['erased', 'bob@example.org', 'gone', 'erased']);
});

it('continues effects, timers and named subscriptions', async () => {
  const sent = new Set<string>();
  const email = effects({ name: 'email', events, on: { Added: ({ data }) => void sent.add(data.name) } });
  const remind = commandOn(v1.tables, events)(Job, (tx, one) => schedule(tx, 'Added', one, { at: tx.at + 600_000 }));
  const release = { ...emitting, commands: { add, remind }, effects: [email], subscriptions: ['broker', 'search'] };
  const { n1, n2, skews, errors } = await started({ ...release, environment: 'test', clockSkewMax: 1e9 });
  function subscribe(node: TestNode, options: object, onMessage: (text: string) => unknown) {
    const messages = node.store.changes(options as { name: string }).pipe(retry({ delay: 10 }));
    const subscription = messages.subscribe(({ changes, events: all, marker, ack }) => {
      onMessage(JSON.stringify([marker, changes, all]));
      ack();
    });
    onTestFinished(() => subscription.unsubscribe());
    return subscription;
  }
  const got = { broker: '', local: '', search: '' };
  const listen = (node: TestNode, name: keyof typeof got) =>
    subscribe(node, { name, events: ['Added'], from: 1 }, (text) => (got[name] += text));
  listen(n1, 'broker');
  const local = listen(n2, 'local');
  subscribe(n1, { name: 'search', tables: ['jobs'], initial: true }, (text) => (got.search += text));
  await expect.poll(() => Object.values(got).every((text) => text.includes('bob@')), PATIENT).toBe(true);
  local.unsubscribe();
  await n1.run('add', job('pending'));
  await n1.run('remind', job('ada'));

  await n1.erase(ADA, NAME);
  got.local = '';
  listen(n2, 'local');
  await n2.run('add', job('zoe'));
  await expect.poll(() => Object.values(got).every((text) => /pending@.*zoe@/.test(text)), PATIENT).toBe(true);
  expect([got.local.includes('bob@'), got.search.includes('erased')]).toEqual([false, true]);
  for (const id of ['n1', 'n2', 'n3']) skews.set(id, 600_000);
  // A batch makes the leader look at its clock.
  await n1.run('add', job('zoe'));
  await expect.poll(() => [...sent].slice(-2), PATIENT).toEqual(['zoe@example.org', 'erased']);
  expect(errors).toEqual([]);
});

it('erases what an earlier release wrote, and makes a backup replace its files each time', async () => {
  const { open, root, errors } = testCluster({ hasFolders: true });
  const old = await open('n1');
  const { index } = await old.run('add', job('eve'));
  for (const id of ['ada', 'bob']) await old.run('add', job(id));
  await old.close();
  const node = await open('n1', v2);
  await node.waitForRelease();
  const backUp = () => fileLog({ dir: join(root, 'n1') }).updateBackup(join(root, 'backup'));
  await backUp();
  const steps = [() => node.erase(ADA), () => node.deleteHistory(index), () => node.erase({ ...ADA, key: 'bob' })];
  for (const step of steps) {
    await step();
    expect(await backUp()).toMatchObject({ isReplaced: true });
  }
  await node.restore(fileLog({ dir: join(root, 'backup') }));
  expect([filesWith('ada@', root), filesWith('bob@', root), await idsOf(node), errors]).toEqual([[], [], ['eve'], []]);
});

it('erases from a projection that is yet to be rebuilt', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const previous = { ...emitting, projections: [seen(1)] };
  const old = await open('n1', previous);
  await old.run('add', job('ada'));
  await old.close();
  let isBroken = true;
  const projections = [seen(2, () => expect(isBroken).toBe(false))];
  const release = { ...emitting, release: 2, projections, rebuild: 'online' };
  const node = await open('n1', release);
  await expect(node.waitForRebuilds()).rejects.toMatchObject({ code: 'ProjectionStale' });
  await eraseAsAdvised(node, ADA, NAME_AND_SEEN);
  expect([filesWith('ada@', root), node.status().rebuilds?.length]).toEqual([[], 1]);
  await node.close();
  isBroken = false;
  await (await open('n1', release)).waitForRebuilds();
});

it('continues an online build after the erasure, on every member', async () => {
  const previous = { ...emitting, projections: [seen(1)] };
  const { open, nodes, root } = await started(previous);
  let isBroken = true;
  const projections = [seen(2, () => expect(isBroken).toBe(false))];
  const release = { ...emitting, release: 2, projections, rebuild: 'online' };
  for (const node of nodes) await node.close();
  const all = await Promise.all(['n1', 'n2', 'n3'].map((id) => open(id, release)));
  const leader = () => all.find((node) => node.status().leader === node.consensus.id);
  await expect.poll(() => leader()?.status().rebuilds, PATIENT).toMatchObject([{ state: 'failed' }]);
  await eraseAsAdvised(leader()!, ADA, NAME_AND_SEEN);
  isBroken = false;
  for (const node of all) {
    await expect.poll(() => node.status().rebuilds, PATIENT).toBeUndefined();
    const names = node.store.read((db) => Array.from((db as unknown as Seen).seen.scan(), ({ name }) => name));
    expect(names).toEqual(['erased', 'bob@example.org']);
  }
  expect(filesWith('ada@', root)).toEqual([]);
});

it('does not mistake an index or a term for personal data', async () => {
  const { open, errors } = testCluster({ hasFolders: true });
  const tables = { jobs: table(z.object({ id: z.int() }), { primaryKey: 'id' }) };
  const node = await open('n1', {
    tables,
    commands: { add: commandOn(tables)(z.int(), (tx, id) => void tx.jobs.put({ id })) },
  });
  await node.run('add', 1);
  const erase = () => node.erase({ table: 'jobs', key: 1 as never });
  expect([await erase(), await erase()]).toMatchObject([{ isFound: true }, { isFound: false }]);
  expect(errors).toEqual([]);
});

it('is refused before it pauses writes', async () => {
  const { n1, copies } = await started();
  await n1.run('add', { id: 'ada@example.org', name: '' });
  const { lineage } = n1.store;
  const pause = vi.spyOn(Leadership.prototype, 'pause');
  onTestFinished(() => pause.mockRestore());
  expect(await refusedPlaces(n1.erase(ADA, NAME))).toMatchObject({ 'jobs.id': 'keep' });
  expect([pause.mock.calls, copies(), n1.store.lineage]).toEqual([[], [], lineage]);
  await n1.erase(ADA, { ...NAME, keep: ['jobs'] });
  expect(pause).toHaveBeenCalled();
});

it('changes nothing in a dry run, on a follower, or for wrong arguments', async () => {
  const { n1, n2, index, copies } = await started();
  const { lineage } = n1.store;
  expect((await n1.erase(ADA, { dryRun: true })).preview).toHaveLength(1);
  await expect(n2.erase(ADA)).rejects.toMatchObject(failure('LogRefused', 'which is n1'));
  await expect(n1.erase(ADA, { feilds: {} } as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
  await expect(n1.erase({ ...ADA, key: 'nobody' }, NAME)).rejects.toMatchObject({ code: 'RowNotFound' });
  expect(copies()).toEqual([]);
  await n2.run('add', job('zoe'));
  expect([n1.store.lineage, (await namesAt(n1, index))[0]]).toEqual([lineage, 'ada@example.org']);
});

it('refuses a leader that has less history than a member, and a member that is down', async () => {
  const { cluster, n1, open } = await started();
  await n1.store.saveSnapshot();
  await n1.run('count', null);
  await n1.store.saveSnapshot();
  await compactAll(n1);
  // A node without a folder takes its state from the snapshot.
  const late = await open('late', { ...v1, log: undefined });
  await idsOf(late);
  cluster.elect('late');
  await expect(late.erase(ADA)).rejects.toMatchObject(failure('LogRefused', 'which the leader lacks'));
  await late.close();
  cluster.elect('n1');
  await expect.poll(() => n1.status().members.at(-1)?.isReachable, PATIENT).toBe(false);
  await expect(n1.erase(ADA)).rejects.toMatchObject(failure('LogRefused', 'start or remove late'));
});

it.each([
  ['the call is aborted', 'WaitAborted'],
  ['the leader changes', 'LogRefused'],
])('changes nothing, and removes its copies, if %s before the switch', async (what, code) => {
  const { cluster, n1, n2, copies } = await started();
  const aborting = new AbortController();
  let isDue = true;
  onRequest(n2, (kind) => {
    if (kind !== 'read-history' || !isDue) return;
    isDue = false;
    if (what === 'the call is aborted') aborting.abort();
    else cluster.elect('n3');
  });
  await expect(n1.erase(ADA, { signal: aborting.signal })).rejects.toMatchObject(failure(code, 'nothing was erased'));
  await n2.run('add', job('zoe'));
  expect(await idsOf(n1)).toEqual(['ada', 'bob', 'zoe']);
  await expect.poll(copies, PATIENT).toEqual([]);
});

it('returns the receipt if the leader changes during a switch that is committed', async () => {
  const { cluster, nodes, n1, expectErased } = await started();
  atSwitch(n1, async (propose) => {
    await propose();
    cluster.elect('n2');
    throw new Error('the leadership was lost');
  });
  expect(await n1.erase(ADA, NAME)).toMatchObject({ isFound: true });
  await expectErased(...nodes);
});

it('proposes the switch again if the consensus library fails once', async () => {
  const { nodes, n1, expectErased } = await started();
  atSwitch(n1, () => Promise.reject(new Error('no answer')));
  await n1.erase(ADA, NAME);
  await expectErased(...nodes);
});

it('erases on nodes without a folder, also from the snapshots of the consensus library', async () => {
  const { openThree, open, errors } = testCluster();
  const nodes = await openThree();
  const { index } = await nodes[1].run('add', job('ada'));
  await compactAll(nodes[0]);
  await nodes[0].erase(ADA, NAME);
  for (const node of nodes) expect(await namesAt(node, index)).toEqual(['erased']);
  for (const node of nodes) await node.close();
  const again = await open('n2');
  expect([await again.read((db) => db.jobs.get('ada')?.name), errors]).toEqual(['erased', []]);
});

it('reports OutcomeUnknown if a member stops midway; that member finishes the erasure on restart', async () => {
  const { n1, n2, n3, open, root, errors, expectErased } = await started();
  const aborting = new AbortController();
  atSwitch(n1, (propose) => n3.close().then(propose));
  const outcome = n1.erase(ADA, { ...NAME, signal: aborting.signal }).catch((error: unknown) => error);
  await expect.poll(() => n1.status().members.filter(({ erasedBefore }) => erasedBefore).length, PATIENT).toBe(2);
  aborting.abort();
  expect(await outcome).toMatchObject(failure('OutcomeUnknown', 'but n3 may still have'));
  expect(filesWith('ada@', join(root, 'n3'))).not.toEqual([]);
  const returned = await open('n3');
  await whenPurged(n1);
  await expectErased(n1, n2, returned);
  expect(errors).toEqual([]);
});

it('does not fold older events into a projection that skipBackfill has added', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const first = await open('n1', emitting);
  await first.run('add', job('bob'));
  await first.close();
  const node = await open('n1', {
    ...emitting,
    release: 2,
    projections: [seen(1)],
    skipBackfill: ['seen'],
  });
  await node.waitForRelease();
  await node.run('add', job('ada'));
  expect(await eraseAsAdvised(node, ADA, NAME_AND_SEEN)).toMatchObject({ refolded: [], searched: ['seen'] });
  expect([[...(node.store.now() as unknown as Seen).seen.scan()].length, filesWith('ada@', root)]).toEqual([1, []]);
});

it('is not listed as an unrecorded command by a replay', async () => {
  const commands = { add: commandOn(v1.tables)(Job, (tx, one) => tx.jobs.put(one).name) };
  const release = { tables: { ...v1.tables, ...sessionTables() }, commands, record: true };
  const node = await testCluster({ hasFolders: true }).open('n1', release);
  const { offset } = await node.run('add', job('ada'), { id: 'first' });
  await eraseAsAdvised(node, ADA, NAME);
  using fork = await node.store.fork({ at: offset });
  expect((await replay(node.store, { onto: fork, commands })).merged).toEqual([]);
});
