import type { TableStatistics } from '../../projections/views/statistics.js';
import { ALWAYS, type Condition, type Link } from '../checked-query.js';
import { conjunctsOf } from './condition.js';
import { planScans } from './index-scan.js';
import type { Plan, Read } from './plan-types.js';
import { readerOf } from './run.js';

/** The share of rows that is assumed to meet a condition which no index can count. */
const SELECTIVITY = 0.1;

/**
 * Chooses the cheapest way to read rows, by the numbers of entries in the ranges of the view's indexes. It reads no
 * rows, and nothing that it looks at counts as read by a live query or a transaction.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { planRead } from 'memoir/internal';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.Int, of: t.Int }), { primaryKey: 'id' }) } });
 * const where = { kind: 'and', of: [] } as const;
 * console.log(planRead(store.now(), { table: 'tasks', where, key: ['of'] }).kind); // hash
 * ```
 */
export function planRead(view: object, read: Read): Plan {
  const table = readerOf(view, read.table).statistics;
  const plans: Plan[] = planScans(read, table);
  if (read.key.length === 0)
    for (const part of conjunctsOf(read.where)) plans.push(...planPart(view, read, part, table));
  if (plans.length === 0) return { kind: 'hash', cost: table.rows, rows: table.rows * SELECTIVITY };
  const matches = plans.reduce((fewest, { rows }) => Math.min(fewest, rows), Infinity);
  const costs = plans.map((plan) => costOf(plan, read, matches));
  const best = costs.reduce((found, cost, i) => (cost < costs[found]! ? i : found), 0);
  return { ...plans[best]!, cost: costs[best]! };
}

/** The cost with order and limit. @param matches the estimated number of rows that meet the condition */
function costOf(plan: Plan, { order = [], limit = Infinity }: Read, matches: number): number {
  const sorted = plan.kind === 'scan' ? plan.sorted : [];
  const prefixes = plan.kind === 'scan' ? plan.prefixes : [[]];
  const isSorted = sorted.length === order.length;
  const stopsEarly = isSorted || sorted.some((at) => at >= (prefixes[0]?.length ?? 0));
  // A scan that has only the first terms of the order also reads the rows that tie with the last one.
  const wanted = (limit + 1) * Math.max(prefixes.length, 1) * (isSorted ? 1 : 4);
  const share = stopsEarly ? Math.min(1, wanted / matches) : 1;
  const sorting = isSorted && (prefixes.length === 1 || order.length === 0) ? 0 : 2 * matches;
  return plan.cost - plan.rows + share * (plan.rows + sorting);
}

/** The plan that starts from one part of the condition, if that is an `or` or a `has`. */
function planPart(view: object, read: Read, part: Condition, table: TableStatistics): Plan[] {
  if (part.kind === 'has') return planJoin(view, read, part.link, table);
  if (part.kind !== 'or') return [];
  const of = part.of.map((where) => planRead(view, { table: read.table, where, key: [] }));
  const total = (name: 'cost' | 'rows'): number => of.reduce((sum, plan) => sum + plan[name], 0);
  return [{ kind: 'union', of, cost: total('cost') + total('rows'), rows: total('rows') }];
}

function planJoin(view: object, read: Read, link: Link, table: TableStatistics): Plan[] {
  const lookup = planRead(view, { table: read.table, where: ALWAYS, key: link.from });
  if (lookup.kind !== 'scan') return [];
  const related = planRead(view, { table: link.table, where: link.where, key: [] });
  const relatedRows = readerOf(view, link.table).statistics.rows;
  const isFiltered = related.rows >= relatedRows && conjunctsOf(link.where).length > 0;
  const keys = related.rows * (isFiltered ? SELECTIVITY : 1);
  const rows = keys * (lookup.isUnique ? 1 : Math.max(1, table.rows / Math.max(relatedRows, 1)));
  return [{ kind: 'join', link, lookup, cost: related.cost + 2 * keys + rows, rows }];
}
