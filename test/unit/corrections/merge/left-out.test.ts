import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, listTimers, openStore, schedule, table } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const locks = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
const refers = (onDelete: 'cascade' | 'setNull') =>
  table(t.strict({ id: t.string, lock: t.union([t.string, t.null]), note: t.string }), {
    primaryKey: 'id',
    references: { lock: { fields: ['lock'], to: () => locks, onDelete } },
  });
const tables = { locks, seats: refers('cascade'), doors: refers('setNull') };
const events = { Rang: t.strict({}) };

async function forked() {
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  const store = createStore({ tables, events, clock: () => 0, expiry: 'transactions', timers: 'manual', onError });
  store.transact((tx) => {
    for (const id of ['a', 'b', 'c']) tx.locks.insert({ id, until: 50 });
    for (const rows of [tx.seats, tx.doors]) rows.insert({ id: 'x', lock: 'a', note: '' });
  });
  return { store, errors, fork: await store.fork() };
}

describe('a row that has expired in a fork whose clock was advanced', () => {
  it('stays in the parent, with the rows that refer to it', async () => {
    const { store, fork } = await forked();
    await fork.advanceTo(100);
    expect(fork.now().locks.size).toBe(0);
    expect((await store.merge(fork)).changes).toEqual([]);
  });

  it('does not hide what the fork has written before or afterwards', async () => {
    const { store, fork } = await forked();
    fork.transact((tx) => [
      tx.locks.delete('b'),
      tx.locks.update('c', { until: 70 }),
      tx.locks.insert({ id: 'd', until: 9 }),
    ]);
    await fork.advanceTo(100);
    fork.transact((tx) => tx.doors.update('x', { note: 'oiled' }));
    await store.merge(fork);
    expect(Array.from(store.now().locks.scan(), ({ id, until }) => id + until)).toEqual(['a50', 'c70', 'd9']);
    expect(store.now().doors.get('x')).toEqual({ id: 'x', lock: 'a', note: 'oiled' });
  });
});

describe('a fork with events and timers', () => {
  async function withBoth() {
    const made = await forked();
    made.fork.transact((tx) => [tx.locks.delete('b'), tx.emit('Rang', {}), schedule(tx, 'Rang', {}, { at: 5 })]);
    return made;
  }

  it.each([
    [{}, 'events'],
    [{ timers: true }, 'events'],
    [{ events: false }, 'timers'],
  ])('is not merged with %o, which lacks `%s`', async (options, path) => {
    const { store, fork } = await withBoth();
    const refusal = { code: 'OptionInvalid', path, message: expect.stringContaining(`\`${path}: true\``) as string };
    expect((await store.merge(fork, { ...options, dryRun: true })).violations).toMatchObject([refusal]);
    await expect(store.merge(fork, options)).rejects.toMatchObject(refusal);
    expect(store.head).toBe(1);
  });

  it.each([true, false])('is merged once the caller has said %s to both', async (takes) => {
    const { store, fork, errors } = await withBoth();
    const { events: emitted } = await store.merge(fork, { events: takes, timers: takes });
    const count = Number(takes);
    expect([store.now().locks.size, emitted.length, listTimers(store.now()).length]).toEqual([2, count, count]);
    expect(errors).toEqual([]);
  });

  it('needs `timers: false` once it has fired a timer', async () => {
    const { store, fork } = await withBoth();
    await fork.advanceTo(10);
    await expect(store.merge(fork, { events: true })).rejects.toThrow('Pass `timers: false`');
    expect((await store.merge(fork, { events: true, timers: false })).events).toHaveLength(1);
  });

  it('needs `events: false` once it has dropped batches that may have events', async () => {
    const { store } = await forked();
    using fork = await store.fork({ keep: { batches: 1 } });
    fork.transact((tx) => tx.emit('Rang', {}));
    for (const id of ['a', 'b', 'c']) fork.transact((tx) => tx.locks.delete(id));
    await expect(store.merge(fork)).rejects.toThrow('`events: false`');
    await store.merge(fork, { events: false });
    expect(store.now().locks.size).toBe(0);
  });
});

describe('a dry run fails where the merge would', () => {
  const open = (medium: BlockMedium, options: object = {}) =>
    openStore({
      tables,
      log: sharedLog(() => Promise.resolve(medium.open()), { name: 'test', ...options }),
      retain: 'all',
    });

  it('for the size of its batch', async () => {
    await using store = await open(new BlockMedium());
    using fork = await store.fork();
    for (let i = 0; i < 30; i++)
      fork.transact((tx) => tx.seats.insert({ id: `${i}`, lock: null, note: 'x'.repeat(3e5) }));
    expect((await store.merge(fork, { dryRun: true })).violations).toMatchObject([{ code: 'BatchTooLarge' }]);
    await expect(store.merge(fork)).rejects.toMatchObject({ code: 'BatchTooLarge' });
  });

  it('in a process that does not write', async () => {
    const medium = new BlockMedium();
    await using _writer = await open(medium, { writers: 'one' });
    await using store = await open(medium, { writers: 'one' });
    using fork = await store.fork();
    expect((await store.merge(fork, { dryRun: true })).violations).toMatchObject([{ code: 'LogRefused' }]);
    await expect(store.merge(fork)).rejects.toMatchObject({ code: 'LogRefused' });
  });
});
