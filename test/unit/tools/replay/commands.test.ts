import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { table } from '../../../../src/entries/index.js';
import { replay } from '../../../../src/entries/replay.js';
import { serve } from '../../../../src/entries/server.js';
import { authenticate, poster, queue } from '../../../support/servers/served-bank.js';
import { command, commands, events, recordedShop, tables } from '../../../support/servers/recorded-shop.js';
import { doubling, replayed, withDeposits } from '../../../support/servers/replayed-shop.js';

describe('changed handlers', () => {
  it('reports the commands that differ, and not those that only touch a different row', async () => {
    const { store, send } = await withDeposits(10);
    await send('rename', 'a');
    const { report, onto } = await replayed(store, doubling);
    expect(report).toMatchObject({
      verdict: 'different',
      counts: { replayed: 3, different: 1, merged: 0, rows: 1 },
      commands: { add: { replayed: 1, different: 1 } },
      differences: [
        {
          offset: 2,
          command: { name: 'add', input: { id: 'a', amount: 10 }, user: { id: 'ada', role: 'clerk' } },
          outcome: undefined,
          changes: [{ original: { after: { balance: 10 } }, replayed: { after: { balance: 20 } } }],
          events: { original: [{ data: { amount: 10 } }], replayed: [{ data: { amount: 20 } }] },
        },
      ],
      rows: [{ table: 'accounts', before: { balance: 10 }, after: { balance: 20 } }],
    });
    await store.merge(onto);
    expect(store.now().accounts.get('a')).toEqual({ id: 'a', owner: 'clerk', balance: 20 });
  });

  it('keeps the ids of later commands when others are refused or accepted instead', async () => {
    const { store, send } = recordedShop();
    for (const item of ['old', 'banned', 'tea']) await send('order', item);
    await send('pay', 2);
    const order = command(
      t.string,
      (tx, item, info) => {
        if (item === 'old') throw new Rejection('Gone', 'sold out');
        return commands.order.handler(tx, item === 'banned' ? 'allowed' : item, info);
      },
      { allow: true },
    );
    const { report, onto } = await replayed(store, { order });
    expect(report.differences.map(({ outcome }) => outcome)).toMatchObject([
      { original: { value: 1 }, replayed: { code: 'Gone', message: 'sold out' } },
      { original: { code: 'Banned' }, replayed: { value: 3 } },
    ]);
    for (const item of ['jam', 'ham']) await send('order', item);
    await replay(store, { onto, commands });
    expect([...onto.now().orders.scan()].map(({ id, item }) => id + item)).toEqual([
      '2tea',
      '3allowed',
      '4ham',
      '5jam',
    ]);
  });

  it('keeps the random numbers in a fork that has batches of its own', async () => {
    const { store, send } = recordedShop();
    await send('order', 'tea');
    using onto = await store.fork({ at: 0 });
    onto.transact((tx) => tx.accounts.insert({ id: 'own', owner: '', balance: 0 }));
    expect(await replay(store, { onto, commands })).toMatchObject({ differences: [], rows: [{ key: 'own' }] });
  });

  it('gives a replayed command the same page tokens as the original store', async () => {
    const page = command(t.null, (tx) => tx.accounts.page({ limit: 1 }), { allow: true });
    const { store, send } = recordedShop({}, { commands: { ...commands, page } });
    for (const id of ['a', 'b', 'c']) await send('open', id);
    await send('page');
    expect((await replayed(store, { page })).report.verdict).toBe('same');
  });

  it.each([
    [() => 7, { value: 7 }],
    [() => JSON.parse('{'), { code: 'CommandFailed' }],
    [() => Promise.reject(new Error('late')), { code: 'AsyncBody' }],
    [() => () => Promise.resolve(), { code: 'ResultRefused' }],
    [() => new Map(), { code: 'RowInvalid' }],
  ])('reports the outcome of %s', async (handler, outcome) => {
    const { store, send } = recordedShop();
    await send('statement', 'a');
    const { report } = await replayed(store, { statement: command(t.string, handler, { allow: true }) });
    expect(report.differences).toMatchObject([{ outcome: { replayed: outcome } }]);
  });
});

