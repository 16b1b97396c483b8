import * as t from 'io-ts';
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { toDebezium } from '../../../../../src/entries/formats.js';
import {
  createStore,
  openReplica,
  openStore,
  projection,
  table,
  type MemoirError,
  type StreamChange,
} from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import type { AnyBatch, AnyChange } from '../../../../../src/log/batch.js';
import { Emitter } from '../../../../../src/changes/subscriptions/delivery/emitter.js';
import { NetChanges } from '../../../../../src/log/streams/net-changes.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { describeMessage, subscribe } from '../../../../support/stores/subscribers.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

const tables = { users: table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' }) };
const ADA = { table: 'users', key: 'u1' } as const;
const EMAIL = 'ada@example.org';
const FIELDS = { fields: { email: 'erased' } };
const COPY = { name: 'copy', initial: true, tables: ['users'] };
const HIDDEN = { table: 'users', key: 'u1', before: { id: 'u1' }, isErased: true };
const loadOf = (keys: string) => ['reset users', `rows ${keys}`, 'loaded users'];

const folder = () => fileLog({ dir: testFolder(), fsync: 'never' });

function shared() {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'erasures', writers: 'many' });
}

const LOGS = [
  ['a folder', folder],
  ['a shared log', shared],
] as const;

async function open(log: ReturnType<typeof folder | typeof shared> = folder(), options: object = {}) {
  const warnings: string[] = [];
  const onError = (error: unknown) =>
    void warnings.push(`${(error as MemoirError).reason} ${(error as MemoirError).path}`);
  const store = await openStore({
    environment: 'test',
    retain: 'all',
    tables,
    log,
    onError,
    ...options,
  });
  onTestFinished(() => store.close());
  const put = (id: string, email = `${id}@example.com`) => store.transact((tx) => tx.users.put({ id, email }));
  if (store.read((db) => db.users.get('u2')) === undefined) await Promise.all([put('u1', EMAIL), put('u2')]);
  return { store, put, warnings };
}

async function loaded(store: Parameters<typeof subscribe>[0], options: object = {}) {
  const subscriber = subscribe(store, { ...COPY, ...options });
  await subscriber.gets(...loadOf('u1,u2'));
  return subscriber;
}

