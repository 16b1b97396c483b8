import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { firstValueFrom, retry } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { effects, openStore, projection, readAt, schedule, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { atSwitch } from '../../../../support/state-machines/erasing-nodes.js';
import { hashesOf, idsOf, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const PATIENT = { timeout: 10_000 };
const job = (id: string) => ({ id, name: id });
const withBroker = { ...v1, environment: 'test', subscriptions: ['broker'] };
const sizeAt = (node: TestNode, offset: number) => readAt(node.store, offset, (db) => db.jobs.size);

/** Collects the keys that the subscription delivers. */
function broker(nodes: readonly TestNode[]) {
  const keys: unknown[] = [];
  for (const { store } of nodes) {
    const messages = store.changes({ name: 'broker', from: 'now', tables: ['jobs'] }).pipe(retry({ delay: 20 }));
    const subscription = messages.subscribe(({ changes, ack }) => {
      keys.push(...changes.map(({ key }) => key));
      ack();
    });
    onTestFinished(() => subscription.unsubscribe());
  }
  return keys;
}

describe('the restore of a folder', () => {
  it('gives all nodes the history, rewinds subscriptions, and refuses later positions', async () => {
    const { open, openThree, root, errors } = testCluster({ hasFolders: true });
    const [n1, n2, n3] = await openThree(withBroker);
    const first = await n1.run('add', job('a'));
    const early = n1.store.changes({ name: 'broker', from: 'now', tables: ['jobs'] }).subscribe(({ ack }) => ack());
    await expect.poll(() => n3.store.consumers()[0]?.offset, PATIENT).toBeGreaterThanOrEqual(first.offset);
    early.unsubscribe();
    await n3.run('add', job('pending'));
    await n3.close();
    const dir = join(root, 'backup');
    await fileLog({ dir: join(root, 'n3') }).updateBackup(dir);
    const keys = broker([n1, n2]);
    const local = () => n2.store.changes({ name: 'local', from: 'now', tables: ['jobs'] });
    const failures: unknown[] = [];
    local().subscribe({ next: ({ ack }) => ack(), error: (error) => failures.push(error) });
    n2.store.changes().subscribe({ error: (error) => failures.push(error) });
    const lost = await n2.run('add', job('lost'));
    const from = { lineage: n1.store.lineage, offset: lost.offset + 1 };
    await expect.poll(() => keys.at(-1), PATIENT).toBe('lost');

    await n1.restore(fileLog({ dir }));
    expect(await n2.read(() => n2.store.lineage)).toBe(n1.store.lineage);
    await n2.run('add', job('z'));
    await expect.poll(() => keys, PATIENT).toEqual(['pending', 'lost', 'pending', 'z']);
    await expect.poll(() => failures, PATIENT).toMatchObject([{ code: 'LineageChanged' }, { code: 'LineageChanged' }]);
    await expect(firstValueFrom(local())).rejects.toMatchObject({ code: 'LineageChanged' });
    const nodes = [n1, n2, await open('n3', withBroker), await open('n4', withBroker)];
    for (const node of nodes) {
      expect([await idsOf(node), await sizeAt(node, first.offset)]).toEqual([['a', 'pending', 'z'], 1]);
      expect(() => node.store.changes({ from })).toThrow(expect.objectContaining({ code: 'LineageChanged' }));
      expect(node.appliedIndex).toBeGreaterThan(lost.index);
    }
    expect(errors.filter(({ holder }) => holder !== 'local')).toMatchObject([{ reason: 'CopyOutdated' }]);
  });

  it('gives a new cluster higher indexes than the old one has issued after the backup', async () => {
    const old = testCluster({ hasFolders: true });
    const [n1, , n3] = await old.openThree();
    await n3.run('add', job('a'));
    await n3.close();
    const issued = await Promise.all(Array.from({ length: 20 }, (_, i) => n1.run('add', job(`later ${i}`))));

    const [leader] = await testCluster({ hasFolders: true }).openThree();
    await leader.restore(fileLog({ dir: join(old.root, 'n3') }));
    const { index } = await leader.run('add', job('z'));
    expect(index).toBeGreaterThan(Math.max(...issued.map((one) => one.index)));
  });

  it('keeps the history if the leader changes right after the switch', async () => {
    const { cluster, openThree, root, errors } = testCluster({ hasFolders: true });
    const [n1, n2, n3] = await openThree();
    await n3.run('add', job('a'));
    await n3.close();
    atSwitch(n1, (propose) => propose().then(() => cluster.elect('n2')));
    await n1.restore(fileLog({ dir: join(root, 'n3') }));
    expect([await idsOf(n2), n2.store.retainedFrom, errors]).toEqual([['a'], 1, []]);
  });

  it('refuses a backup whose history is damaged, until the caller discards that', async () => {
    const { open, root } = testCluster({ hasFolders: true });
    const dir = join(root, 'single');
    const store = await openStore({ tables: v1.tables, log: fileLog({ dir, segmentBytes: 4096 }) });
    for (const id of ['early', 'b', 'c']) await store.transact((tx) => tx.jobs.put({ id, name: 'x'.repeat(5000) }));
    await store.transact((tx) => tx.jobs.delete('early'));
    await store.saveSnapshot();
    await store.close();
    const files = readdirSync(dir)
      .sort()
      .map((name) => join(dir, name));
    const oldest = files.find((file) => file.endsWith('.avro') && readFileSync(file).includes('early'))!;
    writeFileSync(oldest, readFileSync(oldest, 'latin1').replace('early', 'wrong'), 'latin1');
    const node = await open('n1');
    await node.run('add', job('kept'));
    await expect(node.restore(fileLog({ dir }))).rejects.toMatchObject({
      code: 'Damaged',
      message: expect.stringContaining('keepHistory: false'),
    });
    expect(await idsOf(node)).toEqual(['kept']);
    await node.restore(fileLog({ dir }), { keepHistory: false });
    expect(await idsOf(node)).toEqual(['b', 'c']);
  });
});

describe('a single store', () => {
  const events = { Due: z.object({ id: z.string() }) };
  const seen = projection({
    name: 'seen',
    events,
    tables: { seen: table(events.Due, { primaryKey: 'id' }) },
    on: { Due: (tx, { data }) => void tx.seen.put(data) },
  });
  const definitions = (onDue: (id: string) => unknown) => ({
    environment: 'test',
    tables: v1.tables,
    events,
    idWindow: 100,
    projections: [seen],
    effects: [effects({ name: 'mail', events, on: { Due: ({ data }) => void onDue(data.id) } })],
  });

  /** Has a due delivery, a timer in a minute, and a subscription that has all jobs but `pending`. */
  async function writeStore(dir: string, pending: readonly string[]): Promise<void> {
    const failing = definitions(() => expect.unreachable());
    await using store = await openStore({ ...failing, log: fileLog({ dir }), onError: () => undefined });
    const subscription = store.changes({ name: 'broker', from: 'now', tables: ['jobs'] }).subscribe(({ ack }) => ack());
    // Ids and `meta` that look like those of entries.
    for (let i = 10; i < 20; i++)
      await store.transact((tx) => tx.jobs.put({ id: 'a', name: `${i}` }), { id: `${i}`, meta: { index: 7 } });
    await store.saveSnapshot();
    await store.transact((tx) => {
      tx.emit('Due', { id: 'delivery' });
      schedule(tx, 'Due', { id: 'timer' }, { at: tx.at + 60_000 });
    });
    await expect.poll(() => store.consumers()[0]?.offset === store.head, PATIENT).toBe(true);
    subscription.unsubscribe();
    for (const id of pending) await store.transact((tx) => tx.jobs.put(job(id)));
  }

  it.each([
    ['backup', true],
    ['folder', false],
  ])('grows into a cluster from its %s (with its history: %s)', async (source, keepHistory) => {
    const { open, openThree, root, skews, errors } = testCluster({ hasFolders: true });
    const pending = keepHistory ? ['pending'] : [];
    await writeStore(join(root, 'folder'), pending);
    await fileLog({ dir: join(root, 'folder') }).updateBackup(join(root, 'backup'));
    const mailed = new Set<string>();
    const options = { ...withBroker, ...definitions((id) => mailed.add(id)) };
    for (const id of ['n1', 'n2', 'n3']) skews.set(id, 120_000);
    const [n1, n2, n3] = await openThree(options);
    await n1.restore(fileLog({ dir: join(root, source) }), { keepHistory });
    const keys = broker([n1]);
    await n2.run('add', job('z'));
    await expect.poll(() => keys, PATIENT).toEqual([...pending, 'z']);
    expect(mailed.size).toBe(0);
    await n2.effects.resume('mail', { from: 'earliest' });
    await expect.poll(() => [...mailed].sort(), PATIENT).toEqual(['delivery', 'timer']);
    await n3.close();
    const again = await open('n3', options);
    expect(await again.read((db) => (db as unknown as { seen: { size: number } }).seen.size)).toBe(2);
    await expect.poll(async () => (await hashesOf(n1, n2, again)).size, PATIENT).toBe(1);
    const unexpected = errors.filter(({ message }) => !/the effect mail waits|"broker" does not get/.test(message));
    if (!keepHistory) return expect(unexpected).toEqual([]);
    expect([await sizeAt(again, 5), again.offsetOf(2 ** 32 + 5), again.indexOf(5), unexpected]).toEqual([
      1,
      5,
      2 ** 32 + 5,
      [],
    ]);
    await expect(again.deleteHistory(5)).rejects.toThrow('from before a restore');
    await again.deleteHistory(again.indexOf(5));
    expect(n1.store.retainedFrom).toBe(6);
  });

  it('still rejects a subscription position that is later than the restored point in time', async () => {
    const { open, root } = testCluster({ hasFolders: true });
    await writeStore(join(root, 'folder'), []);
    const moment = fileLog({ dir: join(root, 'moment') });
    await moment.restore(join(root, 'folder'), { at: 5 });
    const node = await open('n1', { ...withBroker, ...definitions(() => undefined) });
    await node.restore(moment);
    for (let i = 0; i < 10; i++) await node.run('count', null);
    const messages = node.store.changes({ name: 'broker', from: 'now', tables: ['jobs'] });
    await expect(firstValueFrom(messages)).rejects.toMatchObject({ code: 'LineageChanged' });
  });

  const wider = table(z.object({ id: z.string(), name: z.string(), old: z.string().optional() }), { primaryKey: 'id' });
  it('keeps the values of a retired field, for a later release', async () => {
    const { open, root } = testCluster({ hasFolders: true });
    const log = fileLog({ dir: join(root, 'single') });
    const first = await openStore({ tables: { jobs: wider }, log });
    await first.transact((tx) => tx.jobs.put({ ...job('a'), old: 'kept' }));
    await first.close();
    const node = await open('n1', { ...v1, retired: ['jobs.old'] });
    await node.restore(log, { keepHistory: false });
    await node.close();
    const later = await open('n1', { tables: { jobs: wider }, commands: {} });
    expect(await later.read((db) => db.jobs.get('a'))).toMatchObject({ old: 'kept' });
  });

  it('is accepted after a migration step removed a field, and a release removed the effects', async () => {
    const { open, root } = testCluster();
    const log = fileLog({ dir: join(root, 'single') });
    const { effects: emails, environment } = definitions(() => undefined);
    const store = await openStore({ tables: { ...v1.tables, jobs: wider }, events, effects: emails, environment, log });
    await store.transact((tx) => tx.jobs.put({ ...job('a'), old: 'x' }));
    await store.close();
    const later = {
      environment,
      events,
      drop: ['deliveries:mail'],
      migrate: { jobs: { 2: ({ id, old }: { id: string; old: string }) => job(old === '' ? old : id) } },
    };
    await (await openStore({ tables: v1.tables, ...later, log, onError: () => undefined })).close();
    const node = await open('n1', { ...v1, ...later });
    await node.restore(log, { keepHistory: false });
    expect(await idsOf(node)).toEqual(['a']);
  });

  it('is accepted after a release removed a projection', async () => {
    const { open, root } = testCluster({ hasFolders: true });
    const log = fileLog({ dir: join(root, 'single') });
    for (const projections of [[seen], []]) {
      await using store = await openStore({ tables: v1.tables, events, projections, log });
      await store.transact((tx) => void tx.emit('Due', { id: 'a' }));
    }
    const node = await open('n1', { ...v1, events });
    await node.restore(log);
    expect([node.store.retainedFrom, (await node.run('add', job('a'))).value]).toEqual([1, 'a']);
  });

  it('is refused if the node would drop its data', async () => {
    const { open, root } = testCluster();
    const log = fileLog({ dir: join(root, 'single') });
    const store = await openStore({ tables: { ...v1.tables, others: v1.tables.jobs }, log });
    await store.transact((tx) => tx.others.put(job('a')));
    await store.close();
    const node = await open('n1');
    await expect(node.restore(log)).rejects.toMatchObject({
      code: 'SchemaIncompatible',
      reasons: [expect.stringContaining('others')],
    });
  });
});
