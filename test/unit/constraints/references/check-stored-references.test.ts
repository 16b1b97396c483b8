import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  MemoirError,
  openStore,
  readSnapshot,
  table,
  type Reference,
} from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const Ticket = t.strict({ id: t.string, customer: t.string });
const before = { customers, tickets: table(Ticket, { primaryKey: 'id' }) };
const after = (existing?: 'refuse' | 'report', more: Partial<Reference<t.TypeOf<typeof Ticket>>> = {}) => {
  const customer = { fields: ['customer'], to: () => customers, ...(existing && { existing }), ...more } as const;
  return { customers, tickets: table(Ticket, { primaryKey: 'id', references: { customer } }) };
};

/** A log with two tickets that refer to missing customers. */
async function brokenLog(): Promise<MemoryMedium> {
  const medium = new MemoryMedium();
  const store = await openStore({ tables: before, log: medium.plan() });
  await store.transact((tx) => {
    tx.customers.insert({ id: 'c1' });
    for (const [id, customer] of ['c9', 'c1', 'c8'].entries()) tx.tickets.insert({ id: `t${id}`, customer });
  });
  await store.close();
  return medium;
}

describe('stored rows that break a new reference', () => {
  it('are listed when the store is refused, and the log is unchanged', async () => {
    const medium = await brokenLog();
    const opening = openStore({ tables: after(), log: medium.plan() });
    await expect(opening).rejects.toMatchObject({
      code: 'RowInvalid',
      reason: 'ReferenceViolation',
      message:
        '2 rows of tickets refer to missing rows of customers (reference customer), for example "t0" to "c9". ' +
        "Correct them with a program that does not have the reference, or pass `existing: 'report'` to it",
      keys: [['t0'], ['t2']],
      actual: 2,
      referenced: { table: 'customers', key: ['c9'] },
    });
    const again = await openStore({ tables: before, log: medium.plan() });
    expect(again.head).toBe(1);
    await again.close();
  });

  it("are reported with `existing: 'report'`, and the reference holds for new writes", async () => {
    const medium = await brokenLog();
    const errors: unknown[] = [];
    const onError = (error: unknown): void => void errors.push(error);
    const store = await openStore({ tables: after('report'), log: medium.plan(), onError });
    expect(errors).toMatchObject([{ reason: 'ReferenceViolation', keys: [['t0'], ['t2']] }]);
    await expect(store.transact((tx) => tx.tickets.insert({ id: 't3', customer: 'c9' }))).rejects.toThrow(MemoirError);
    await expect(store.transact((tx) => tx.customers.delete('c1'))).rejects.toThrow(MemoirError);
    await store.transact((tx) => {
      tx.customers.insert({ id: 'c9' });
      tx.tickets.update('t2', { customer: 'c1' });
    });
    await store.close();
    const whole = await openStore({ tables: after(), log: medium.plan() });
    expect(whole.head).toBe(2);
    await whole.close();
  });

  it('are found in the snapshot that a store begins with, but not in one that is restored', async () => {
    const source = createStore({ tables: before });
    source.transact((tx) => tx.tickets.insert({ id: 't1', customer: 'c9' }));
    const snapshot = await readSnapshot(await source.snapshot().toBytes());
    expect(errorOf(() => createStore({ tables: after(), snapshot }))).toMatchObject({ key: ['t1'] });
    const medium = new MemoryMedium();
    await expect(openStore({ tables: after(), log: medium.plan(), snapshot })).rejects.toMatchObject({ key: ['t1'] });
    expect(medium.entries).toHaveLength(0);

    const store = createStore({ tables: after() });
    await store.restore(snapshot);
    expect(store.now().tickets.size).toBe(1);
    expect(errorOf(() => store.transact((tx) => tx.tickets.insert({ id: 't2', customer: 'c9' }))).key).toEqual(['t2']);
  });

  it('are found when their table is added to a running store', async () => {
    const medium = await brokenLog();
    const errors: unknown[] = [];
    const onError = (error: unknown): void => void errors.push(error);
    const store = await openStore({ tables: { customers }, log: medium.plan(), onError });
    expect(errorOf(() => store.addTable('tickets', after().tickets)).keys).toEqual([['t0'], ['t2']]);
    const wider = store.addTable('tickets', after('report').tickets);
    expect(errors).toHaveLength(1);
    expect(wider.now().tickets.size).toBe(0);
    await wider.waitFor(2);
    expect(wider.now().tickets.size).toBe(3);
    await expect(wider.transact((tx) => tx.customers.delete('c1'))).rejects.toMatchObject({ key: ['t1'] });
    await wider.close();
  });
});

describe('a log', () => {
  it('has no references in its schema, so that any release can read it', async () => {
    const schemas = [];
    for (const tables of [before, after()]) {
      const medium = new MemoryMedium();
      const store = await openStore({ tables, log: medium.plan() });
      await store.transact((tx) => void tx.customers.insert({ id: 'c1' }));
      await store.close();
      schemas.push(medium.entries[0]!.schema.notes['memoir.schema']);
    }
    expect(schemas[0]).toContain('tickets');
    expect(schemas[0]).toEqual(schemas[1]);
  });
});
