import { firstValueFrom, type Observable } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import type { ClusterNode } from '../../../../../src/entries/fsm.js';
import { projection, readAt, table, timeline } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { storeAccess } from '../../../../../src/tools/inspector/store-access.js';
import { mirrorSettings } from '../../../../../src/tools/mirror/settings.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';

const Note = z.object({ id: z.string() });
const notes = table(Note, { primaryKey: 'id' });

function releaseOf(User: z.ZodObject, options = {}) {
  const tables = { users: table(User as typeof Note, { primaryKey: 'id', ...options }), notes };
  const add = commandOn(tables)(User as typeof Note, (tx, user) => {
    tx.users.insert(user);
    tx.notes.insert({ id: user.id });
  });
  return { tables, commands: { add }, environment: 'test' };
}

const v1 = releaseOf(Note.extend({ blocked: z.boolean() }));
const v2 = releaseOf(Note.extend({ isBanned: z.boolean() }), { fields: { isBanned: { aliases: ['blocked'] } } });
const tables = { ...v2.tables, tags: notes };
const refusal = { code: 'LogRefused', reason: 'ReleaseInactive', table: 'users' };
const PATIENT = { timeout: 20_000 };

type Store = ClusterNode<typeof tables, Record<never, never>>['store'];
type Name = 'users' | 'notes';

/** A node with one user, who is blocked. Its next release renames that field, and is not active yet. */
async function beforeActivation(hasFolders = true, options = {}) {
  const { open, errors } = testCluster({ hasFolders });
  const old = await open('n1', { ...v1, ...options });
  const { offset } = await old.run('add', { id: 'bob', blocked: true });
  await old.close();
  const next = { ...v2, ...options, tables, release: 2, previous: { ...v1, ...options }, activation: 'manual' };
  const node = await open('n1', next);
  await node.read(() => undefined);
  const store = node.store as unknown as Store;
  const previous = node.previous!.store as unknown as Store;
  return { node, store, previous, offset, errors };
}

function record(items: Observable<{ changes: readonly { after: unknown }[]; ack?(): void }>): unknown[] {
  const seen: unknown[] = [];
  const subscription = items.subscribe({
    next(item) {
      seen.push(...item.changes.map(({ after }) => after));
      item.ack?.();
    },
    error: (error: { reason?: string; code: string }) => seen.push(error.reason ?? error.code),
  });
  onTestFinished(() => subscription.unsubscribe());
  return seen;
}

const counter = (name: Name) =>
  projection({
    name: 'counter',
    sources: { [name]: tables[name] },
    tables: { seen: notes },
    on: { changes: { [name]: () => undefined } },
  });

const READS: Readonly<Record<string, (store: Store, name: Name, at: number) => unknown>> = {
  now: (store, name) => store.now()[name].size,
  read: (store, name) => store.read((db) => db[name].size),
  'a query': (store, name) => store.read(queryOn(tables)(name as 'notes')),
  live: (store, name) => firstValueFrom(store.live((db) => db[name].size)),
  'a live query': (store, name) => firstValueFrom(store.live(queryOn(tables)(name as 'notes'))),
  snapshotThenFollow: (store, name) => store.snapshotThenFollow((db) => db[name].size),
  asOf: async (store, name, at) => (await store.asOf(at))[name].size,
  readAt: (store, name, at) => readAt(store, at, (db) => db[name].size),
  'readAt with a projection': (store, name, at) => readAt(store, at, () => 0, { projections: [counter(name)] }),
  timeline: (store, name, at) => firstValueFrom(timeline(store, (db) => db[name].size, { from: at })),
  firstWhere: (store, name, from) => store.firstWhere((db) => db[name].size, { from }),
  steps: (store, name, from) => Array.fromAsync(store.steps({ from }), ({ view }) => view[name].size),
  history: (store, name) => store.history(name, 'bob'),
  diff: (store, name, at) => store.diff(at - 1, at, { tables: [name] }),
  changes: (store, name, from) => firstValueFrom(store.changes({ from, tables: [name] })),
  follow: (store, name, from) => store.follow({ from, tables: [name] }).return!(),
  consume: (store, name) => store.consume(() => undefined, { tables: [name], policy: 'drop' }).close(),
  project: async (store, name) => (await store.project(counter(name))).close(),
};

const attempt = async (read: () => unknown): Promise<unknown> => await read();

