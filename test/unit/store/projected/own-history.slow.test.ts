import { expect, it } from 'vitest';

import { openStore, readAt, type Keep, type LogPlan } from '../../../../src/entries/index.js';
import { balances, events, newLogs } from '../../../support/projections/balances.js';

/** A store of 50 postings, of which 5 are in memory. Each has its offset as its time. */
async function ledger(log: LogPlan) {
  let time = 0;
  const store = await openStore({ events, log, keep: { batches: 5 }, retain: 'all', clock: () => time });
  for (time = 1; time <= 50; time++) await store.transact((tx) => tx.emit('Posted', { cents: 1 }));
  const centsAt = async (at: number | Date, options: { readonly keep?: Keep }) => {
    using report = await store.project(balances(), options);
    expect(report.head).toBe(50);
    return await readAt(report, at, (db) => db.balances.get('cash')?.cents);
  };
  return { store, centsAt, [Symbol.asyncDispose]: () => store.close() };
}

it('computes the history that keep asks for, beyond the window of the store', async () => {
  await using opened = await ledger(newLogs.folder());
  const { centsAt } = opened;
  expect([await centsAt(1, { keep: 'all' }), await centsAt(new Date(7), { keep: 'all' })]).toEqual([1, 7]);
  expect(await centsAt(30, { keep: { batches: 20 } })).toBe(30);
  expect(await centsAt(35, { keep: { ageMs: 20 } })).toBe(35);
  await expect(centsAt(29, { keep: { batches: 20 } })).rejects.toThrow('with a `keep` that is large enough');
  await expect(centsAt(new Date(49), {})).rejects.toThrow('with a `keep` that is large enough');
});

it('reaches back over the window of a shared log, and names readAt for earlier states', async () => {
  await using opened = await ledger(newLogs.shared());
  const { store, centsAt } = opened;
  expect(await centsAt(46, { keep: 'all' })).toBe(46);
  await expect(centsAt(store.head - store.stats().log.batches - 1, { keep: 'all' })).rejects.toThrow(
    '`projections` of `readAt`',
  );
});
