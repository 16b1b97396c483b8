import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import {
  createStore,
  event,
  schedule,
  table,
  type MemoirError,
  type Meta,
  type PersonalFields,
} from '../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import type { Store } from '../../../model/harness/store-types.js';
import {
  dataIn,
  emit,
  openRelease,
  put,
  releaseFolder,
  rowsOf,
  rowsWith,
  text,
} from '../../../support/stores/releases.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const customers = table(t.strict({ id: t.number, name: t.string, born: t.number }), { primaryKey: 'id' });
const orders = table(t.strict({ id: t.string, customer: t.number, street: t.string, product: t.string }), {
  primaryKey: 'id',
  references: { customer: { fields: ['customer'], to: () => customers, onDelete: 'cascade' } },
});
const notes = table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' });
const invoices = table(t.strict({ id: t.string, customer: t.union([t.number, t.null]), to: t.string }), {
  primaryKey: 'id',
  references: { customer: { fields: ['customer'], to: () => customers, onDelete: 'setNull' } },
});
const tables = { customers, orders, invoices, notes, ...sessionTables() };

const Shipment = t.strict({ customer: t.number, order: t.string, street: t.string, product: t.string });
const events = {
  Shipped: event(Shipment, { personal: { table: 'customers', key: 'customer', fields: { street: '' } } }),
  Returned: event(Shipment, { personal: [] }),
  Noted: event(t.strict({ text: t.string }), { personal: [] }),
};

const ADA = { table: 'customers', key: 701 } as const;
const STREET = '4 Sample Lane';
const SHIPMENT = { customer: 701, order: 'order-1', street: STREET, product: 'Blue Lamp' };
/** Has the key of the row and a number, and `personalMeta` does not declare it. */
const REGISTERED = { evenEmpty: true, meta: { customer: 701, born: 1815 } };
const CHECKED = { allowIncomplete: true };

/** Has Ada with an order of a product that nobody else has bought, in two batches. */
function open(options: { personalMeta?: readonly PersonalFields<Meta>[] } = {}) {
  const warnings: MemoirError[] = [];
  const store = createStore({ tables, events, ...options, onError: (error) => warnings.push(error as MemoirError) });
  onTestFinished(() => store.close());
  store.transact((tx) => tx.notes.insert({ id: 'catalog', text: 'Blue Lamp' }));
  store.transact((tx) => {
    tx.customers.insert({ id: 701, name: 'Ada Example', born: 1815 });
    tx.orders.insert({ id: 'order-1', customer: 701, street: STREET, product: 'Blue Lamp' });
  });
  return { store, warnings };
}

