import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { schedule } from '../../../../src/entries/index.js';
import { replay } from '../../../../src/entries/replay.js';
import { command, commands, recordedShop } from '../../../support/servers/recorded-shop.js';
import { doubling, replayed, withDeposits } from '../../../support/servers/replayed-shop.js';
import { erasableShop } from '../../../support/stores/erasable-shop.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const REFUSED = { code: 'Conflict', reason: 'ReplayWarning' };

describe('an erasure', () => {
  it('blocks the merge if a command is replayed without the erased row, until it is excluded', async () => {
    const count = command(t.null, (tx) => void tx.accounts.put({ id: 'n', owner: '', balance: tx.orders.count() }), {
      allow: true,
    });
    const { store, send } = erasableShop({ commands: { ...commands, count } });
    await send('order', 'tea');
    await send('count');
    await eraseAsAdvised(store, { table: 'orders', key: 1 });
    const { onto, report } = await replayed(store, { count });
    expect(report.warnings).toMatchObject([{ kind: 'erasure', offset: 2 }]);
    await expect(store.merge(onto)).rejects.toMatchObject(REFUSED);
    expect(await store.merge(onto, { dryRun: true })).toMatchObject({ changes: [{ key: 'n' }], violations: [REFUSED] });
    const second = await replayed(store, { count }, { exclude: ({ offset }) => offset === 2 });
    expect(second.report).toMatchObject({ warnings: [], rows: [], merged: [{}, { reason: 'excluded' }] });
  });

  it('gives no warning for later commands', async () => {
    const { store, send } = erasableShop();
    await send('open', 'a');
    await send('order', 'tea');
    await eraseAsAdvised(store, { table: 'orders', key: 1 });
    await send('add', { id: 'a', amount: 1 });
    expect((await replayed(store, doubling)).report).toMatchObject({ verdict: 'different', warnings: [] });
  });
});

describe('an earlier correction', () => {
  it('blocks a merge only if the corrected commands were replayed again', async () => {
    const { store } = await withDeposits(10);
    await store.merge((await replayed(store, doubling)).onto);
    using later = await store.fork({ at: 2 });
    expect((await replay(store, { onto: later, commands })).warnings).toEqual([]);
    const { onto } = await replayed(store, doubling);
    await expect(store.merge(onto, { ignoreWarnings: ['conflict'] })).rejects.toMatchObject({ ...REFUSED, offset: 2 });
    await store.merge(onto, { ignoreWarnings: ['correction', 'conflict'] });
    expect(store.now().accounts.get('a')?.balance).toBe(20);
  });

  it('does not count if it has changed nothing', async () => {
    const { store } = await withDeposits(10);
    await store.merge((await replayed(store)).onto);
    expect((await replayed(store)).report.warnings).toEqual([]);
  });

  it('does not count if it has only set a timer again, at another offset', async () => {
    const { store, send } = recordedShop();
    await send('remind', 'tea');
    using onto = await store.fork({ at: 0 });
    onto.transact((tx) => tx.accounts.put({ id: 'a', owner: '', balance: 0 }));
    onto.transact((tx) => tx.accounts.delete('a'));
    await replay(store, { onto, commands });
    expect((await store.merge(onto, { timers: true })).changes).toEqual([]);
    expect((await replayed(store)).report.warnings).toEqual([]);
  });

  it('counts if it has only moved a timer', async () => {
    const remind = command(t.string, (tx, text) => schedule(tx, 'Reminded', { text }, { at: tx.at + 200 }), {
      allow: true,
    });
    const { store, send } = recordedShop();
    await send('remind', 'tea');
    await store.merge((await replayed(store, { remind })).onto, { timers: true });
    expect((await replayed(store)).report.warnings).toContainEqual(expect.objectContaining({ kind: 'correction' }));
  });

  it('blocks the merge of a replayed fork even if the correction was merged after that replay ran', async () => {
    const { store } = await withDeposits(10);
    const [first, second] = [await replayed(store, doubling), await replayed(store, doubling)];
    await store.merge(first.onto);
    await expect(store.merge(second.onto, { resolve: () => 'theirs' })).rejects.toMatchObject(REFUSED);
  });
});

