import * as t from 'io-ts';
import { createStore, event, openStore, table } from 'memoir';
import { inspector } from 'memoir/inspector';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openShop } from '../../../../examples/inspector.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { busyShop } from '../../../support/stores/busy-shop.js';
import { serve } from '../../../support/stores/inspected-store.js';

const { tables, events } = busyShop;
type Get = Awaited<ReturnType<typeof serve>>['get'];
type Values = Readonly<Record<string, string | number>>;

/** All pages of the streams, each as its name and length. */
async function streamsOf(get: Get, values: Values = {}): Promise<readonly string[]> {
  const { rows, next } = await get('streams', { limit: 2, ...values });
  const own = rows.map(({ fields }) => fields.map(([, value]) => JSON.stringify(value)).join(' '));
  return next === undefined ? own : [...own, ...(await streamsOf(get, { ...values, after: next }))];
}

/** The positions in all pages of a stream. */
async function positionsOf(get: Get, values: Values): Promise<readonly number[]> {
  const { items, next } = await get('events', { limit: 2, ...values });
  const own = items.map(({ position }) => position);
  return next === undefined ? own : [...own, ...(await positionsOf(get, { ...values, before: next }))];
}

describe('streams', () => {
  it('are read in pages at any moment, also from batches that a shared log does not have in memory', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
    const store = await openStore({ tables, events, log, keep: { batches: 2 }, retain: 'all' });
    onTestFinished(() => store.close());
    for (let count = 1; count <= 6; count++)
      await store.transact((tx) => {
        tx.emit('Counted', { count }, { stream: 'all' });
        tx.emit('Noted', { note: '' }, { stream: count % 2 === 0 ? 'all' : `odd-${count}` });
      });
    expect(store.stats().log.batches).toBeLessThan(store.head);
    const { get } = await serve(inspector(store));
    expect(await streamsOf(get)).toEqual(['"all" 9', '"odd-1" 1', '"odd-3" 1', '"odd-5" 1']);
    expect(await streamsOf(get, { at: 3 })).toEqual(['"all" 4', '"odd-1" 1', '"odd-3" 1']);
    expect(await streamsOf(get, { at: 0 })).toEqual([]);
    expect(await streamsOf(get, { where: 'D-5' })).toEqual(['"odd-5" 1']);
    expect(await positionsOf(get, { stream: 'all' })).toEqual([9, 8, 7, 6, 5, 4, 3, 2, 1]);
    expect(await positionsOf(get, { stream: 'all', at: 5, event: 'Noted' })).toEqual([6, 3]);
    expect(await positionsOf(get, { stream: 'all', after: 3 })).toEqual([9, 8, 7, 6, 5]);
    expect(await positionsOf(get, { stream: 'none' })).toEqual([]);
  });

  it('leave out the events that were truncated, or removed with their batches', async () => {
    const store = createStore({ tables, events, streamsAsState: ['kept'] });
    for (const stream of ['kept', 'logged', 'kept', 'logged', 'kept'])
      store.transact((tx) => tx.emit('Counted', { count: 0 }, { stream }));
    store.transact((tx) => tx.stream('kept').truncate(2));
    const { get } = await serve(inspector(store));
    expect(await positionsOf(get, { stream: 'kept' })).toEqual([3, 2]);
    expect((await get('events', { stream: 'kept', before: 2 })).isTruncated).toBe(true);
    expect((await get('events', { stream: 'logged', before: 2 })).isTruncated).toBe(false);
    store.compact(4);
    expect(await positionsOf(get, { stream: 'kept' })).toEqual([3, 2]);
    expect(await positionsOf(get, { stream: 'logged' })).toEqual([2]);
    expect(await streamsOf(get, { at: 3 })).toEqual(['"kept" 2', '"logged"']);
  });

  it('ask for their floor only once, since that can read files', async () => {
    const store = createStore({ tables, events });
    for (let count = 0; count < 50; count++) store.transact((tx) => tx.emit('Counted', { count }, { stream: 'all' }));
    const { get } = await serve(inspector(store));
    const floor = vi.spyOn(Object.getPrototypeOf(store.stream('all')) as { floor: number }, 'floor', 'get');
    const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
    onTestFinished(() => [floor, now].forEach((spy) => spy.mockRestore()));
    expect((await get('events', { stream: 'all' })).items).toHaveLength(50);
    expect(floor).toHaveBeenCalledOnce();
  });

  it('refuse a filter by a type that the store does not read, as the log does', async () => {
    const medium = new BlockMedium();
    const log = () => sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
    const old = await openStore({ tables, events, log: log(), retain: 'all' });
    await old.transact((tx) => tx.emit('Noted', { note: '' }, { stream: 'all' }));
    await old.close();
    const { Counted } = events;
    await using store = await openStore({ tables, events: { Counted }, log: log(), retain: 'all', retired: ['Noted'] });
    const { get } = await serve(inspector(store));
    expect([(await get('batch', { at: 1 })).eventCount, await positionsOf(get, { stream: 'all' })]).toEqual([0, []]);
    for (const name of ['events', 'batches'] as const)
      await expect(get(name, { stream: 'all', event: 'Noted' })).rejects.toThrow('the store defines Counted');
  });

  it('have neither erased values nor erased names', async () => {
    const users = table(t.strict({ id: t.string, mail: t.string }), { primaryKey: 'id' });
    const personal = { table: 'users', key: 'user', fields: { user: 'erased', mail: 'erased' } } as const;
    const Joined = event(t.strict({ user: t.string, mail: t.string }), { personal });
    const store = createStore({ tables: { users }, events: { Joined } });
    store.transact((tx) => {
      tx.users.insert({ id: 'ada-4711', mail: 'ada@example.org' });
      for (const stream of ['ada-4711', 'all'])
        tx.emit('Joined', { user: 'ada-4711', mail: 'ada@example.org' }, { stream });
    });
    const { get } = await serve(inspector(store));
    await store.erase({ table: 'users', key: 'ada-4711' }, { eraseIn: ['all:streams'] });
    expect(await streamsOf(get, { at: 1 })).toEqual(['"all" 1']);
    expect(await positionsOf(get, { stream: 'ada-4711' })).toEqual([]);
    expect(JSON.stringify(await get('events', { stream: 'all', at: 1 }))).toMatch(/^(?!.*ada).*Joined/);
  });
});

it('names the projection and the sources of a derived table', async () => {
  const { get } = await serve(inspector(createStore(busyShop)));
  const { tables: all } = await get('schema');
  expect(Object.fromEntries(all.map(({ name, projection }) => [name, projection]))).toEqual({
    orders: undefined,
    totals: { name: 'tally', tables: ['totals'], sources: ['orders'], events: ['Noted'] },
  });
});

it('the example goes on trading after its newest order is undone', () => {
  const { shop, next } = openShop();
  next();
  shop.undo(shop.head);
  for (let i = 0; i < 40; i++) next();
  const states = ['A1300', 'A1301'].map((id) => shop.now().orders.get(id)?.state);
  expect(states).toEqual([undefined, 'sent']);
});
