import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { table, type Transaction } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { replay } from '../../../../../src/entries/replay.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { authenticate, poster } from '../../../../support/servers/served-bank.js';
import {
  deskAccess,
  deskStore,
  deskTables,
  seen,
  servedDesk,
  ticket,
} from '../../../../support/servers/served-desk.js';

type Body = (tx: Transaction<typeof deskTables>) => unknown;

const query = queryOn(deskTables);
const commandsOf = (body: Body) => ({ act: commandOn(deskTables)(t.null, body, { allow: true }) });
const act = (id = '1') => ({ id, name: 'act', input: null });
const first: Body = (tx) => tx.tickets.get(1);
const reject: Body = (tx) => {
  throw new Rejection('Taken', 'taken', { by: first(tx) });
};

function served(body: Body, options: object = {}, store = deskStore()) {
  const { handler, errors } = servedDesk({ commands: commandsOf(body), ...options }, store);
  const send = async (id?: string, user = 'ada') =>
    (await poster(handler)(act(id), { authorization: `Bearer ${user}` })).body;
  return { send, errors, stored: () => store.now()['memoir.commandIds'].get(['ada', '1']) };
}

const ROWS: readonly (readonly [string, Body, unknown])[] = [
  ['an inserted row', (tx) => tx.tickets.insert(ticket(9)), seen(9)],
  ['an updated row', (tx) => tx.tickets.update(1, { title: 'x' }), seen(1, 'a', 'x')],
  ['a deleted row', (tx) => [first(tx), tx.tickets.delete(1)], [seen(1), true]],
  ['nested rows', (tx) => ({ a: [{ b: first(tx) }, first(tx)] }), { a: [{ b: seen(1) }, seen(1)] }],
  ['a spread row', (tx) => ({ ...tx.tickets.get(1), id: 'T1', ok: true }), { ...seen(1), id: 'T1', ok: true }],
  ['a selection beside a flag', (tx) => ({ ok: true, id: 1, cost: tx.tickets.get(1)!.cost }), { ok: true, id: 1 }],
  ['a spread row of two fields', (tx) => ({ ...tx.projects.get('a'), ok: true }), { id: 'a', ok: true }],
  [
    'selected and related rows',
    query('tickets', { where: { id: 1 }, select: ['id', 'cost'], with: { project: true } }),
    [{ id: 1, project: { id: 'a' } }],
  ],
];

describe('by default', () => {
  it.each(ROWS)('hidden fields of %s are neither sent nor stored', async (_, body, value) => {
    const { send, stored, errors } = served(body);
    expect([(await send()).value, stored()?.value, errors]).toEqual([value, value, []]);
  });

  it('hidden fields are also removed from the data of a rejection', async () => {
    const { send, stored } = served(reject);
    expect([(await send()).data, stored()?.refusal?.data]).toEqual([{ by: seen(1) }, { by: seen(1) }]);
  });

  it('a user who may see the field gets it', async () => {
    expect((await served(first).send('1', 'boss')).value).toEqual(ticket(1));
  });

  it('objects that are no rows stay as they are', async () => {
    const value = [{ cost: 7 }, { id: 1, cost: 8, currency: 'EUR' }];
    expect((await served(() => value).send()).value).toEqual(value);
  });

  describe('if another table has the same fields', () => {
    type Offers = { offers: { get(id: number): unknown; delete(id: number): boolean; insert(row: object): unknown } };
    const offer = { id: 1, cost: 8 };
    const selected = (tx: Transaction<typeof deskTables>) => ({ id: 1, cost: tx.tickets.get(1)!.cost });

    it.each<[string, (tx: Transaction<typeof deskTables> & Offers) => unknown, unknown]>([
      ['its row keeps them', (tx) => [tx.offers.get(1), first(tx)], [offer, seen(1)]],
      ['its new row keeps them', (tx) => tx.offers.insert({ id: 9, cost: 7 }), { id: 9, cost: 7 }],
      ['its deleted row keeps them', (tx) => [tx.offers.get(1), tx.offers.delete(1)], [offer, true]],
      ['a selection that looks like its row loses them', selected, { id: 1 }],
      ['an object of neither table loses them', () => ({ id: 99, cost: 7 }), { id: 99 }],
    ])('%s', async (_, body, value) => {
      const store = deskStore();
      store.addTable('offers', table(t.strict({ id: t.number, cost: t.number }), { primaryKey: 'id' }));
      store.transact((tx) => (tx as unknown as Offers).offers.insert(offer));
      const access = { ...deskAccess, offers: { read: true } };
      expect((await served(body as Body, { access }, store).send()).value).toEqual(value);
    });
  });

  it('an outcome that was stored with hideInResults: false is repeated without hidden fields', async () => {
    const store = deskStore();
    await served(first, { hideInResults: false }, store).send();
    expect(await served(first, undefined, store).send()).toEqual(
      expect.objectContaining({ repeated: true, value: seen(1) }),
    );
  });

  it('a result with a cycle is refused as always', async () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    expect((await served(() => cycle).send()).code).toBe('RowInvalid');
  });

  it('a replay finds the same outcome', async () => {
    const store = deskStore();
    await served((tx) => tx.tickets.update(1, { title: 'x' }), { record: true }, store).send();
    const commands = commandsOf((tx) => tx.tickets.update(1, { title: 'x' }));
    expect(await replay(store, { commands, onto: await store.fork({ at: 1 }) })).toMatchObject({ verdict: 'same' });
  });

  it('the answers of a state machine lack hidden fields', async () => {
    const commands = commandsOf((tx) => {
      const project = tx.projects.insert({ id: 'a', budget: 1 });
      tx.members.insert({ project: 'a', user: 'ada' });
      return project;
    });
    const fsm = createFsm({ tables: { ...deskTables, ...sessionTables() }, commands });
    const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    const post = poster(serve(fsm, { authenticate, commands, propose, access: deskAccess }));
    for (const _ of [1, 2]) expect((await post(act())).body.value).toEqual({ id: 'a' });
  });
});

describe('with hideInResults: false', () => {
  it.each([first, reject])('a row with a hidden field is sent, and nothing is reported', async (body) => {
    const { send, errors } = served(body, { hideInResults: false });
    expect(JSON.stringify(await send())).toContain('"cost":7');
    expect(errors).toEqual([]);
  });

  it('a command still returns its result if a `hide` rule throws', async () => {
    const access = { tickets: { read: true, hide: () => JSON.parse('') } };
    expect((await served(first, { access, hideInResults: false }).send()).value).toEqual(ticket(1));
  });
});
