import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { createStore, getTimer, listTimers, schedule, table, unschedule } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { events, reminders, tables, textsOf } from '../../../support/stores/reminders.js';

describe('schedule', () => {
  it('sets, moves and cancels timers with its transaction', () => {
    const store = createStore(reminders().manual);
    const listed: string[] = [];
    store.live((db) => listTimers(db)).subscribe((all) => listed.push(all.map(({ key }) => key).join()));
    store.transact((tx) => {
      schedule(tx, 'Reminded', { text: 'a' }, { at: new Date(5000), key: 'a', stream: 's', meta: { by: 'ada' } });
      schedule(tx, 'Reminded', { text: 'b' }, { at: 6000 });
    });
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'later' }, { at: 7000, key: 'a' }));
    errorOf(() => store.transact((tx) => [unschedule(tx, 'a'), tx.people.getOrThrow('nobody')]));
    store.with((tx) => unschedule(tx, 'a'));
    store.transact((tx) => unschedule(tx, 'a'));
    expect(store.transact((tx) => unschedule(tx, 'a'))).toMatchObject({ appended: false });
    expect(listed).toEqual(['', 'a,memoir.2', 'memoir.2,a', 'memoir.2']);
    const first = { key: 'a', at: 5000, type: 'Reminded', data: { text: 'a' }, stream: 's', meta: { by: 'ada' } };
    expect(listTimers(store.asOf(1), { limit: 1 })).toStrictEqual([first]);
    expect(getTimer(store.asOf(2), 'a')).not.toHaveProperty('stream');
  });

  it.each([
    [undefined, 'schedule'],
    [{}, '`at`'],
    [{ at: '2030-01-01' }, '`at`'],
    [{ at: new Date(NaN) }, '`at`'],
    [{ at: Infinity }, '`at`'],
    [{ at: 0, key: '' }, '`key`'],
    [{ at: 0, repeat: 0 }, '`repeat`'],
    [{ at: 0, stream: 3 }, 'stream'],
    [{ at: 0, every: 3 }, 'every'],
    [{ at: 0, meta: { call() {} } }, 'meta'],
  ])('refuses the options %o, and writes nothing', (options, named) => {
    const store = createStore({ tables, events });
    const { result } = store.transact((tx) => errorOf(() => schedule(tx, 'Reminded', { text: '' }, options as never)));
    expect([result.message, store.head]).toEqual([expect.stringContaining(named), 0]);
  });

  it('checks the event as emit does', () => {
    const store = createStore({ tables, events });
    const { result: ended } = store.transact((tx) => {
      // @ts-expect-error the type is unknown
      expect(errorOf(() => schedule(tx, 'Other', { text: '' }, { at: 0 })).code).toBe('EventUnknown');
      // @ts-expect-error the data do not fit
      expect(errorOf(() => schedule(tx, 'Reminded', { text: 1 }, { at: 0 })).code).toBe('EventInvalid');
      expect(errorOf(() => schedule(tx, 'Reminded', { text: 'x'.repeat(70_000) }, { at: 0 })).code).toBe('RowTooLarge');
      return tx;
    });
    expect(errorOf(() => unschedule(ended, 'a')).code).toBe('TransactionEnded');
    expect(errorOf(() => unschedule(store as never, 'a')).message).toContain('must be the tx');
  });

  it('runs the schema of the event once', async () => {
    const Paid = z.object({ cents: z.number().overwrite((euros) => euros * 100), on: z.date() });
    const store = createStore({ tables, events: { Paid } });
    await store.transactAsync((tx) => schedule(tx, 'Paid', { cents: 2, on: new Date(5) }, { at: 0 }));
    await store.fireTimers();
    expect(store.lastBatch()!.events[0]!.data).toEqual({ cents: 200, on: new Date(5) });
  });

  it('works in transactAsync, which sees its own timers and conflicts on those that it reads', async () => {
    const store = createStore(reminders().manual);
    const once = (text: string) =>
      store.transactAsync(async (tx) => {
        const isSet = getTimer(tx, 'once') !== undefined;
        await Promise.resolve();
        if (!isSet) schedule(tx, 'Reminded', { text }, { at: 1, key: 'once' });
        schedule(tx, 'Reminded', { text: `also ${text}` }, { at: 1 });
        schedule(tx, 'Reminded', { text: 'never' }, { at: 1, key: 'never' });
        unschedule(tx, 'never');
        return listTimers(tx).length;
      });
    expect((await Promise.all([once('a'), once('b')])).map(({ result }) => result)).toEqual([2, 3]);
    await store.fireTimers();
    expect(textsOf(store)).toEqual(['a', 'also a', 'also b']);
  });

  it('lets asynchronous transactions set timers side by side', async () => {
    const store = createStore(reminders().manual);
    const set = (text: string) =>
      store.transactAsync((tx) => schedule(tx, 'Reminded', { text }, { at: 1 }), { retry: { times: 0 } });
    await Promise.all(['a', 'b', 'c'].map(set));
    expect(await store.fireTimers()).toEqual({ fired: 3, parked: 0 });
  });

  it('reserves no table names, not even memoir.timers', async () => {
    const own = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    const store = createStore({ tables: { schedule: own, timers: own, 'memoir.timers': own }, events });
    store.transact((tx) => tx['memoir.timers'].insert({ id: 'mine' }));
    await store.restore(await store.snapshot().toBytes());
    expect(store.stats().tables['memoir.timers'].rows).toBe(1);
    expect(errorOf(() => store.transact((tx) => unschedule(tx, 'mine'))).message).toContain('no table of its own');
  });
});

describe('undo', () => {
  it('reverts the scheduling, rescheduling and cancelling of a timer, but not its firing', async () => {
    const store = createStore(reminders().manual);
    for (const at of [1, 2]) store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at, key: 'a' }));
    store.transact((tx) => unschedule(tx, 'a'));
    const undone = (offset: number) => getTimer(store.asOf(store.undo(offset, { compensate() {} }).offset), 'a')?.at;
    expect([3, 2, 1, 6].map(undone)).toEqual([2, 1, undefined, 1]);
    await store.fireTimers();
    expect(undone(8)).toBeUndefined();
    expect(errorOf(() => store.undo(7)).code).toBe('Conflict');
  });
});
