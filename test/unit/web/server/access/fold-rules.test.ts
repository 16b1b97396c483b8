import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { count, groupBy, join, max, sum, topN } from '../../../../../src/entries/folds.js';
import { createStore, table } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { serve } from '../../../../../src/entries/server.js';

const deals = table(z.object({ id: z.string(), team: z.string(), value: z.int(), margin: z.int() }), {
  primaryKey: 'id',
  indexes: { byValue: ['value'], byTeam: ['team'] },
});
const teams = table(z.object({ id: z.string(), budget: z.int() }), { primaryKey: 'id' });
const of = { deals };
const sums = groupBy({ name: 'sums', of, by: 'team', measures: { n: sum('margin') }, indexes: { byN: ['n'] } });
const values = groupBy({ name: 'values', of, by: 'team', measures: { n: sum('value') }, indexes: { byN: ['n'] } });
const measures = { total: sum('value'), top: max('margin'), n: count() };
const both = groupBy({ name: 'both', of, by: 'team', measures, indexes: { byN: ['n'] } });
const projections = [
  both,
  topN({ name: 'bestBoth', of: { both: both.tables.both }, index: 'byN', n: 1 }),
  sums,
  values,
  topN({ name: 'best', of, index: 'byValue', n: 3 }),
  groupBy({ name: 'margins', of, by: 'margin', measures: { n: count() } }),
  groupBy({ name: 'highest', of, by: 'team', measures: { n: max('margin') } }),
  groupBy({ name: 'ids', of, by: 'id', measures: { n: count() } }),
  topN({ name: 'bestSums', of: { sums: sums.tables.sums }, index: 'byN', n: 1 }),
  topN({ name: 'bestValues', of: { values: values.tables.values }, index: 'byN', n: 1 }),
  join({
    name: 'pairs',
    left: of,
    right: { teams },
    on: ['byTeam', 'primaryKey'],
    row: z.object({ id: z.string(), n: z.int(), value: z.int(), budget: z.int() }),
    primaryKey: 'id',
    select: ({ id, margin, value }, { budget }) => ({ id, n: margin + budget, value, budget }),
  }),
];

function serving(access: object) {
  const store = createStore({ tables: { deals, teams }, projections });
  return () => serve(store, { authenticate: () => undefined, access }).close();
}

function read(fold: string, access: object, id: string) {
  const store = createStore({ tables: { deals, teams }, projections });
  store.transact((tx) => {
    tx.teams.insert({ id: 'red', budget: 9 });
    tx.deals.insert({ id: 'd1', team: 'red', value: 5, margin: 2 });
  });
  const handler = serve(store, { authenticate: () => undefined, access, onError() {} });
  onTestFinished(() => handler.close());
  const tables = Object.assign({}, ...projections.map((one) => one.tables)) as typeof of;
  return handler.readAs({ id }, queryOn(tables)(fold as 'deals'));
}

interface User {
  readonly id: string;
}

const unlessBoss = (field: string) => (user: User) => (user.id === 'boss' ? [] : [field]);
const open = { read: true };
const hiding = (hide: unknown) => ({ read: true, hide });
const margin = { deals: hiding(['margin']) };

