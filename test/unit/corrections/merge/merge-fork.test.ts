import { describe, expect, expectTypeOf, it } from 'vitest';
import * as z from 'zod';

import { count, groupBy } from '../../../../src/entries/folds.js';
import { createStore, event, listTimers, schedule, table, upgrade } from '../../../../src/entries/index.js';
import { FORK_LINK, type ForkLink } from '../../../../src/corrections/merge/fork-link.js';

const User = z.object({ id: z.string(), seat: z.number(), cents: z.number() });
const users = table(User, { primaryKey: 'id', indexes: { bySeat: { on: ['seat'], unique: true } } });
const posts = table(z.object({ user: z.string(), at: z.date() }), {
  primaryKey: ['user', 'at'],
  references: { user: { fields: ['user'], to: () => users, onDelete: 'cascade' } },
});
const locks = table(z.object({ id: z.string(), until: z.number() }), { primaryKey: 'id', expires: 'until' });
const tables = { users, posts, locks };
const Mail = z.object({ to: z.string() });
const events = { Mailed: event(Mail, { personal: [] }) };
const perUser = groupBy({ name: 'perUser', of: { posts }, by: 'user', measures: { posts: count() } });

async function forked() {
  const time = { now: 0 };
  const store = createStore({
    tables,
    events,
    projections: [perUser],
    clock: () => time.now,
    timers: 'manual',
    expiry: 'transactions',
  });
  store.transact((tx) => {
    tx.users.insert({ id: 'a', seat: 1, cents: 100 });
    tx.users.insert({ id: 'b', seat: 2, cents: 100 });
    tx.locks.insert({ id: 'l', until: 50 });
    schedule(tx, 'Mailed', { to: 'timer' }, { at: 10, key: 'k' });
  });
  return { store, time, fork: await store.fork() };
}

describe('the rows of a merge', () => {
  it('swap unique keys, and keep what the parent writes until the commit', async () => {
    const { store, fork } = await forked();
    fork.transact((tx) => [
      tx.users.update('a', { seat: 3 }),
      tx.users.update('b', { seat: 1 }),
      tx.users.update('a', { seat: 2 }),
    ]);
    const merged = store.merge(fork);
    store.transact((tx) => tx.users.update('a', { cents: 5 }));
    expect((await merged).meta).toEqual({ merges: fork.lineage });
    expect(store.now().users.get('a')).toEqual({ id: 'a', seat: 2, cents: 5 });
    store.check();
  });

  it('conflict even with equal values, and if one side has deleted them', async () => {
    const { store, fork } = await forked();
    for (const side of [store, fork])
      side.transact((tx) => [tx.users.update('a', { cents: 90 }), tx.posts.insert({ user: 'a', at: new Date(1) })]);
    store.transact((tx) => tx.users.update('b', { cents: 1 }));
    fork.transact((tx) => tx.users.delete('b'));
    const { conflicts } = await store.merge(fork, { dryRun: true });
    expect(Object.fromEntries(conflicts.map(({ kind, key }) => [kind, key]))).toEqual({
      update: 'a',
      insert: ['a', new Date(1)],
      delete: 'b',
    });
    await expect(store.merge(fork)).rejects.toMatchObject({ reason: 'MergeConflict', conflicts });
    await store.merge(fork, {
      resolve: (conflict) => {
        if (conflict.table !== 'users' || conflict.kind !== 'update') return 'theirs';
        expectTypeOf(conflict.ours.cents).toEqualTypeOf<number>();
        return { ...conflict.merged, cents: 80 };
      },
    });
    expect([...store.now().users.scan()]).toEqual([{ id: 'a', seat: 1, cents: 80 }]);
  });

  it("do not cascade to the parent's newer rows, or take its unique keys", async () => {
    const { store, fork } = await forked();
    fork.transact((tx) => [tx.users.delete('a'), tx.users.update('b', { seat: 7 })]);
    store.transact((tx) => tx.posts.insert({ user: 'a', at: new Date(1) }));
    await expect(store.merge(fork)).rejects.toMatchObject({ reason: 'ReferenceViolation' });
    store.transact((tx) => tx.users.insert({ id: 'c', seat: 7, cents: 0 }));
    store.transact((tx) => tx.users.insert({ id: 'd', seat: 8, cents: 0 }));
    fork.transact((tx) => tx.users.insert({ id: 'e', seat: 8, cents: 0 }));
    const { violations, changes } = await store.merge(fork, { dryRun: true });
    expect(violations).toMatchObject([{ key: [7] }, { key: [8] }, { reason: 'ReferenceViolation' }]);
    expect(changes).toHaveLength(3);
    await expect(store.merge(fork)).rejects.toMatchObject({ code: 'UniqueViolation' });
    store.check();
  });

  it.each([
    [60, 0],
    [200, 1],
  ])('that expire at %i are restored only if they have not expired yet', async (until, size) => {
    const { store, fork, time } = await forked();
    fork.transact((tx) => tx.locks.update('l', { until }));
    time.now = 100;
    await store.merge(fork, size === 0 ? {} : { resolve: () => 'theirs' });
    expect(store.now().locks.size).toBe(size);
  });

  it.each([true, false])('with extended expiry conflict if expired or deleted (deleted: %s)', async (isDeleted) => {
    const { store, fork, time } = await forked();
    fork.transact((tx) => tx.locks.update('l', { until: 200 }));
    if (isDeleted) store.transact((tx) => tx.locks.delete('l'));
    time.now = 100;
    store.transact((tx) => tx.nextId('x'));
    expect((await store.merge(fork, { dryRun: true })).conflicts).toMatchObject([{ kind: 'delete' }]);
  });

  it('are folded by projections, and sequences take the maximum', async () => {
    const { store, fork } = await forked();
    fork.transact((tx) => [
      tx.posts.insert({ user: 'a', at: new Date(tx.nextId('x', { atLeast: 5 })) }),
      tx.nextId('y'),
    ]);
    store.transact((tx) => tx.posts.insert({ user: 'a', at: new Date(tx.nextId('y', { atLeast: 8 })) }));
    await store.merge(fork);
    expect(store.now().perUser.get('a')?.posts).toBe(2);
    expect(store.transact((tx) => [tx.nextId('x'), tx.nextId('y')]).result).toEqual([6, 9]);
  });
});