describe('the store of a node', () => {
  it.each(Object.entries(READS))(
    'refuses in %s only a table that differs in the active release',
    async (name, read) => {
      const { node, store, previous, offset } = await beforeActivation();
      await expect(attempt(() => read(store, 'users', offset))).rejects.toMatchObject(refusal);
      await read(store, 'notes', offset);
      if (!/project/.test(name)) await read(previous, 'users', offset);
      await node.activate();
      await expect(attempt(() => read(previous, 'users', offset))).rejects.toMatchObject(refusal);
      await read(previous, 'notes', offset);
      await read(store, 'users', offset);
    },
  );

  it('refuses reads of all tables, and the changes of a batch, but not the rest of the batch', async () => {
    const { store, previous, offset } = await beforeActivation();
    const [step] = await Array.fromAsync(store.steps({ from: offset }));
    const batches = [
      await store.batch(offset),
      store.lastBatch()!,
      step!.batch,
      (await store.firstWhere((db) => db.notes.size))!.batch!,
    ];
    expect(batches.map(({ meta }) => meta['command'])).toEqual(['add', 'add', 'add', 'add']);
    const reads = [
      () => store.changes(),
      () => store.follow({ kinds: ['insert'] }),
      () => store.diff(1, offset),
      () => store.fork(),
    ];
    for (const read of [...reads, ...batches.map((batch) => () => batch.changes)])
      await expect(attempt(read)).rejects.toMatchObject(refusal);
    expect((await previous.batch(offset)).changes).toHaveLength(2);
  });

  it('refuses a new table, and an old view after the activation', async () => {
    const { node, store } = await beforeActivation();
    using view = store.now();
    for (const read of [() => view.tags, () => store.changes({ name: 'tags', from: 1, tables: ['tags'] })])
      await expect(attempt(read)).rejects.toMatchObject({ ...refusal, table: 'tags' });
    await node.activate();
    await expect(attempt(() => view.users)).rejects.toMatchObject(refusal);
  });

  it('continues streams and projections of an unchanged table, and ends streams of the previous rows', async () => {
    const { node, store, previous, errors } = await beforeActivation();
    using projected = await store.project(counter('notes'));
    const seen = [
      record(store.changes({ from: 1, tables: ['notes'] })),
      record(previous.changes({ from: 1, tables: ['users'] })),
    ];
    await expect.poll(() => seen.flat(), PATIENT).toHaveLength(2);
    await node.activate();
    await projected.waitFor((await node.run('add', { id: 'eve', isBanned: false })).offset);
    await expect
      .poll(() => seen, PATIENT)
      .toEqual([
        [{ id: 'bob' }, { id: 'eve' }],
        [{ id: 'bob', blocked: true }, 'ReleaseInactive'],
      ]);
    expect(errors).toEqual([]);
  });

  it.each([
    ['of the node', true, {}, { name: 'search', from: 1 }],
    ['of the cluster', true, { subscriptions: ['search'] }, { name: 'search', from: 1 }],
    ['that keeps its position', true, {}, { after: undefined, from: 1 }],
    ['that copies rows', true, {}, { initial: true }],
    ['that copies rows, without a folder', false, {}, { initial: true }],
    ['that copies rows and keeps its position, without a folder', false, {}, { initial: true, after: undefined }],
  ])('lets a subscription %s wait for the converted rows', async (_, hasFolders, release, options) => {
    const { node, store } = await beforeActivation(hasFolders, release);
    const seen = record(store.changes({ ...options, tables: ['users'] } as never));
    const other = record(store.changes({ initial: true, tables: ['notes'] }));
    await node.previous!.run('add', { id: 'eve', blocked: false });
    await expect.poll(() => other, PATIENT).toHaveLength(2);
    expect(seen).toEqual([]);
    await node.activate();
    await expect
      .poll(() => seen, PATIENT)
      .toEqual([
        { id: 'bob', isBanned: true },
        { id: 'eve', isBanned: false },
      ]);
  });

  it('gives a subscription of a starting node only the converted rows', async () => {
    const { open } = testCluster();
    const old = await open('n1', v1);
    await old.run('add', { id: 'bob', blocked: true });
    await old.close();
    const node = await open('n1', { ...v2, release: 2, previous: v1 });
    const seen = record((node.store as unknown as Store).changes({ initial: true, tables: ['users'] }));
    await expect.poll(() => seen, PATIENT).toEqual([{ id: 'bob', isBanned: true }]);
  });

  it('shows the rows of the active release to mirrors and the inspector', async () => {
    const { store } = await beforeActivation();
    const mirrored = mirrorSettings(store, { tables: ['users'] }, {} as never).store;
    const inspected = (await storeAccess(store, undefined)({} as never)).store;
    for (const shown of [mirrored, inspected] as unknown as Store[])
      expect(shown.read((db) => db.users.get('bob'))).toEqual({ id: 'bob', blocked: true });
  });
});