describe('the rule of a built-in fold', () => {
  it.each([
    ['best', 'deals', margin],
    ['margins', 'deals', margin],
    ['sums', 'deals', margin],
    ['sums.groups', 'deals', margin],
    ['highest', 'deals', margin],
    ['highest.margin', 'deals', margin],
    ['pairs', 'deals', margin],
    ['pairs', 'teams', { teams: hiding(['budget']) }],
    ['best', 'deals', { deals: { read: false, hide: ['margin'] } }],
    ['values', 'deals', { deals: hiding(() => []) }],
    ['bestSums', 'deals', margin],
    ['bestSums', 'deals', { ...margin, sums: { read: () => false, hide: [] } }],
    ['bestValues', 'values', { values: hiding(['n']) }],
  ])('must have hide for %s, which may show hidden fields of %s (%#)', (fold, source, access) => {
    const message = expect.stringContaining(`hidden in ${source}.`) as unknown;
    const refusal = expect.objectContaining({ reason: 'RuleInvalid', path: `access.${fold}`, message }) as Error;
    for (const rule of [open, { read: () => true }]) expect(serving({ ...access, [fold]: rule })).toThrow(refusal);
    for (const rule of [hiding([]), hiding(() => []), { read: false }])
      expect(serving({ ...access, [fold]: rule })).not.toThrow();
  });

  it.each([
    ['best', ['row.value'], 'row.margin', { deals: hiding(['value', 'margin']) }],
    ['both', ['total'], 'top', { deals: hiding(['value', 'margin']) }],
    ['both', ['total', 'top'], 'team', { deals: hiding(['team']) }],
    ['bestBoth', ['row.total'], 'row.top', { deals: hiding(['value', 'margin']) }],
    ['bestBoth', ['row.total'], 'row.top', { both: hiding(['top']) }],
    ['pairs', ['n'], 'value', { deals: hiding(['value', 'margin']) }],
    ['pairs', ['n'], 'budget', { teams: hiding(['budget']) }],
  ])('of %s cannot hide %j without %s (%#)', (fold, listed, missing, access) => {
    expect(serving({ ...access, [fold]: hiding(listed) })).toThrow(`access.${fold}.hide: lacks ["${missing}"]`);
    const complete = missing === 'team' ? [] : [...listed, missing];
    for (const rule of [hiding(complete), hiding([]), hiding(() => listed), { read: false, hide: listed }])
      expect(serving({ ...access, [fold]: rule })).not.toThrow();
  });

  it.each([
    ['best', 'row.margin', { deals: hiding(unlessBoss('margin')), best: hiding(unlessBoss('row.value')) }],
    ['best', 'row.margin', { deals: hiding(unlessBoss('margin')), best: hiding(['row.value']) }],
    ['best', 'row.margin', { deals: hiding(unlessBoss('margin')), best: hiding(() => []) }],
    ['both', 'top', { ...margin, both: hiding((user: User) => (user.id === 'boss' ? ['top'] : ['total'])) }],
    ['pairs', 'budget', { teams: hiding(unlessBoss('budget')), pairs: hiding(['n']) }],
    ['bestBoth', 'row.top', { deals: hiding(unlessBoss('margin')), both: hiding(['n']), bestBoth: hiding(['row.n']) }],
  ])('of %s is refused for a user from whom it does not hide %s (%#)', async (fold, missing, access) => {
    await expect(read(fold, access, 'ada')).rejects.toThrow(`access.${fold}.hide: lacks ["${missing}"]`);
    expect(await read(fold, access, 'boss')).toHaveLength(1);
    for (const rule of [hiding([]), hiding(() => [missing, ...(fold === 'bestBoth' ? ['row.n'] : [])])])
      expect(await read(fold, { ...access, [fold]: rule }, 'ada')).toHaveLength(1);
    expect(await read(fold, { ...access, [fold]: { read: () => false, hide: () => [] } }, 'ada')).toEqual([]);
  });

  it('may hide the whole nested row, and is not compared with a function at the start', () => {
    expect(serving({ ...margin, best: hiding(['row']) })).not.toThrow();
    expect(serving({ deals: hiding(() => ['margin']), best: hiding(['row.value']) })).not.toThrow();
  });

  it.each([
    ['values', margin],
    ['bestValues', margin],
    ['ids', { deals: hiding(() => ['margin']) }],
    ['best', { deals: hiding([]) }],
    ['best', {}],
    ['pairs', { deals: open, teams: open }],
  ])('needs no hide for %s, which reads no hidden field (%#)', (fold, access) => {
    expect(serving({ ...access, [fold]: open })).not.toThrow();
  });
});
