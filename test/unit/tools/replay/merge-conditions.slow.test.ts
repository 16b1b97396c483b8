import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { Rejection } from '../../../../src/entries/commands.js';
import { createStore, listTimers, schedule, upgrade, type MemoirError } from '../../../../src/entries/index.js';
import { replay } from '../../../../src/entries/replay.js';
import {
  Amount,
  command,
  commands,
  events,
  recordedShop,
  sender,
  tables,
} from '../../../support/servers/recorded-shop.js';
import { doubling, replayed, withDeposits } from '../../../support/servers/replayed-shop.js';

type Store = ReturnType<typeof recordedShop>['store'];
type Fork = Awaited<ReturnType<Store['fork']>>;

/** The warnings that refuse a merge. The dry run must have the same. */
async function refusals(store: Store, fork: Fork, options: object = {}) {
  const { violations } = await store.merge(fork, { ...options, dryRun: true });
  const error = await store.merge(fork as never, options).catch((thrown: MemoirError) => thrown);
  const { warnings = [] } = error as MemoirError;
  expect(new Set(violations.flatMap((one) => one.warnings))).toEqual(new Set(warnings));
  return warnings.map(({ kind, offset, command: name = '' }) => `${kind} ${offset} ${name}`.trim());
}

const balances = (store: Store | Fork) => Array.from(store.now().accounts.scan(), ({ id, balance }) => id + balance);

describe('a command that failed and now succeeds', () => {
  async function attempts(options: object = {}) {
    const { store, send } = await withDeposits();
    for (const amount of [-1, -2]) await send('add', { id: 'a', amount });
    const add = command(Amount, (tx, { id, amount }, info) => commands.add.handler(tx, { id, amount: -amount }, info), {
      allow: true,
    });
    return { store, ...(await replayed(store, { add }, options)) };
  }

  it('blocks the merge until each warning is ignored, and then its events are merged', async () => {
    const { store, onto } = await attempts();
    const ignoreWarnings = ({ offset }: { offset: number }) => offset === 2;
    expect(await refusals(store, onto, { ignoreWarnings, events: true })).toEqual(['outcome 3 add', 'event 3 add']);
    const merged = await store.merge(onto, { ignoreWarnings: ['outcome', 'event'], events: true });
    expect(merged.events).toMatchObject([{ data: { amount: 1 } }, { data: { amount: 2 } }]);
    expect(balances(store)).toEqual(['a3']);
  });

  it('stays failed if it is excluded', async () => {
    const { store, onto } = await attempts({
      exclude: ({ meta }: { meta: { outcome?: string } }) => meta.outcome === 'rejected',
    });
    expect(await refusals(store, onto)).toEqual([]);
    expect(balances(store)).toEqual(['a0']);
  });
});

describe('a command that succeeded and now fails', () => {
  const failing = (error: Error) => ({
    order: command(
      t.string,
      () => {
        throw error;
      },
      { allow: true },
    ),
  });

  const banned = failing(new Rejection('Banned', 'not for sale'));

  it.each([new Rejection('Banned', 'not for sale'), new TypeError('a bug')])(
    'with %s blocks the merge',
    async (error) => {
      const { store, send } = recordedShop();
      await send('order', 'tea');
      expect(await refusals(store, (await replayed(store, failing(error))).onto)).toEqual(['outcome 1 order']);
      expect(store.now().orders.size).toBe(1);
    },
  );

  it('loses its rows if the warning is accepted, and keeps them if it is excluded', async () => {
    const { store, send } = recordedShop();
    for (const item of ['tea', 'jam']) await send('order', item);
    const { onto } = await replayed(store, banned, { exclude: ({ offset }) => offset === 1 });
    expect(await refusals(store, onto)).toEqual(['outcome 2 order']);
    await store.merge(onto, { ignoreWarnings: ['outcome'] });
    expect(Array.from(store.now().orders.scan(), ({ item }) => item)).toEqual(['tea']);
  });

  it('does not block the merge if it has written nothing', async () => {
    const order = command(t.string, () => undefined, { allow: true });
    const { store, send } = recordedShop({}, { commands: { order } });
    await send('order', 'tea');
    const { onto, report } = await replayed(store, banned);
    expect([report.counts.different, await refusals(store, onto)]).toEqual([1, []]);
  });

  it('blocks the merge after other corrections, also if it comes after the replay', async () => {
    const order = command(
      t.string,
      (tx, item) => {
        if (item === 'junk' || tx.accounts.getOrThrow('a').balance > 10) throw new Rejection('Refused', 'no');
      },
      { allow: true },
    );
    const { store, send } = await withDeposits(10);
    for (const item of ['junk', 'tea']) await send('order', item);
    const { onto } = await replayed(store, { ...doubling, order });
    await send('order', 'jam');
    expect(await refusals(store, onto, { catchUp: true })).toEqual(
      [3, 4, 5].map((offset) => `outcome ${offset} order`),
    );
  });

  it('blocks the merge if the replay of an earlier, corrected command has changed the rows that it uses', async () => {
    const { store, send } = await withDeposits(10);
    await send('add', { id: 'a', amount: -8 });
    const add = command(
      Amount,
      (tx, { id, amount }, info) => commands.add.handler(tx, { id, amount: Math.min(amount, 5) }, info),
      { allow: true },
    );
    expect(await refusals(store, (await replayed(store, { add })).onto)).toEqual(['outcome 3 add']);
  });
});

