import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, effects, projection, schedule, table, upgrade } from '../../../../src/entries/index.js';
import { replay } from '../../../../src/entries/replay.js';
import { command, commands, events, recordedShop, tables } from '../../../support/servers/recorded-shop.js';
import { doubling, replayed, withDeposits } from '../../../support/servers/replayed-shop.js';
import { erasableEvents, erasableShop } from '../../../support/stores/erasable-shop.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

describe('replayed batches that are not commands', () => {
  it('are merged by field, and win a conflict unless `resolve` decides otherwise', async () => {
    const { store } = await withDeposits(10);
    store.transact((tx) => tx.accounts.update('a', { owner: 'bob' }));
    store.transact((tx) => tx.accounts.update('a', { balance: 11 }));
    const { report, onto } = await replayed(store, doubling);
    expect(report.differences).toMatchObject([{ offset: 2 }, { offset: 4, conflicts: [{ fields: ['balance'] }] }]);
    expect(onto.now().accounts.get('a')).toMatchObject({ owner: 'bob', balance: 11 });

    const decided = await replayed(store, doubling, { resolve: () => 'ours' });
    expect(decided.report.differences[1]!.conflicts).toEqual([]);
    expect(decided.onto.now().accounts.get('a')).toMatchObject({ owner: 'bob', balance: 20 });
    await expect(replayed(store, doubling, { resolve: () => JSON.parse('{') })).rejects.toThrow(SyntaxError);
    await expect(replayed(store, doubling, { resolve: () => 'mine' as never })).rejects.toThrow('resolve must');
  });

  it('are left out and reported if they violate a constraint', async () => {
    const { store, send } = recordedShop();
    await send('order', 'TEA');
    store.transact((tx) => tx.orders.insert({ id: 9, item: 'tea', code: '', paid: false }));
    const order = command(t.string, (tx, item, info) => commands.order.handler(tx, item.toLowerCase(), info));
    const { report } = await replayed(store, { order });
    expect(report.differences[1]).toMatchObject({ outcome: { replayed: { code: 'UniqueViolation' } } });
  });

  it("fire only the timers that exist in the fork, with the fork's event data", async () => {
    const { store, send, wait } = recordedShop();
    for (const text of ['none', 'twice', 'same', 'other']) await send('remind', text);
    await wait(100);
    const texts: Record<string, string[]> = { none: [], twice: ['twice', 'extra'], same: ['same'], other: ['new'] };
    const remind = command(t.string, (tx, input) => {
      for (const text of texts[input]!) schedule(tx, 'Reminded', { text }, { at: tx.at + 100 });
    });
    const { report, onto } = await replayed(store, { remind });
    expect(report.differences.map(({ offset }) => offset)).toEqual([1, 2, 4, 5, 8]);
    const batches = await Array.fromAsync([5, 6, 7, 8], (offset) => onto.batch(offset));
    const fired = batches.flatMap((batch) => batch.events.map(({ data }) => data));
    expect(fired).toEqual([{ text: 'twice' }, { text: 'same' }, { text: 'new' }]);
    expect(report.rows).toMatchObject([{ kind: 'insert', after: { data: { text: 'extra' } } }]);
  });

  it('fire timers that have other ids in the fork, which is no difference', async () => {
    const mails = effects({ name: 'mails', events, on: { Reminded() {} } });
    const { store, send, wait } = recordedShop({ effects: [mails] });
    await send('remind', 'fired');
    await wait(100);
    await store.effects.idle();
    await send('remind', 'waiting');
    using onto = await store.fork({ at: 0, tables, events, effects: [] } as never);
    expect(await replay(store, { onto, commands } as never)).toMatchObject({ differences: [], rows: [] });
    expect(await store.merge(onto, { dryRun: true, events: false })).toMatchObject({ violations: [] });
  });

  it('do not delete a row that expires later in the fork', async () => {
    const { store, send, wait } = recordedShop();
    await send('hold', 'a');
    await wait(100);
    store.transact((tx) => tx.nextId('other'));
    const hold = command(t.string, (tx, id) => void tx.holds.insert({ id, until: tx.at + 500 }));
    const { report } = await replayed(store, { hold });
    expect(report).toMatchObject({ differences: [{ offset: 1 }], rows: [{ table: 'holds', kind: 'insert' }] });
  });

  it('keep a row that was already expired when they wrote it, as the original store did', async () => {
    const { store } = recordedShop();
    store.transact((tx) => tx.holds.insert({ id: 'a', until: tx.at }));
    const { report, onto } = await replayed(store);
    expect(report).toMatchObject({ differences: [], rows: [] });
    expect(onto.now().holds.size).toBe(1);
  });

  it('keep a row that they reinsert after it was deleted by cascade from an expired parent', async () => {
    const references = { hold: { fields: ['id'], to: () => tables.holds, onDelete: 'cascade' } } as const;
    const seats = table(t.strict({ id: t.string }), { primaryKey: 'id', references });
    let now = 0;
    using store = createStore({ tables: { ...tables, seats }, events, expiry: 'transactions', clock: () => now });
    for (now of [1000, 2000])
      store.transact((tx) => [tx.holds.insert({ id: 'a', until: now + 10 }), tx.seats.insert({ id: 'a' })]);
    expect((await replayed(store)).report).toMatchObject({ differences: [], rows: [] });
  });

  /** Two expired holds. Only the first can be deleted, because only one seat may be without a hold. */
  function withBlockedHold() {
    const seats = table(t.strict({ id: t.string, hold: t.union([t.string, t.null]) }), {
      primaryKey: 'id',
      indexes: { byHold: { on: ['hold'], unique: true } },
      references: { hold: { fields: ['hold'], to: () => tables.holds, onDelete: 'setNull' } },
    });
    let now = 1000;
    const options = { events, expiry: 'transactions', clock: () => now, onError: () => undefined } as const;
    const store = createStore({ ...options, tables: { ...tables, seats } });
    for (const id of ['b', 'a'])
      store.transact((tx) => [tx.holds.insert({ id, until: 1010 }), tx.seats.insert({ id, hold: id })]);
    now = 2000;
    return store;
  }

  it("delete an expired row whose deletion was blocked until the transaction's own writes", async () => {
    using store = withBlockedHold();
    store.undo(1);
    const { report, onto } = await replayed(store);
    expect(report).toMatchObject({ differences: [], rows: [] });
    expect(onto.now().holds.size).toBe(0);
  });

  it('delete an expired row whose deletion a merge has unblocked', async () => {
    using store = withBlockedHold();
    store.transact((tx) => tx.accounts.insert({ id: 'a', owner: 'ada', balance: 0 }));
    using fork = await store.fork();
    fork.transact((tx) => tx.seats.delete('a'));
    await store.merge(fork);
    const { report, onto } = await replayed(store);
    expect(report).toMatchObject({ differences: [], rows: [] });
    expect(onto.now().holds.size).toBe(0);
  });

  it('expire no rows if the original batch only parked a timer', async () => {
    const options = { tables, events, timers: 'manual', expiry: 'transactions', onError: () => undefined } as const;
    using store = createStore(options);
    store.transact((tx) => {
      tx.holds.insert({ id: 'a', until: tx.at });
      schedule(tx, 'Reminded', { text: '' }, { at: tx.at, key: 'k', repeat: 'unknown' });
    });
    await store.fireTimers();
    const { onto } = await replayed(store);
    expect([store.head, store.now().holds.size, onto.now().holds.size]).toEqual([2, 1, 1]);
  });

  it.each(['expired', 'live'])('expire no rows if the original batch erased a field of the %s row', async (key) => {
    const fields = t.strict({ id: t.string, owner: t.string, until: t.number });
    const locks = table(fields, { primaryKey: 'id', expires: 'until' });
    using store = createStore({
      tables: { ...tables, locks },
      events: erasableEvents,
      expiry: 'transactions',
      clock: () => 1000,
    });
    store.transact((tx) => {
      for (const [id, until] of Object.entries({ expired: 1000, other: 1000, live: 2000 }))
        tx.locks.insert({ id, owner: `owner ${id.length}`, until });
    });
    await eraseAsAdvised(store, { table: 'locks', key }, { fields: { owner: 'nobody' } });
    using onto = await store.fork({ at: 0 });
    expect(await replay(store, { onto, commands } as never)).toMatchObject({ differences: [], rows: [] });
    expect([store.now().locks.size, onto.now().locks.size]).toEqual([3, 3]);
  });

  it('expire no rows if the original batch was an upgrade', async () => {
    using old = createStore({ tables, events, expiry: 'transactions', clock: () => 1000 });
    old.transact((tx) => ['a', 'b'].map((id) => tx.holds.insert({ id, until: 1000 })));
    const extend = upgrade({
      name: 'extend',
      from: { holds: tables.holds },
      to: tables,
      run: (_, tx) => void tx.holds.update('a', { until: 2000 }),
    });
    using store = await old.fork({ tables, events, upgrades: [extend] });
    const { onto: skipping } = await replayed(store);
    using merging = await store.fork({ at: 0, tables, events, upgrades: [] });
    expect(await replay(store, { onto: merging, commands } as never)).toMatchObject({ differences: [], rows: [] });
    expect([store, skipping, merging].map((one) => one.now().holds.size)).toEqual([2, 2, 2]);
  });

  it.each([undefined, { fields: { item: 'erased' } }])('bring back nothing that was erased by %o', async (options) => {
    const { store, send } = erasableShop();
    await send('open', 'a');
    await send('add', { id: 'a', amount: 1 });
    await send('order', 'Lovelace');
    await send('pay', 1);
    await eraseAsAdvised(store, { table: 'orders', key: 1 }, options);
    const { report, onto } = await replayed(store);
    expect(report).toMatchObject({ differences: [], rows: [] });
    const batches = await Array.fromAsync([3, 4, 5], (offset) => onto.batch(offset));
    expect(JSON.stringify([report, batches])).not.toContain('Lovelace');
  });
});

