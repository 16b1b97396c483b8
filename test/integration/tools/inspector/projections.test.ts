import * as t from 'io-ts';
import { describeSchema, openStore, table } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { inspector } from 'memoir/inspector';
import { expect, it, onTestFinished } from 'vitest';

import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { serve, sqlOn } from '../../../support/stores/inspected-store.js';

const DAY = 86_400_000;
const tables = { orders: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };
const totals = groupBy({ name: 'totals', of: tables, by: 'id', measures: { n: count() } });

/** Four releases add two orders each, a day apart. Batches 3 and 8 build `totals`; 6 and 7 lack it. */
async function serveReleases() {
  const medium = new BlockMedium();
  let id = 0;
  const open = (hasTotals: boolean) => {
    const log = sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
    return openStore({
      tables,
      projections: hasTotals ? [totals] : [],
      log,
      retain: 'all',
      projectionPast: 'recorded',
      clock: () => id * DAY,
    });
  };
  for (const hasTotals of [false, true, false, true]) {
    await using writer = await open(hasTotals);
    for (let i = 0; i < 2; i++) {
      id++;
      await writer.transact((tx) => tx.orders.insert({ id }));
    }
  }
  const store = await open(true);
  onTestFinished(() => store.close());
  return serve(inspector(store, { sql: sqlOn(describeSchema({ tables: { ...tables, ...totals.tables } })) }));
}

it('shows rows without highlights if the earlier moment lacks the projection', async () => {
  const { get } = await serveReleases();
  const { rows } = await get('rows', { table: 'totals', at: 4, since: 2 });
  expect(rows.map(({ changed }) => changed)).toEqual([undefined, undefined, undefined]);
});

it('finds the first moment among those at which a projection is up to date', async () => {
  const { find } = await serveReleases();
  expect(await find({ table: 'totals', where: 'id=1' })).toEqual({ found: 3, hasGaps: true });
  expect(await find({ table: 'totals', where: 'id=5' })).toEqual({ found: 8, hasGaps: true });
  expect(await find({ table: 'orders', where: 'id=5' })).toEqual({ found: 6 });
});

it('draws a projection from its build on, with a gap for a rollback', async () => {
  const { get } = await serveReleases();
  const points = [2, 3, 4, undefined, 6, 7, 8].map((n) => ({ values: n === undefined ? [] : [['rows', n]] }));
  expect(await get('series', { table: 'totals', every: DAY })).toMatchObject({ builtAt: 3, points });
  const answer = await get('series', { text: 'select count(*) as n from totals', every: DAY });
  expect(answer).toMatchObject({ builtAt: 3 });
  expect(answer).toHaveProperty('points.0.values', [['n', 2]]);
});