describe('releases', () => {
  it('converts older inputs, transforms none twice, and adds new defaults', async () => {
    const cents = z.object({
      n: z
        .number()
        .transform((n) => n * 100)
        .pipe(z.number()),
    });
    const price = command(cents, (_tx, { n }) => n, { allow: true });
    const note = command(z.object({}), () => 'none', { allow: true });
    const { store, send } = recordedShop({}, { commands: { price, note } });
    await send('price', { n: 2 });
    await send('note', {});
    const upcasts = { 1: { codec: cents, to: ({ n }: { n: number }) => n } };
    const newer = {
      price: command(t.number, (_tx, n) => n, { allow: true, version: 2, upcasts }),
      note: command(z.object({ text: z.string().default('none') }), (_tx, { text }) => text, { allow: true }),
    };
    for (const release of [{ price, note }, newer])
      expect((await replayed(store, release)).report.verdict).toBe('same');
  });

  it.each([
    [z.number(), 2],
    [z.string(), '2'],
  ])('keeps the changes of a command whose transform would have to run again', async (sent, euros) => {
    const Price = z.object({ euros: sent.transform((n) => 100 * Number(n)).pipe(z.number()) });
    const priced = (schema: typeof Price) => ({
      price: command(schema, (tx, input) => void tx.accounts.put({ id: 'a', owner: '', balance: input.euros }), {
        allow: true,
      }),
    });
    const { store, send } = recordedShop({}, { commands: priced(Price) });
    await send('price', { euros });
    const { report } = await replayed(store, priced(Price.extend({ note: z.string().default('') })));
    expect(report).toMatchObject({ verdict: 'different', merged: [{ reason: 'input' }], rows: [] });
  });

  it('fails for a command or a version that the release lacks, and keeps its changes', async () => {
    const { store } = await withDeposits(10);
    const open = command(t.null, () => undefined, { allow: true, version: 2 });
    const { report } = await replayed(store, {}, { commands: { open } });
    expect(report).toMatchObject({ verdict: 'different', merged: [{ reason: 'version' }, { reason: 'removed' }] });
    expect(report.rows).toEqual([]);
  });

  it('compares under the new definitions, without what is ignored', async () => {
    const { store } = await withDeposits(10);
    const Renamed = t.strict({ id: t.string, holder: t.string, balance: t.number, since: t.number });
    const accounts = table(Renamed, {
      primaryKey: 'id',
      fields: { holder: { aliases: ['owner'] }, since: { default: 0 } },
    });
    const verdictOf = async (since: number, ignore: string[] = []) => {
      using onto = await store.fork({ at: 0, tables: { ...tables, accounts }, events });
      const open = commandOn({ accounts })(
        t.string,
        (tx, id) => tx.accounts.insert({ id, holder: 'ada', balance: 0, since }),
        { allow: true },
      );
      return (await replay(store, { onto, commands: { ...commands, open } as never, ignore })).verdict;
    };
    expect(await verdictOf(0)).toBe('same');
    expect(await verdictOf(1)).toBe('different');
    expect(await verdictOf(1, ['accounts.since'])).toBe('same');
  });
});