describe('the receipt of an erasure', () => {
  it('is complete if the personal fields are declared, whatever else the data have', async () => {
    const { store, warnings } = open();
    store.transact((tx) => tx.emit('Shipped', SHIPMENT, { stream: 'order-1' }), { meta: { actor: 'clerk' } });
    store.transact(() => undefined, { ...REGISTERED, meta: { customer: 702, born: 1906 } });
    store.transact(() => undefined, { ...REGISTERED, meta: { customer: 701, name: 'Ada Example', isUrgent: true } });
    expect(await store.erase(ADA)).toMatchObject({ isComplete: true, unsure: [], undeclared: [], historyFrom: 1 });
    expect(store.batch(3).events[0]!.data).toEqual({ ...SHIPMENT, street: '' });
    expect(warnings).toEqual([]);
  });

  it('lists where the texts of cascaded rows stay, and replaces none', async () => {
    const { store } = open();
    store.transact((tx) => tx.emit('Noted', { text: 'Go to 4 SAMPLE LANE' }, { stream: 'at 4 SAMPLE LANE' }));
    store.transact((tx) => tx.emit('Returned', SHIPMENT));
    store.transact((tx) => tx.notes.insert({ id: 'invoice', text: `To ${STREET}` }), { meta: { to: STREET } });
    const doubt = { reason: 'undeclared', isReplaced: false, table: 'orders' };
    expect(await store.erase(ADA, CHECKED)).toMatchObject({
      isComplete: false,
      remaining: [{ table: 'notes', key: 'invoice' }],
      unsure: [
        { ...doubt, offset: 3, place: 'stream', event: 'Noted' },
        { ...doubt, offset: 5, place: 'meta' },
      ],
    });
    expect(store.batch(4).events[0]!.data).toEqual(SHIPMENT);
    await store.erase(ADA, { texts: [STREET], ...CHECKED });
    expect(store.batch(3).events[0]!.data).toEqual({ text: 'Go to erased' });
  });

  it('knows the former texts of a cascaded row that was deleted earlier', async () => {
    const { store } = open();
    store.transact(() => undefined, { evenEmpty: true, meta: { to: STREET } });
    store.transact((tx) => tx.orders.update('order-1', { street: '9 Other Road' }));
    store.transact((tx) => tx.orders.delete('order-1'));
    expect((await store.erase(ADA, CHECKED)).unsure).toMatchObject([{ offset: 3, table: 'orders' }]);
  });

  it('does not list a text that a row of somebody else has, too', async () => {
    const { store } = open();
    store.transact((tx) => {
      tx.customers.insert({ id: 702, name: 'Bob Example', born: 1812 });
      tx.orders.insert({ id: 'order-2', customer: 702, street: STREET, product: 'Red Chair' });
      tx.emit('Shipped', { ...SHIPMENT, customer: 702, order: 'order-2' });
    });
    expect((await store.erase(ADA)).isComplete).toBe(true);
  });

  it('is complete if a text that the row shares with another remains in `meta`', async () => {
    const { store } = open();
    const namesake = { id: 702, name: 'Ada Example', born: 1906 };
    store.transact((tx) => tx.customers.insert(namesake), { meta: { actor: namesake.name } });
    expect(await store.erase(ADA, { dryRun: true })).toMatchObject({ isComplete: true, unsure: [{ place: 'meta' }] });
  });

  it('covers rows older than the oldest retained batch, and gives that batch as historyFrom', async () => {
    const { store } = open();
    store.transact((tx) => tx.notes.insert({ id: 'invoice', text: STREET }));
    store.transact((tx) => tx.notes.delete('catalog'));
    store.transact((tx) => tx.notes.insert({ id: 'other', text: '' }));
    store.compact(5);
    const { remaining, historyFrom } = await store.erase(ADA, CHECKED);
    expect([remaining, historyFrom]).toEqual([[{ table: 'notes', key: 'invoice' }], 5]);
  });

  it("lists undeclared `meta` that has the row's key and a number, unless only texts are erased", async () => {
    const { store } = open();
    store.transact(() => undefined, REGISTERED);
    const listed = { isComplete: false, undeclared: [{ kind: 'meta', name: 'born', offset: 3 }] };
    expect(await store.erase(ADA, { fields: { name: 'nobody' } })).toMatchObject({ isComplete: true });
    expect(await store.erase(ADA, { fields: { born: 0 }, dryRun: true })).toMatchObject(listed);
    expect(await store.erase(ADA, CHECKED)).toMatchObject(listed);
  });

  it('is incomplete if the key is wrong or was erased before', async () => {
    const { store, warnings } = open();
    const nothing = { isComplete: false, isFound: false };
    expect(await store.erase({ ...ADA, key: 107 })).toMatchObject(nothing);
    expect(warnings).toMatchObject([{ message: expect.stringContaining('no trace of its key') }]);
    store.transact((tx) => [tx.emit('Shipped', SHIPMENT), tx.emit('Noted', { text: 'by the church' })]);
    expect(await store.erase(ADA)).toMatchObject({ isComplete: true, isFound: true });
    expect(await store.erase(ADA, { texts: ['church'] })).toMatchObject(nothing);
  });

  it('is complete if the key has no row, and appears only in events with declared personal fields', async () => {
    const { store } = open();
    store.transact((tx) => tx.emit('Shipped', { ...SHIPMENT, customer: 702 }));
    expect((await store.erase({ ...ADA, key: 702 })).isComplete).toBe(true);
  });

  it('lists a row whose reference becomes null, unless its table is kept', async () => {
    const { store } = open();
    store.transact((tx) => tx.invoices.insert({ id: 'i1', customer: 701, to: 'A. E., by the church' }));
    const remaining = [{ table: 'invoices', key: 'i1' }];
    expect(await store.erase(ADA, { dryRun: true })).toMatchObject({ isComplete: false, remaining });
    await expect(store.erase(ADA, { keep: ['bills' as never] })).rejects.toMatchObject({ code: 'OptionInvalid' });
    expect(await store.erase(ADA, { keep: ['invoices'] })).toMatchObject({ isComplete: true, remaining: [] });
  });

  it.each([
    [{}, [{ kind: 'meta', name: 'ip', offset: 3 }]],
    [{ personalMeta: [{ table: 'notes', key: 'actor', fields: {} }] }, [{ kind: 'meta', name: 'ip', offset: 3 }]],
    [{ personalMeta: [{ table: 'customers', key: 'customer', fields: { ip: undefined } }] }, []],
    [{ personalMeta: [] }, []],
  ])('checks a `meta` that has the erased key: with the options %j, it lists %j', async (options, expected) => {
    const { store } = open(options);
    const meta = { actor: '701', customer: 701, command: 'note', ip: '192.0.2.77' };
    store.transact((tx) => tx.notes.insert({ id: 'note', text: '' }), { meta });
    expect((await store.erase(ADA, CHECKED)).undeclared).toEqual(expected);
  });

  it('lists the old texts that `texts` leaves out', async () => {
    const { store } = open();
    store.transact((tx) => tx.notes.insert({ id: 'mail', text: 'Ada Example' }), { meta: { actor: 'Ada Example' } });
    expect(await store.erase(ADA, { texts: ['church'], ...CHECKED })).toMatchObject({
      isComplete: false,
      remaining: [{ table: 'notes', key: 'mail' }],
      unsure: [{ offset: 3, place: 'meta', isReplaced: false }],
    });
  });

  it('lists a text in a timer as one of its event, which `texts` removes', async () => {
    const { store } = open();
    store.transact((tx) => schedule(tx, 'Shipped', SHIPMENT, { key: `to ${STREET}`, at: tx.at + 1e9 }));
    store.transact((tx) => schedule(tx, 'Returned', SHIPMENT, { key: `from ${STREET}`, at: tx.at + 1e9 }));
    const unsure = [{ offset: 4, place: 'event', event: 'Returned' }];
    expect(await store.erase(ADA, { dryRun: true })).toMatchObject({ isComplete: false, remaining: [], unsure });
    expect((await store.erase(ADA, { texts: [STREET] })).isComplete).toBe(true);
  });

  it('lists undeclared `meta` that a timer has yet to emit', async () => {
    const { store } = open();
    store.transact((tx) => schedule(tx, 'Noted', { text: '' }, { key: 'a', at: tx.at + 1e9, meta: REGISTERED.meta }));
    expect((await store.erase(ADA, CHECKED)).undeclared).toMatchObject([{ name: 'born' }]);
  });

  it.each([
    [{}, [{ kind: 'command', name: 'weigh', offset: 3 }]],
    [{ personal: { table: 'customers', key: 'id', fields: { kg: 0 } } }, []],
  ] as const)('lists a recorded command with the options %o as %o', async (options, expected) => {
    const { store } = open();
    const weigh = commandOn(tables)(t.strict({ id: t.number, kg: t.number }), () => undefined, {
      allow: true,
      ...options,
    });
    const handler = serve(store, { commands: { weigh }, authenticate: () => ({ user: { id: 'u' } }), record: true });
    const body = JSON.stringify({ id: 'first', name: 'weigh', input: { id: 701, kg: 71 } });
    const headers = { 'content-type': 'application/json' };
    await handler(new Request('http://localhost/commands', { method: 'POST', headers, body }));
    expect((await store.erase(ADA, CHECKED)).undeclared).toEqual(expected);
    handler.close();
  });

  it.each([
    [{}, 1],
    [CHECKED, 0],
    [{ dryRun: true }, 0],
  ])('that is incomplete is reported, with the options %o, %i times', async (options, count) => {
    const { store, warnings } = open();
    store.transact(() => undefined, REGISTERED);
    await store.erase(ADA, options);
    const message = expect.stringContaining('`undeclared` (born)');
    const warning = { reason: 'ErasureIncomplete', table: 'customers', message };
    expect(warnings).toMatchObject(Array.from({ length: count }, () => warning));
  });
});