describe('events and timers of a merge', () => {
  it.each([true, false])('are merged only if the options `events` and `timers` are set: %s', async (isAsked) => {
    const { store, fork } = await forked();
    for (const side of [store, fork])
      side.transact((tx) => [
        tx.emit('Mailed', { to: 'a' }, { stream: 's' }),
        schedule(tx, 'Mailed', { to: 'b' }, { at: 20 }),
      ]);
    const merged = await store.merge(fork, { events: isAsked, timers: isAsked });
    expect(merged.events).toMatchObject(isAsked ? [{ stream: 's', position: 2 }] : []);
    expect(listTimers(store.now())).toHaveLength(isAsked ? 3 : 2);
  });

  it('leave the firing of timers to the parent, also through a fork of a fork', async () => {
    const { store, fork, time } = await forked();
    const inner = await fork.fork();
    inner.transact((tx) => schedule(tx, 'Mailed', { to: 'b' }, { at: 5 }));
    await inner.advanceTo(10);
    await expect(fork.merge(inner, { timers: true })).rejects.toMatchObject({ code: 'OptionInvalid', path: 'timers' });
    await fork.merge(inner, { events: true, timers: false });
    await fork.advanceTo(9);
    expect((await store.merge(fork, { events: true, timers: true })).events).toEqual([]);
    time.now = 10;
    expect((await store.fireTimers()).fired).toBe(1);
  });
});

it('reverts changes that the replay did not repeat, and emits only events from after the replay', async () => {
  const { store, fork } = await forked();
  store.transact((tx) => [tx.users.update('a', { cents: 0 }), tx.users.delete('b'), tx.emit('Mailed', { to: 'a' })]);
  fork.transact((tx) => [tx.users.update('a', { cents: 90 }), tx.emit('Mailed', { to: 'a' })]);
  Object.assign(Reflect.get(fork, FORK_LINK) as ForkLink, { base: store.head, headAtBase: fork.head });
  fork.transact((tx) => tx.emit('Mailed', { to: 'b' }));
  expect((await store.merge(fork, { events: true })).events).toMatchObject([{ data: { to: 'b' } }]);
  expect([...store.now().users.scan()]).toEqual([...fork.now().users.scan()]);
});