it.each([
  [['b', 'c'], ['a', 'b', 'c'], ['a']],
  [['b:1'], ['a:1', 'b:2'], ['a']],
  [['a:1'], ['a:2', 'a:3'], []],
])('a command that emitted %j and now emits %j has events merged into streams %j', async (before, after, expected) => {
  const emitting = (texts: readonly string[]) => ({
    remind: command(
      t.null,
      (tx) => {
        for (const text of texts) tx.emit('Reminded', { text }, { stream: text[0]! });
      },
      { allow: true },
    ),
  });
  const { store, send } = recordedShop({}, { commands: emitting(before) });
  await send('remind');
  const { onto, report } = await replayed(store, emitting(after));
  const merged = await store.merge(onto, { events: true, ignoreWarnings: ['event'] });
  expect([report.warnings.length, merged.events.map(({ stream }) => stream)]).toEqual([1, expected]);
});

describe('ids of newId', () => {
  const drawing = (...targets: readonly string[]) => ({
    open: command(
      t.string,
      (tx, _id, { newId }) => {
        for (const owner of targets) {
          if (owner === 'hold') tx.holds.insert({ id: newId(), until: 1e9 });
          else tx.accounts.insert({ id: newId(), owner, balance: 0 });
        }
      },
      { allow: true },
    ),
  });

  it.each([
    [['hold', 'ada'], ['key 1 open']],
    [['gift', 'ada'], ['key 1 open']],
    [['ada', 'hold'], []],
    [['ada', 'gift'], []],
    [['bob'], []],
  ])('that the replay generates for %j block the merge with the warnings %j', async (targets, expected) => {
    const { store, send } = recordedShop({}, { commands: drawing('ada') });
    await send('open', '');
    expect(await refusals(store, (await replayed(store, drawing(...targets))).onto)).toEqual(expected);
  });
});

describe('a merge is refused for', () => {
  it('an accepted command that could not run again, even if it has written nothing', async () => {
    const { store, send } = await withDeposits(1);
    for (const name of ['signUp', 'signUp', 'pay']) await send(name, 'secret');
    const { onto, report } = await replayed(store, doubling);
    expect(await refusals(store, onto)).toEqual(['skipped 3 signUp', 'skipped 4 signUp']);
    expect(report.skipped).toContainEqual(expect.objectContaining({ reason: 'NotRun', name: 'pay' }));
  });

  it('a command that reads the clock, even if the value goes into an ignored field', async () => {
    const { store } = await withDeposits();
    const open = command(t.string, (tx, id) => tx.accounts.insert({ id, owner: 'ada', balance: Date.now() }), {
      allow: true,
    });
    const { onto } = await replayed(store, { open }, { ignore: ['accounts.balance'] });
    expect(await refusals(store, onto)).toEqual(['nondeterministic 1 open']);
  });

  it('an upgrade in the range', async () => {
    using old = createStore({ tables, events });
    await sender(old)('open', 'a');
    const noop = upgrade({ name: 'noop', from: { holds: tables.holds }, to: tables, run: () => undefined });
    using store = await old.fork({ tables, events, upgrades: [noop] });
    expect(await refusals(store as never, (await replayed(store)).onto)).toEqual(['upgrade 2']);
  });
});

describe('an unnamed timer that a corrected handler adds', () => {
  const reminding = (from: number) => ({
    remind: command(
      t.array(t.string),
      (tx, texts) => {
        for (const text of texts.slice(from)) schedule(tx, 'Reminded', { text }, { at: tx.at + 100 });
      },
      { allow: true },
    ),
  });

  it.each([true, false])('does not collide with the timers of later batches (catchUp: %s)', async (catchUp) => {
    const { store, send } = recordedShop({}, { commands: reminding(1) });
    await send('remind', ['ada']);
    const { onto } = await replayed(store, reminding(0));
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'job' }, { at: tx.at + 50 }));
    await sender(store, { commands: reminding(0), authenticate: () => ({ user: { id: 'bob' } }) })('remind', ['bob']);
    await store.merge(onto, { timers: true, catchUp });
    expect(listTimers(store.now()).map(({ data }) => data['text'])).toEqual(['job', 'bob', 'ada']);
  });

  it('blocks the merge if it reuses the key of a timer that has fired', async () => {
    const { store, send, wait } = recordedShop({}, { commands: reminding(1) });
    await send('remind', ['ada', 'bob']);
    await wait(100);
    expect(await refusals(store, (await replayed(store, reminding(0))).onto, { timers: true })).toEqual(['timer 2']);
  });
});