describe('a replay', () => {
  it('limits its lists, but counts and passes on all differences', async () => {
    const { store } = await withDeposits(1, 2, 3);
    const seen: number[] = [];
    const { report } = await replayed(store, doubling, { listMax: 1, onDifference: (one) => seen.push(one.offset) });
    expect([report.differences.length, report.counts.different, seen]).toEqual([1, 3, [2, 3, 4]]);
  });

  it('continues where it was aborted', async () => {
    const { store } = await withDeposits(1, 2, 3);
    using onto = await store.fork({ at: 0 });
    const stop = new AbortController();
    const options = { onto, commands: { ...commands, ...doubling } };
    const first = replay(store, { ...options, signal: stop.signal, onDifference: () => stop.abort() });
    await expect(replay(store, options)).rejects.toThrow('another replay');
    await expect(first).rejects.toMatchObject({ code: 'WaitAborted' });
    let last = 0;
    const report = await replay(store, { ...options, onProgress: ({ offset }) => (last = offset) });
    expect(report).toMatchObject({ from: 3, to: last, rows: [{ after: { balance: 12 } }] });
  });

  it('ends when its fork is closed', async () => {
    const { store } = await withDeposits(1, 2);
    const onto = await store.fork({ at: 0 });
    const running = replay(store, { onto, commands: { ...commands, ...doubling }, onDifference: () => onto.close() });
    await expect(running).rejects.toMatchObject({ code: 'StoreClosed' });
  });

  it('ends at a time', async () => {
    const { store, send, wait } = await withDeposits(1);
    await wait(10);
    await send('open', 'b');
    expect((await replayed(store, {}, { to: new Date(1005) })).report).toMatchObject({ to: 2, verdict: 'same' });
  });

  it('names a wrong option', async () => {
    const { store } = await withDeposits();
    const wrong = { onto: store, commands: { a: 1 }, ignore: ['accounts.age'], listMax: -1, resolve: 1, entries: [] };
    for (const [name, value] of Object.entries(wrong))
      await expect(replayed(store, {}, { [name]: value })).rejects.toThrow(name);
    using onto = await store.fork();
    await expect(replay(recordedShop().store, { onto, commands })).rejects.toMatchObject({ path: 'onto' });
    await expect(replay(store, { onto, commands, to: 0 })).rejects.toMatchObject({ path: 'to' });
    await expect(replay(store, { onto, commands, to: 9 })).rejects.toMatchObject({ code: 'OffsetInFuture' });
  });
});

describe('projections', () => {
  const counts = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
  const counting = (step: number, version = 1) =>
    projection({
      name: 'counts',
      version,
      sources: { accounts: tables.accounts },
      tables: { counts },
      on: { changes: { accounts: (tx, { key }) => void tx.counts.put({ id: key, n: step }) } },
    });

  it.each([
    ['the same fold', counting(1), []],
    ['another fold', counting(2), [{ table: 'counts', before: { n: 1 }, after: { n: 2 } }]],
    ['another fold with a new version', counting(2, 2), []],
  ])('compares the final rows of %s', async (_, next, rows) => {
    const definitions = { tables, events };
    using store = createStore({ ...definitions, projections: [counting(1)] });
    store.transact((tx) => tx.accounts.insert({ id: 'a', owner: '', balance: 0 }));
    const onto = await store.fork({ ...definitions, at: 0, projections: [next] });
    expect((await replay(store, { onto, commands })).rows).toMatchObject(rows);
  });
});
