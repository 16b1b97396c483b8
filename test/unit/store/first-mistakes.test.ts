import * as t from 'io-ts';
import { createStore, date, openStore, readAt, readSnapshot, table } from 'memoir';
import { createStore as createCoreStore } from 'memoir/core';
import { commandOn } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';
import { describe, expect, it } from 'vitest';

import { SimulatedDisk } from '../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../support/logs/simulated-host.js';
import { olderRules } from '../../support/stores/older-rules.js';

const Order = t.strict({ id: t.string, lines: t.array(t.strict({ cents: t.bigint })) });
const tables = {
  orders: table(Order, { primaryKey: 'id' }),
  visits: table(t.strict({ id: t.string, at: date }), { primaryKey: 'id' }),
};
const order = { id: 'a', lines: [] };
const newLog = () => new SimulatedHost().plan(new SimulatedDisk());

it('advises awaiting the transaction only if the requested offset belongs to a pending batch', async () => {
  await using store = await openStore({ tables, log: newLog(), stateHash: true });
  const written = store.transact((tx) => tx.orders.insert(order));
  expect(() => store.stateHash(1)).toThrow('await its transaction');
  for (const read of [() => store.asOf(1), () => store.diff(0, 1)])
    await expect(read()).rejects.toThrow('await its transaction');
  await expect(store.asOf(2)).rejects.toThrow(/the newest is 0$/);
  await expect(readAt(store, 1, (db) => db.orders.size)).rejects.toThrow('await its transaction');
  await written;
});

it('names openStore if createStore gets a log', () => {
  const options = { tables, retain: 'all', log: newLog() } as never;
  expect(() => createStore(options)).toThrow('await openStore');
  expect(() => createCoreStore(options)).toThrow('await openStore');
});

it('names toBytes if a snapshot is passed in place of its bytes', async () => {
  const store = createStore({ tables });
  using taken = store.snapshot();
  const snapshot = taken as never;
  expect(() => createStore({ tables, snapshot })).toThrow('toBytes()');
  await expect(readSnapshot(snapshot)).rejects.toThrow('toBytes()');
  await expect(store.restore(snapshot)).rejects.toThrow('toBytes()');
  const commands = { wait: commandOn(tables)(t.null, () => undefined) };
  await expect(createFsm({ tables, commands }).restore(snapshot)).rejects.toThrow('toBytes()');
});

it('names the table or event, and the field, that a log cannot encode', async () => {
  await using store = await openStore({ tables, events: { Ordered: Order }, log: newLog() });
  const large = { id: 'a', lines: [{ cents: 1n }, { cents: 2n ** 63n }] };
  const inserted = store.transact((tx) => tx.orders.insert(large));
  await expect(inserted).rejects.toMatchObject({ code: 'RowInvalid', table: 'orders', path: 'lines.1.cents' });
  await expect(inserted).rejects.toThrow('a row of orders: lines.1.cents is');
  await expect(store.transact((tx) => tx.emit('Ordered', large))).rejects.toThrow('Ordered: lines.1.cents is');
  expect(store.head).toBe(0);
});

describe('JSON.stringify gives', () => {
  it('the rows of a scan', () => {
    const store = createStore({ tables });
    store.transact((tx) => [tx.orders.insert(order), tx.visits.insert({ id: 'v', at: new Date(0) })]);
    const { orders, visits } = store.now();
    expect(JSON.parse(JSON.stringify([orders.scan(), visits.scan(), orders.scan({ gt: ['a'] })]))).toEqual([
      [order],
      [{ id: 'v', at: '1970-01-01T00:00:00.000Z' }],
      [],
    ]);
  });

  it('the rows of a scan after a write of an asynchronous transaction', async () => {
    await createStore({ tables }).transactAsync(async (tx) => {
      tx.orders.insert(await Promise.resolve(order));
      expect(JSON.stringify(tx.orders.scan())).toBe(JSON.stringify([order]));
    });
  });

  it('the events of a stream', () => {
    const store = createStore({ events: { Ordered: Order } });
    const { result } = store.transact((tx) => {
      tx.emit('Ordered', order, { stream: 'a' });
      return JSON.stringify(tx.stream('a').read());
    });
    for (const text of [result, JSON.stringify(store.stream('a').read())])
      expect(JSON.parse(text)).toMatchObject([{ position: 1, data: order }]);
  });

  it.each([0, 1])('an empty object in an entry under version %i of the outcome rules', (version) => {
    const store = createStore({ tables, events: { Ordered: Order }, ...olderRules({ version }) });
    const { result } = store.transact((tx) => {
      tx.orders.insert(order);
      tx.visits.insert({ id: 'v', at: new Date(0) });
      tx.emit('Ordered', order, { stream: 'a' });
      return JSON.stringify([tx.orders.scan(), tx.visits.scan(), tx.stream('a').read()]);
    });
    expect(result).toBe('[{},{},{}]');
  });

  it('an error for an asynchronous read', () => {
    const store = createStore({ events: { Ordered: Order } });
    const { signal } = new AbortController();
    for (const read of [store.stream('a').read({ signal }), store.steps({ signal })])
      expect(() => JSON.stringify(read)).toThrow('Array.fromAsync');
  });

  it('an error for a scan whose view is closed', () => {
    const view = createStore({ tables }).now();
    const scan = view.orders.scan();
    view.close();
    expect(() => JSON.stringify(scan)).toThrow(expect.objectContaining({ code: 'ViewClosed' }));
  });
});
