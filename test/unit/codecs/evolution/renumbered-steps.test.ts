import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { event, openStore, planRelease } from '../../../../src/entries/index.js';
import type { Row } from '../../../random/model/harness/store-types.js';
import { dataIn, emit, put, releaseFolder, rowsOf, rowsWith, type Release } from '../../../support/stores/releases.js';

type Step = (row: Row) => never;

const toCents = (row: Row) => ({ ...row, amount: Number(row['amount']) * 100 });
const rounded = (row: Row) => ({ ...row, amount: Math.round(Number(row['amount']) * 100) });
const other = (row: Row) => ({ ...row, id: String(row['id']) });
const same = (row: Row) => row;

const numbered = (steps: readonly unknown[]) => Object.fromEntries(steps.map((step, i) => [i + 2, step as Step]));
const amount = z.number();
const withTable = (...steps: unknown[]) => ({
  tables: { orders: rowsWith({ amount }) },
  migrate: { orders: numbered(steps) },
});
const withEvent = (...steps: unknown[]) => ({
  events: { Paid: event(z.object({ id: z.string(), amount }), { migrate: numbered(steps) }) },
});

describe.each([
  ['a table', withTable, (row: Row) => put('orders', row), rowsOf('orders'), { table: 'orders' }],
  ['an event type', withEvent, (row: Row) => emit('Paid', row), dataIn('s'), { event: 'Paid' }],
])('a deployed step of %s', (_, release, write, read, fields) => {
  async function deployed(...steps: unknown[]) {
    const folder = releaseFolder();
    await folder.run(release(), write({ id: 'a', amount: 12 }));
    await folder.run(release(...steps), write({ id: 'b', amount: 1200 }));
    return folder;
  }
  const converted = [{ amount: 1200 }, { amount: 1200 }];

  it('is refused under a higher number, until it has its own again', async () => {
    const { run, bytes, log } = await deployed(toCents);
    const before = bytes();
    const merged: Release = release(other, toCents);
    const message = expect.stringMatching(/deployed as 2 is now step 3.*Give it the number 2 again/);
    const refusal = { code: 'SchemaIncompatible', message, ...fields };
    await expect(run(merged)).rejects.toMatchObject(refusal);
    await expect(openStore({ tables: {}, ...merged, log, readOnly: true })).rejects.toMatchObject(refusal);
    expect((await planRelease({ tables: {}, ...merged, log })).problems).toEqual([expect.stringContaining('twice')]);
    expect(bytes()).toBe(before);
    expect(await run(release(toCents, other), read)).toMatchObject(converted);
  });

  it('cannot swap its number with another one', async () => {
    const { run } = await deployed(toCents, other);
    await expect(run(release(other, toCents))).rejects.toThrow('deployed as 2 is now step 3');
  });

  it.each([
    ['be repeated', [same, toCents], [same, toCents, same]],
    ['be corrected', [toCents], [rounded, other]],
    ['be corrected while an equal one stays', [same, toCents, same], [other, toCents, same]],
  ])('may %s', async (_name, before, after) => {
    const { run } = await deployed(...before);
    expect(await run(release(...after), read)).toMatchObject(converted);
  });

  it('may take another number after a rollback to before it', async () => {
    const { run } = releaseFolder();
    await run(release(), write({ id: 'a', amount: 12 }));
    await run(release(toCents));
    await run(release());
    expect(await run(release(other, toCents), read)).toMatchObject([{ amount: 1200 }]);
  });
});

it('follows a renamed table, and does not compare the steps of different tables', async () => {
  const { run } = releaseFolder();
  await run(withTable(toCents), put('orders', { id: 'a', amount: 1200 }));
  const sales = numbered([other, toCents]);
  const renamed = { tables: { sales: rowsWith({ amount }, { aliases: ['orders'] }) }, migrate: { sales } };
  await expect(run(renamed)).rejects.toMatchObject({ table: 'sales' });
  const { tables, migrate } = withTable(toCents);
  const added = { tables: { ...tables, sales: rowsWith({ amount }) }, migrate: { ...migrate, sales } };
  expect(await run(added, rowsOf('orders'))).toEqual([{ id: 'a', amount: 1200 }]);
});