describe('commands that cannot run again', () => {
  it('have their stored changes merged, and are listed with the reason', async () => {
    const { store, send } = await withDeposits();
    await send('signUp', 'secret');
    await send('rename', 'a');
    await send('memoir.undo');
    await send('pay', 'no number');
    const rename = command(t.string, (tx, id, { user }) => void tx.accounts.update(id, { owner: user.team }), {
      allow: true,
    });
    const { report } = await replayed(store, { rename });
    expect(report.verdict).toBe('untested');
    expect(report.merged).toEqual([
      { offset: 2, name: 'signUp', reason: 'omitted' },
      { offset: 3, name: 'rename', reason: 'user', field: 'team' },
      { offset: 4, name: 'memoir.undo', reason: 'builtIn' },
      { offset: 5, name: 'pay', reason: 'unread' },
    ]);
  });

  it.each([
    [(user: object) => structuredClone(user), '*'],
    [(user: object) => ({ ...user }), '*'],
    [(user: object) => Object.hasOwn(user, 'team'), 'team'],
  ])('include one that reads unrecorded fields of the user, as in %s', async (use, field) => {
    const { store } = await withDeposits();
    const { report } = await replayed(store, {
      open: command(t.string, (_tx, _id, { user }) => use(user), { allow: true }),
    });
    expect(report).toMatchObject({ merged: [{ reason: 'user', field }], rows: [] });
  });

  it('runs one that copies a user whose fields are all recorded', async () => {
    const copy = command(t.null, (_tx, _input, { user }) => ({ ...user }), { allow: true });
    const { store, send } = recordedShop({}, { commands: { copy }, record: { user: ['role', 'team'] } });
    await send('copy');
    expect((await replayed(store, { copy })).report.verdict).toBe('same');
  });

  it('include one that reads events which have been compacted', async () => {
    const { store, send } = await withDeposits(1, 2);
    await send('statement', 'a');
    store.compact(4);
    using onto = await store.fork({ at: 3 });
    expect((await replay(store, { onto, commands })).merged).toMatchObject([{ reason: 'history' }]);
  });

  it('give the verdict "untested" if the range has no command records', async () => {
    const { store, send } = recordedShop({}, { record: false });
    await send('open', 'a');
    expect((await replayed(store)).report).toMatchObject({ verdict: 'untested', merged: [{ reason: 'unrecorded' }] });
  });
});

describe('a state machine', () => {
  async function machine() {
    const roll = commandOn(tables, events)(
      t.string,
      (tx, id, { index }) => tx.accounts.insert({ id, owner: `${index}`, balance: tx.random() }),
      { allow: true },
    );
    const fsm = createFsm({ tables, events, commands: { ...commands, roll }, streamsAsState: ['a'] });
    const entries: { index: number; term: number; data: Uint8Array }[] = [];
    const propose = (data: Uint8Array) => {
      entries.push({ index: 2 * entries.length + 1, term: 1, data });
      return Promise.resolve(fsm.apply(entries.at(-1)!));
    };
    for (const data of [...fsm.setupEntries(), fsm.encode('roll', 'a'), fsm.encode('roll', 'a')]) await propose(data);
    const post = poster(serve(fsm, { commands, propose, authenticate }));
    const inputs = Object.entries({ add: { id: 'a', amount: 5 }, order: 'banned', remind: 'x', pay: 'no number' });
    const calls = inputs.map(([name, input]) => ({ name, input }));
    await post(queue(1, calls));
    await post(queue(1, calls));
    for (const data of fsm.timerEntries({ at: Date.now() + 1000 })) await propose(data);
    return { store: fsm.store, entries, roll };
  }

  it('reports no omitted field', async () => {
    const { store, entries, roll } = await machine();
    const add = { ...doubling.add, options: { omit: ['amount'] } };
    const { report } = await replayed(store, { roll, add }, { entries });
    expect(report.differences[0]?.command?.input).toEqual({ id: 'a' });
  });

  it('is replayed from its entries', async () => {
    const { store, entries, roll } = await machine();
    const { report, onto } = await replayed(store, { roll }, { entries });
    expect(report).toMatchObject({ differences: [], rows: [], counts: { replayed: 5, merged: 1 } });
    expect(onto.stateHash()).toBe(store.stateHash());
    const corrected = await replayed(store, { roll, ...doubling }, { entries });
    expect(corrected.report.differences).toMatchObject([{ meta: { index: 9 }, command: { name: 'add' } }]);
  });

  it('needs all entries', async () => {
    const { store, entries, roll } = await machine();
    await expect(replayed(store, { roll })).rejects.toMatchObject({ path: 'entries' });
    await expect(replayed(store, { roll }, { entries: entries.slice(3) })).rejects.toThrow('roll with index 5');
  });
});