describe.each(LOGS)('an erasure in a subscription on %s', (_, createLog) => {
  it('sends only the changed rows, and continues after a restart without a load', async () => {
    const log = createLog();
    const { store } = await open(log);
    const copy = await loaded(store);
    await copy.gets(`${(await eraseAsAdvised(store, ADA, FIELDS)).offset}: update u1`);
    expect(copy.messages.at(-1)!.changes).toEqual([
      { ...HIDDEN, kind: 'update', after: { id: 'u1', email: 'erased' } },
    ]);
    await copy.gets(`${(await eraseAsAdvised(store, ADA)).offset}: delete u1`);
    expect(JSON.stringify(copy.messages.slice(3))).not.toContain(EMAIL);
    const { position } = copy.messages.at(-1)!;
    await store.close();
    const next = await open(log);
    const { offset } = await next.put('u3');
    await subscribe(next.store, COPY).gets(`${offset}: insert u3`);
    const { name: _name, ...unnamed } = COPY;
    await subscribe(next.store, { ...unnamed, after: () => position }).gets(`${offset}: insert u3`);
  });

  it('judges `where` on the original rows', async () => {
    const { store } = await open(createLog());
    const copy = await loaded(store, { where: ({ after }: AnyChange) => String(after!['email']).includes('@') });
    await copy.gets(`${(await eraseAsAdvised(store, ADA, FIELDS)).offset}: delete u1`);
    expect(copy.messages.at(-1)!.changes).toEqual([{ ...HIDDEN, kind: 'delete' }]);
    await copy.gets(`${(await eraseAsAdvised(store, ADA)).offset}: `);
  });

  it('sends the deletion without `initial`', async () => {
    const { store, put, warnings } = await open(createLog());
    const where = ({ key, before }: AnyChange) => key === 'u3' || before?.['email'] === EMAIL;
    const from = (await put('u3')).offset;
    const all = subscribe(store, { name: 'all', from });
    const some = subscribe(store, { name: 'some', from, where });
    for (const reader of [all, some]) await reader.gets(`${from}: insert u3`);
    await all.gets(`${(await eraseAsAdvised(store, { ...ADA, key: 'u2' })).offset}: delete u2`);
    const { offset } = await eraseAsAdvised(store, ADA);
    for (const reader of [all, some]) {
      await reader.gets(`${offset}: delete u1`);
      expect(JSON.stringify(reader.messages)).not.toContain(EMAIL);
    }
    expect(warnings).toEqual([]);

    subscribe(store, { name: 'late', from });
    await expect.poll(() => warnings.join()).toContain('ErasureMissed');
  });

  it('keeps the copy correct during other writes', async () => {
    const { store, put } = await open(createLog());
    const { copy } = await loaded(store);
    const erasing = eraseAsAdvised(store, ADA);
    for (let i = 0; store.now().users.has('u1'); i++)
      await Promise.all([put(`other${i % 5}`, `${i}`), new Promise((resolve) => setTimeout(resolve))]);
    await erasing;
    await expect.poll(() => new Set(copy.values())).toEqual(new Set(store.now().users.scan()));
  });

  it('sends the batches that are unsent at an erasure in their erased form, with all deletions', async () => {
    const { store, put, warnings } = await open(createLog());
    const copy = await loaded(store);
    const from = (await put('u3')).offset;
    const plain = subscribe(store, { name: 'plain', tables: ['users'], from });
    for (const reader of [copy, plain]) await reader.gets(`${from}: insert u3`);
    // The emitters pause, as they do at the end of a time slice.
    const { promise, resolve } = Promise.withResolvers<void>();
    const obstacle = vi.spyOn(Emitter.prototype, 'obstacle').mockReturnValue(promise);
    onTestFinished(() => obstacle.mockRestore());
    await put('u1', 'secret 1');
    const expected = [`${(await put('u2', 'secret 2')).offset}: update u2`];
    expected.push(`${(await store.transact((tx) => tx.users.delete('u3'))).offset}: delete u3`);
    expected.push(`${(await eraseAsAdvised(store, ADA)).offset}: delete u1`);
    expected.push(`${(await eraseAsAdvised(store, { ...ADA, key: 'u2' }, FIELDS)).offset}: update u2`);
    await eraseAsAdvised(store, { ...ADA, key: 'u3' });
    expected.push(`${(await put('u4')).offset}: insert u4`);
    const seen = [copy, plain].map(({ messages }) => messages.length);
    obstacle.mockRestore();
    resolve();
    for (const [i, { messages }] of [copy, plain].entries()) {
      const sent = () => messages.slice(seen[i]).filter(({ marker, changes }) => marker ?? changes.length > 0);
      await expect.poll(() => sent().map(describeMessage)).toEqual(expected);
      expect(JSON.stringify(messages.slice(seen[i]))).not.toMatch(/secret|@example.org|u[23]@/);
    }
    expect([new Set(copy.copy.values()), warnings]).toEqual([new Set(store.now().users.scan()), []]);
  });

  it('reloads after lag', async () => {
    const { store, put } = await open(createLog());
    const copy = await loaded(store, { maxUnacked: 1 });
    copy.isHolding = true;
    await copy.gets(`${(await put('u3')).offset}: insert u3`);
    await store.transact((tx) => tx.users.delete('u1'));
    await eraseAsAdvised(store, ADA);
    copy.resume();
    await copy.gets(...loadOf('u2,u3'));
  });

  it('reloads if a second erasure overtakes the first', async () => {
    const { store, put } = await open(createLog());
    const copy = await loaded(store, { maxUnacked: 1 });
    copy.isHolding = true;
    await copy.gets(`${(await put('u3')).offset}: insert u3`);
    await eraseAsAdvised(store, ADA, FIELDS);
    await eraseAsAdvised(store, ADA);
    copy.resume();
    await copy.gets(...loadOf('u2,u3'));
  });

  it('reloads if the process ends before the acknowledgement', async () => {
    const log = createLog();
    const { store } = await open(log);
    const copy = await loaded(store);
    copy.isHolding = true;
    await copy.gets(`${(await eraseAsAdvised(store, ADA)).offset}: delete u1`);
    copy.unsubscribe();
    await store.close();
    await subscribe((await open(log)).store, COPY).gets(...loadOf('u2'));
  });
});

it('reloads after the erasure of another process', async () => {
  const log = shared();
  const copy = await loaded((await open(log)).store);
  await eraseAsAdvised((await open(log)).store, ADA);
  await copy.gets(...loadOf('u2'));
});

it('hides the old row, and needs no load, in a background projection', async () => {
  const { store, warnings } = await open();
  const contacts = await store.project(
    projection({
      name: 'contacts',
      from: 'rows',
      sources: tables,
      tables: { contacts: tables.users },
      on: {
        changes: { users: (tx, { key, after }) => void (after ? tx.contacts.put(after) : tx.contacts.delete(key)) },
      },
    }),
  );
  const copy = subscribe(contacts, { initial: true, tables: ['contacts'] });
  await copy.gets('reset contacts', 'rows u1,u2', 'loaded contacts');
  const next = contacts.follow().next();
  const { offset } = await eraseAsAdvised(store, ADA);
  await copy.gets(`${offset}: delete u1`);
  expect(JSON.stringify([await next, copy.messages.at(-1)])).not.toContain(EMAIL);
  contacts.changes({ from: { lineage: contacts.lineage, offset } }).subscribe();
  await expect.poll(() => warnings).toEqual(['ErasureMissed a stream']);
});