describe('additional ids that a replay allocates', () => {
  async function catchUp(idGap: number) {
    const order = command(t.string, (tx, _item, info) => commands.order.handler(tx, 'allowed', info), { allow: true });
    const { store, send } = recordedShop();
    await send('order', 'banned');
    const { onto } = await replayed(store, { order }, { idGap });
    await send('order', 'tea');
    await replay(store, { onto, commands });
    await store.merge(onto, { ignoreWarnings: ['outcome'] });
    return Array.from(store.now().orders.scan(), ({ id, item }) => id + item);
  }

  it('block a merge if the store has allocated them, too', () => expect(catchUp(0)).rejects.toMatchObject(REFUSED));

  it("avoid the store's new ids with idGap", async () => expect(await catchUp(10)).toEqual(['1tea', '11allowed']));

  it('also cause a warning if a direct transaction on the fork has allocated them', async () => {
    const { store, send } = recordedShop();
    await send('order', 'tea');
    using onto = await store.fork({ at: 0 });
    onto.transact((tx) => tx.orders.insert({ id: tx.nextId('orders'), item: 'own', code: '', paid: false }));
    expect((await replay(store, { onto, commands })).warnings).toContainEqual(expect.objectContaining({ kind: 'id' }));
  });

  it('cause a warning if they may displace an id that was returned to a user', async () => {
    const order = command(
      t.string,
      (tx, item, info) => ['gift', item].map((one) => commands.order.handler(tx, one, info)),
      { allow: true },
    );
    const { store, send } = recordedShop();
    await send('order', 'tea');
    expect((await replayed(store, { order })).report.warnings).toMatchObject([{ kind: 'idCount', offset: 1 }]);
  });
});

describe('a fired timer that differs', () => {
  it.each([
    ['lacks it', command(t.string, () => undefined, { allow: true })],
    [
      'has another interval',
      command(t.string, (tx, text) => schedule(tx, 'Reminded', { text }, { at: tx.at + 50, repeat: 900 }), {
        allow: true,
      }),
    ],
  ])('is a warning if the fork %s', async (_, subscribe) => {
    const { store, send, wait } = recordedShop();
    await send('subscribe', 'tea');
    await wait(60);
    expect((await replayed(store, { subscribe })).report.warnings).toMatchObject([{ kind: 'timer', offset: 2 }]);
  });

  it('blocks the merge only with `timers: true`', async () => {
    const remind = command(t.string, (tx, text) => schedule(tx, 'Reminded', { text }, { at: tx.at + 200 }), {
      allow: true,
    });
    const { store, send, wait } = recordedShop();
    await send('remind', 'tea');
    await wait(1000);
    const { onto } = await replayed(store, { remind });
    await expect(store.merge(onto, { timers: true })).rejects.toMatchObject({ ...REFUSED, offset: 2 });
    expect((await store.merge(onto, { timers: false })).changes).toEqual([]);
  });
});

describe('a batch that is not a command', () => {
  it('blocks the merge if it has won a conflict that `resolve` did not decide', async () => {
    const { store } = await withDeposits(10);
    store.transact((tx) => tx.accounts.update('a', { balance: 11 }));
    await expect(store.merge((await replayed(store, doubling)).onto)).rejects.toMatchObject({ ...REFUSED, offset: 3 });
    expect((await replayed(store, doubling, { resolve: () => 'theirs' })).report.warnings).toEqual([]);
  });

  it('blocks the merge if the replay had to skip it', async () => {
    const order = command(t.string, (tx, _item, info) => commands.order.handler(tx, 'jam', info), { allow: true });
    const { store, send } = recordedShop();
    await send('order', 'tea');
    store.transact((tx) => tx.orders.insert({ id: 9, item: 'jam', code: '', paid: false }));
    await expect(store.merge((await replayed(store, { order })).onto)).rejects.toThrow('would take all of it back');
  });
});