describe('merge refuses', () => {
  it('a second merge, also at the same time', async () => {
    const { store, fork } = await forked();
    fork.transact((tx) => tx.emit('Mailed', { to: 'a' }));
    const both = await Promise.allSettled([store.merge(fork, { events: true }), store.merge(fork, { events: true })]);
    expect(both.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { reason: 'AlreadyMerged' } }]);
    expect(await store.merge(fork, { id: store.batch(2).id! })).toMatchObject({ repeated: true });
    expect(store.head).toBe(2);
  });

  it('the id of another batch, also after a refused attempt with it', async () => {
    const { store, fork } = await forked();
    fork.transact((tx) => tx.users.delete('a'));
    const post = store.transact((tx) => tx.posts.insert({ user: 'a', at: new Date(1) }));
    await expect(store.merge(fork, { id: 'fix' })).rejects.toMatchObject({ reason: 'ReferenceViolation' });
    store.undo(post.offset);
    const { offset } = await store.merge(await store.fork(), { id: 'fix' });
    await expect(store.merge(fork, { id: 'fix' })).rejects.toMatchObject({ reason: 'IdReused', offset });
    await expect(store.merge(fork, { id: 'fix', dryRun: true })).rejects.toMatchObject({ reason: 'IdReused' });
    expect((await store.merge(fork)).changes).toHaveLength(1);
  });

  it('a fork whose base or events are gone', async () => {
    const store = createStore({ tables, events, keep: { batches: 1 } });
    const fork = await store.fork({ keep: { batches: 1 } });
    for (const side of [store, fork]) for (let i = 0; i < 30; i++) side.transact((tx) => tx.nextId('x'));
    await expect(store.merge(fork, { events: false })).rejects.toThrow(
      'its base, the state at offset 0, is no longer retained',
    );
    await expect(store.merge(fork, { events: true })).rejects.toThrow('pass `events: false`');
  });

  it('anything but an open, direct fork of the same store', async () => {
    const { store, fork } = await forked();
    for (const other of [undefined, store, (await forked()).fork, await fork.fork()])
      await expect(store.merge(other as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
    fork.close();
    await expect(store.merge(fork)).rejects.toMatchObject({ code: 'StoreClosed' });
  });

  it('to bring an erased row back', async () => {
    const { store, fork } = await forked();
    fork.transact((tx) => tx.users.update('a', { cents: 1 }));
    await Promise.allSettled([
      store.merge(fork, { resolve: () => 'theirs' }),
      store.erase({ table: 'users', key: 'a' }),
    ]);
    expect(store.now().users.has('a')).toBe(false);
  });

  it('rows of another definition', async () => {
    const store = createStore({ tables: { users } });
    const wider = table(User.extend({ note: z.string().optional() }), { primaryKey: 'id' });
    const fork = await store.fork({ tables: { users: wider } });
    fork.transact((tx) => tx.users.insert({ id: 'a', seat: 1, cents: 1 }));
    await expect(store.merge(fork)).rejects.toMatchObject({ code: 'SchemaIncompatible', table: 'users' });
  });

  it.each([
    ['other fields', Mail.extend({ cc: z.string().optional() })],
    ['another migration', event(Mail, { migrate: { 2: (data: { to: string }) => data } })],
  ])('events with %s, unless they are left out', async (_, Mailed) => {
    const store = createStore({ tables, events });
    const fork = await store.fork({ tables, events: { Mailed: Mailed as typeof events.Mailed } });
    fork.transact((tx) => [tx.users.insert({ id: 'a', seat: 1, cents: 1 }), tx.emit('Mailed', { to: 'a' })]);
    const refusal = { code: 'SchemaIncompatible', event: 'Mailed' };
    await expect(store.merge(fork, { events: true })).rejects.toMatchObject(refusal);
    expect(await store.merge(fork, { events: false })).toMatchObject({
      offset: 1,
      changes: [{ key: 'a' }],
      events: [],
    });
  });

  it('a fork that has run an upgrade', async () => {
    const store = createStore({ tables });
    store.transact((tx) => tx.users.insert({ id: 'a', seat: 1, cents: 1 }));
    const double = upgrade({
      name: 'double',
      from: { users },
      to: { users },
      run: (_old, tx) => void tx.users.update('a', { cents: 2 }),
    });
    const fork = await store.fork({ tables, upgrades: [double] });
    const refusal = { code: 'SchemaIncompatible', reasons: ['the fork has run the upgrade double'] };
    await expect(store.merge(fork)).rejects.toMatchObject(refusal);
    expect([fork, store].map((side) => side.now().users.get('a')?.cents)).toEqual([2, 1]);
  });
});