describe.each(LOGS)('an erasure in a stream on %s', (_, createLog) => {
  it.each([
    ['update', FIELDS],
    ['delete', {}],
  ])('leaves only the key in `before` of the %s', async (kind, options) => {
    const { store, warnings } = await open(createLog());
    const batches: AnyBatch[] = [];
    const add = (batch: AnyBatch) => void batches.push(batch);
    store.changes().subscribe(add);
    store.changes({ erasures: 'handled' }).subscribe(add);
    store.changes({ where: ({ before }) => before?.email === EMAIL }).subscribe(add);
    const next = store.follow().next();
    await eraseAsAdvised(store, ADA, { ...options, texts: [EMAIL], meta: { actor: EMAIL } });
    add((await next).value as AnyBatch);
    expect(batches.map(({ changes }) => changes)).toMatchObject(Array.from({ length: 4 }, () => [{ ...HIDDEN, kind }]));
    expect(JSON.stringify(batches)).not.toContain(EMAIL);
    const { lineage } = store;
    expect(toDebezium(batches[0]!, { lineage })[0]!.before).toEqual({ id: 'u1' });
    expect(toDebezium(batches[0]!, { lineage, encode: { tables } })).toMatchObject([{ key: 'u1', before: null }]);
    expect(warnings).toEqual([]);
  });

  /** Of these streams, only the last may have an outdated copy. */
  function resume({ store }: Awaited<ReturnType<typeof open>>, offset: number): void {
    const from = { lineage: store.lineage, offset };
    const quiet = [{ from: 1 }, { erasures: 'handled' }, { erasures: 'replicate' }, { tables: [] }] as const;
    for (const options of quiet) store.changes({ from, ...options }).subscribe();
    store.changes({ from, label: 'copy' }).subscribe();
  }

  it('warns a reader that resumes across an erasure', async () => {
    const opened = await open(createLog());
    resume(opened, (await eraseAsAdvised(opened.store, ADA)).offset);
    await expect.poll(() => opened.warnings).toEqual(['ErasureMissed the stream copy']);
  });

  const User = z.object({ id: z.string(), email: z.string() });
  const withUsers = (row: z.ZodObject, fields = {}) => ({
    tables: { users: table(row as typeof User, { primaryKey: 'id', fields }) },
  });

  it.each([
    ['a step', { migrate: { users: { 2: (row: object) => ({ ...row, email: '' }) } } }],
    ['a default', withUsers(User.extend({ plan: z.string() }), { plan: { default: 'free' } })],
    ['a rename', withUsers(z.object({ id: z.string(), address: z.string() }), { address: { aliases: ['email'] } })],
    ['a drop', { ...withUsers(z.object({ id: z.string() })), drop: ['users.email'] }],
  ])('warns a reader that resumes across %s, but not after it', async (_name, release) => {
    const log = createLog();
    const { store } = await open(log);
    await store.close();
    const next = await open(log, release);
    const { offset } = await next.store.transact((tx) => tx.users.delete('u1'));
    next.store.changes({ from: offset + 1 }).subscribe();
    resume(next, store.head + 1);
    await expect.poll(() => next.warnings).toEqual(['CopyOutdated the stream copy']);
  });
});

it('gives the erased values to a replica of another copy of memoir', async () => {
  const store = createStore({ tables });
  store.transact((tx) => tx.users.put({ id: 'u1', email: EMAIL }));
  const replica = openReplica({ tables });
  const source = { lineage: store.lineage, follow: store.follow.bind(store) };
  const following = replica.follow(source);
  await replica.store.waitFor(1);
  const batches: AnyBatch[] = [];
  replica.store.changes().subscribe((batch) => batches.push(batch));
  await replica.store.waitFor((await eraseAsAdvised(store, ADA)).offset);
  expect(batches).toMatchObject([{ changes: [HIDDEN] }]);
  expect(JSON.stringify([batches, replica.store.batch(1)])).not.toContain(EMAIL);
  store.close();
  await following;
});

it('keeps the old row hidden when changes are merged', () => {
  const net = new NetChanges();
  const erased = { ...HIDDEN, kind: 'update', after: { id: 'u1' }, isErased: true } as const;
  net.add([{ ...ADA, kind: 'update', before: { id: 'u1', email: EMAIL }, after: { id: 'u1', email: '' } }, erased]);
  expect(net.list()).toEqual([erased]);
});

it('types `before` by `isErased`', () => {
  const emailOf = (change: StreamChange<typeof tables>) => {
    if (change.isErased) expectTypeOf(change.before.email).toEqualTypeOf<string | undefined>();
    else if (change.kind === 'delete') expectTypeOf(change.before.email).toEqualTypeOf<string>();
    return change.before?.email;
  };
  const { changes } = createStore({ tables }).transact((tx) => tx.users.put({ id: 'u1', email: EMAIL }));
  expect(changes.map(emailOf)).toEqual([undefined]);
});
