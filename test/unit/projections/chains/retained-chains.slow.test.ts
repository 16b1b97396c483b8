// A corrected projection, on a log that lacks its first batches or is about to delete them.
import * as t from 'io-ts';
import { openStore, projection, table, type MemoirError } from 'memoir';
import { groupBy, sum } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { beforeEach, expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { tableIn } from '../../../support/state-machines/untyped-reads.js';

const Payment = t.strict({ user: t.string, n: t.number });
const events = { Paid: Payment };

/** Balances, their totals, and the highest total so far. The first release ignores refunds. */
function chainOf(countsRefunds: boolean) {
  const balances = projection({
    name: 'balances',
    from: 'retained',
    events,
    tables: { balances: table(Payment, { primaryKey: 'user' }) },
    on: {
      Paid(tx, { data: { user, n } }) {
        if (n > 0 || countsRefunds) tx.balances.put({ user, n: (tx.balances.get(user)?.n ?? 0) + n });
      },
    },
  });
  const totals = groupBy({ name: 'totals', of: balances.tables, by: 'user', measures: { n: sum('n') } });
  const peaks = projection({
    name: 'peaks',
    from: 'retained',
    sources: { totals: totals.tables.totals },
    tables: { peaks: table(Payment, { primaryKey: 'user' }) },
    on: {
      changes: {
        totals(tx, { after }) {
          if (after) tx.peaks.put({ user: after.user, n: Math.max(tx.peaks.get(after.user)?.n ?? 0, after.n) });
        },
      },
    },
  });
  return [balances, totals, peaks];
}

let dir: string;
let warnings: unknown[];
beforeEach(() => {
  dir = testFolder();
  warnings = [];
});

function open(projections: readonly unknown[], options = {}) {
  const onError = (error: unknown) => void warnings.push((error as MemoirError).reason);
  const log = fileLog({ dir, fsync: 'never' });
  return openStore({
    events,
    projections: projections as [],
    log,
    keep: { batches: 1 },
    retain: 'all',
    onError,
    ...options,
  });
}

type Store = Awaited<ReturnType<typeof open>>;

const pay = (store: Store, user: string, n: number) => store.transact((tx) => tx.emit('Paid', { user, n }));
const rowsOf = (store: Store, user: string) =>
  ['balances', 'totals', 'peaks'].map((name) => tableIn(store.now(), name).get(user)?.['n']);

/** The refund comes after the oldest retained snapshot. */
async function write(projections: readonly unknown[], deletes = true): Promise<void> {
  await using store = await open(projections);
  await pay(store, 'bob', 5);
  const { offset } = await pay(store, 'ada', 60);
  await store.saveSnapshot();
  await pay(store, 'ada', -50);
  if (deletes) store.compact(offset + 1);
  await store.saveSnapshot();
  await pay(store, 'ada', 10);
}

it.each(['blocking', 'online'])('rebuilds a retained reader behind a groupBy (%s)', async (rebuild) => {
  await write(chainOf(false));
  await using store = await open(chainOf(true), { rebuild });
  await store.waitForRebuilds();
  expect(rowsOf(store, 'ada')).toEqual([20, 20, 60]);
  expect(warnings).not.toContain('ReaderNotRebuilt');
});

it('gives that groupBy all its rows although the oldest snapshot lacks them', async () => {
  await write(chainOf(false).slice(0, 1));
  await (await open(chainOf(false))).close();
  await using store = await open(chainOf(true));
  expect([rowsOf(store, 'ada').slice(0, 2), rowsOf(store, 'bob').slice(0, 2)]).toEqual([
    [20, 20],
    [5, 5],
  ]);
});

it('postpones compact until the projections are verified and repaired', async () => {
  await write(chainOf(false), false);
  await using store = await open(chainOf(true), { rebuild: 'online' });
  store.compact(4);
  await store.waitForRebuilds();
  expect([rowsOf(store, 'ada'), store.retainedFrom]).toEqual([[20, 20, 60], 4]);
});

it('reports a postponed compact if the store closes first, and keeps what the next start needs', async () => {
  await write(chainOf(false), false);
  const errors: MemoirError[] = [];
  const first = await open(chainOf(true), { rebuild: 'online', onError: (error: MemoirError) => errors.push(error) });
  first.compact(4);
  await first.close();
  expect(errors).toMatchObject([{ code: 'ProjectionStale', requested: 4, cause: { code: 'StoreClosed' } }]);
  await using store = await open(chainOf(true));
  expect([rowsOf(store, 'ada'), store.retainedFrom]).toEqual([[20, 20, 60], 1]);
});

it('carries out a postponed compact after a build that has failed at first', async () => {
  await write([], false);
  let isBroken = true;
  const payers = projection({
    name: 'payers',
    events,
    tables: { payers: table(Payment, { primaryKey: 'user' }) },
    on: {
      Paid(tx, { data }) {
        if (isBroken) throw new Error('broken');
        tx.payers.put(data);
      },
    },
  });
  await using store = await open([payers], { rebuild: 'online' });
  store.compact(4);
  await expect(store.waitForRebuilds()).rejects.toMatchObject({ reason: 'RebuildFailed' });
  expect(store.retainedFrom).toBe(1);
  isBroken = false;
  await expect.poll(() => store.retainedFrom, { timeout: 20_000 }).toBe(4);
  expect(tableIn(store.now(), 'payers').get('bob')).toEqual({ user: 'bob', n: 5 });
});