describe('an event whose type the release does not define', () => {
  const older = {
    tables: { people: rowsWith({ name: text }) },
    events: { Noted: z.object({ who: text }) },
  };
  const people = put('people', { id: 'ada', name: 'Ada Example' }, { id: 'bob', name: 'Ada Example' });
  const erase = (store: Store) => store.erase({ table: 'people', key: 'ada' }, CHECKED);

  it('makes an erasure incomplete if it keeps a text that the row shares with another', async () => {
    const { run } = releaseFolder();
    await run(older, people, emit('Noted', { who: 'Ada Example' }));
    const unsure = ['shared', 'spared'].map((reason) => ({ place: 'event', reason, isReplaced: false }));
    expect(await run({ ...older, events: {} }, erase)).toMatchObject({ isComplete: false, unsure });
  });

  it('is searched for the erased strings', async () => {
    const { run } = releaseFolder();
    await run(older, people, emit('Noted', { who: 'Ada Example (ada)' }));
    await run({ ...older, events: {} }, erase);
    expect(await run(older, dataIn('s'))).toEqual([{ who: 'erased (erased)' }]);
  });
});

describe('a restore', () => {
  it.each(['memory', 'a folder'])('of a snapshot from before an erasure needs `undoErasures`, in %s', async (kind) => {
    const release = { tables: { customers: rowsWith() } };
    const { log } = releaseFolder();
    await using store =
      kind === 'memory' ? (createStore(release) as unknown as Store) : await openRelease(release, log);
    await put('customers', { id: 'ada' })(store);
    const older = await store.snapshot().toBytes();
    await store.erase({ table: 'customers', key: 'ada' });
    await expect(store.restore(older)).rejects.toMatchObject({ code: 'OptionInvalid', reason: 'ErasureUndone' });
    await put('customers', { id: 'bob' })(store);
    expect(rowsOf('customers')(store)).toEqual([{ id: 'bob' }]);
    await store.restore(older, { undoErasures: true });
    expect(rowsOf('customers')(store)).toEqual([{ id: 'ada' }]);
  });

  it('of a later snapshot, or of one of another log, reports nothing', async () => {
    const { store, warnings } = open();
    await store.erase(ADA);
    await store.restore(await store.snapshot().toBytes());
    await store.restore(await open().store.snapshot().toBytes());
    expect(warnings).toEqual([]);
  });
});