describe('commands after the replay', () => {
  it('do not block the merge or change the fork if they would write the same rows there', async () => {
    const { store, send } = await withDeposits(10);
    const { onto } = await replayed(store, doubling);
    await send('rename', 'a');
    await send('order', 'tea');
    expect(await refusals(store, onto)).toEqual([]);
    expect([onto.head, store.now().accounts.get('a')]).toEqual([2, { id: 'a', owner: 'clerk', balance: 20 }]);
  });

  it('that would write differently block the merge, unless `catchUp` is set or the warning is ignored', async () => {
    const copy = command(t.null, (tx) => void tx.accounts.put({ ...tx.accounts.getOrThrow('a'), id: 'copy' }), {
      allow: true,
    });
    const results = [];
    for (const options of [{}, { catchUp: true }, { ignoreWarnings: ['later'] }]) {
      const { store } = await withDeposits(10);
      const { onto } = await replayed(store, { ...doubling, copy });
      store.transact((tx) => tx.holds.insert({ id: 'job', until: 1e9 }));
      await sender(store, { commands: { copy }, authenticate: () => ({ user: { id: 'bob' } }) })('copy');
      results.push([...(await refusals(store, onto, options)), ...balances(store)]);
    }
    expect(results).toEqual([
      ['later 4 copy', 'a10', 'copy10'],
      ['a20', 'copy20'],
      ['a20', 'copy10'],
    ]);
  });

  it('do not see direct edits of the fork, which are merged by field afterwards', async () => {
    const { store, send } = await withDeposits(10);
    const { onto } = await replayed(store, doubling);
    onto.transact((tx) => [
      tx.accounts.update('a', { balance: 0, owner: 'bob' }),
      tx.holds.insert({ id: 'h', until: 1e9 }),
    ]);
    await send('add', { id: 'a', amount: 1 });
    const { conflicts } = await store.merge(onto, { catchUp: true, dryRun: true });
    expect(conflicts).toMatchObject([{ fields: ['balance'], ours: { balance: 22 } }]);
    await store.merge(onto, { catchUp: true, resolve: () => 'ours' });
    expect([store.now().accounts.get('a'), store.now().holds.size]).toEqual([
      { id: 'a', owner: 'bob', balance: 22 },
      1,
    ]);
  });

  it('are checked also if the fork has dropped the state after its replay', async () => {
    const { store, send } = await withDeposits(10);
    using onto = await store.fork({ at: 0, keep: { batches: 1 } });
    await replay(store, { onto, commands: { ...commands, ...doubling } });
    for (let i = 0; i < 30; i++) onto.transact((tx) => tx.nextId('own'));
    await send('add', { id: 'a', amount: 1 });
    expect(await refusals(store, onto as never, { events: false })).toEqual(['later 3 add']);
  });

  it('that would emit a different event block the merge', async () => {
    const check = command(
      t.null,
      (tx) => {
        if (tx.accounts.getOrThrow('a').balance > 10) tx.emit('Reminded', { text: 'rich' });
      },
      { allow: true },
    );
    const { store } = await withDeposits(10);
    const { onto } = await replayed(store, { ...doubling, check });
    await sender(store, { commands: { check }, authenticate: () => ({ user: { id: 'bob' } }) })('check');
    expect(await refusals(store, onto)).toEqual(['later 3 check']);
  });

  it('cannot be undone once the merge has caught up with them', async () => {
    const { store, send } = await withDeposits(10);
    const { onto } = await replayed(store, doubling);
    await send('open', 'b');
    await store.merge(onto, { catchUp: true });
    expect(() => store.undo(3)).toThrow('may have corrected it');
  });

  it('keep the events that were emitted in the fork before them', async () => {
    const { store, send } = await withDeposits(10);
    const { onto } = await replayed(store, doubling);
    onto.transact((tx) => tx.emit('Reminded', { text: 'sorry' }));
    await send('open', 'b');
    await replay(store, { onto, commands });
    expect((await store.merge(onto, { events: true })).events).toMatchObject([{ data: { text: 'sorry' } }]);
  });

  it('cannot be merged with `catchUp` if the fork was not replayed, or its clock was advanced', async () => {
    const { store } = await withDeposits(10);
    const { onto } = await replayed(store);
    await onto.advanceTo(5000);
    for (const fork of [onto, await store.fork()])
      await expect(store.merge(fork, { catchUp: true })).rejects.toMatchObject({ path: 'catchUp' });
  });
});
