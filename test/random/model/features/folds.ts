// Ready-made folds, each with the same result computed from all rows.
import * as t from 'io-ts';

import { average, count, groupBy, join, min, sum, topN } from '../../../../src/entries/folds.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf, sortBy, type State } from '../harness/model.js';
import type { Db, Row, Tables } from '../harness/store-types.js';

interface Fold {
  /** @param variant 0 or 1: options that a later release changes, without a new version */
  define(tables: Tables, variant: number): unknown;
  compute(state: State, variant: number): readonly unknown[];
  /** The part of a row that is compared. */
  readonly select?: (row: Row) => unknown;
}

function groups(rows: readonly Row[], by: string, measure: (members: readonly Row[]) => Row): Row[] {
  const keys = [...new Set(rows.map((row) => row[by]))];
  return sortBy(
    keys.map((key) => ({ [by]: key, ...measure(rows.filter((row) => row[by] === key)) })),
    by,
  );
}

export const FOLDS = {
  cities: {
    define: ({ people }) => groupBy({ name: 'cities', of: { people }, by: 'city', measures: { n: count() } } as never),
    compute: (state) => groups(rowsOf(state, 'people'), 'city', ({ length }) => ({ n: length })),
  },
  totals: {
    define({ orders }, variant) {
      const measures = { n: count(), total: (variant === 0 ? sum : average)('price'), least: min('price') };
      return groupBy({ name: 'totals', of: { orders }, by: 'person', measures } as never);
    },
    compute: (state, variant) =>
      groups(rowsOf(state, 'orders'), 'person', (orders) => {
        const prices = orders.map(({ price }) => price).filter((price) => typeof price === 'number');
        if (prices.length === 0) return { n: orders.length, total: null, least: null };
        const total = prices.reduce((a, b) => a + b) / (variant === 0 ? 1 : prices.length);
        return { n: orders.length, total, least: Math.min(...prices) };
      }),
  },
  cheapest: {
    define: ({ orders }, variant) =>
      topN({ name: 'cheapest', of: { orders }, index: 'byPrice', n: 2 + variant } as never),
    compute: (state, variant) => sortBy(rowsOf(state, 'orders'), 'price', 'id').slice(0, 2 + variant),
    select: ({ row }) => row,
  },
  parcels: {
    define: ({ orders, people }) =>
      join({
        name: 'parcels',
        left: { orders },
        right: { people },
        on: ['byPerson', 'primaryKey'],
        row: t.strict({ order: t.string, city: t.string }),
        primaryKey: 'order',
        select: ({ id }: Row, { city }: Row) => ({ order: id, city }),
      } as never),
    compute: (state) =>
      rowsOf(state, 'orders').flatMap(({ id, person }) => {
        const found = state['people']?.[person as string];
        return found === undefined ? [] : [{ order: id, city: found['city'] }];
      }),
  },
} satisfies Record<string, Fold>;

export type FoldName = keyof typeof FOLDS;

export const FOLD_NAMES = Object.keys(FOLDS) as FoldName[];

export function checkFold(name: FoldName, db: Db, state: State, variant: number): void {
  const fold: Fold = FOLDS[name];
  const rows = [...db[name]!.scan()];
  expectMatch(`the projection ${name}`, rows.map(fold.select ?? ((row) => row)), fold.compute(state, variant));
}
