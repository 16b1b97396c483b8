import type { TableStatistics } from '../../engine/views/statistics.js';
import { ALWAYS, type Condition, type Link } from '../checked-query.js';
import { conjunctsOf } from './condition.js';
import { planScans, sortedTermsOf } from './index-scan.js';
import type { IndexScan, Plan, Read, ReverseJoin, Union } from './plan-types.js';
import { readerOf } from './run.js';

/** The share of rows that is assumed to meet a condition which no index can count. */
const SELECTIVITY = 0.1;

/** Costs are in rows read. These are the costs of sorting one row, and of looking up one key of a join. */
const SORT_COST = 2;
const LOOKUP_COST = 2;

/** The cost factor of a scan that is sorted by only the leading order terms, and so must also read all ties. */
const TIES_FACTOR = 4;

/**
 * Chooses the cheapest way to read rows, by the numbers of entries in the ranges of the view's indexes. It reads no
 * rows, and nothing that it looks at counts as read by a live query or a transaction.
 *
 * memoir plans a declarative query again on each run, so a small query is slower than the same scan written by hand. A
 * cache of plans would be unsafe in a `createFsm` cluster, where every machine runs every command. The machines could
 * have cached different plans, and the plan can decide whether a command fails: the store's option `strict` refuses a
 * scan that skips too many rows.
 */
export function planRead(view: object, read: Read): Plan {
  return planWith((table) => readerOf(view, table).statistics, read);
}

type StatisticsOf = (table: string) => TableStatistics;

/** As `planRead`, with other statistics than those of a view. */
export function planWith(statisticsOf: StatisticsOf, read: Read): Plan {
  const table = statisticsOf(read.table);
  const plans: Plan[] = planScans(read, table);
  if (read.key.length === 0) {
    for (const part of conjunctsOf(read.where)) {
      if (part.kind === 'or') plans.push(planUnion(statisticsOf, read, part.of));
      if (part.kind === 'has') plans.push(...planJoin(statisticsOf, read, part.link, table));
    }
  }
  if (plans.length === 0) return { kind: 'hash', cost: table.rows, rows: table.rows * SELECTIVITY };
  return cheapest(plans, read);
}

/** The first of the cheapest plans, with a cost that includes the order and the limit of the read. */
function cheapest(plans: readonly Plan[], read: Read): Plan {
  // Each plan finds all matching rows, so the smallest estimate is the closest.
  const matches = plans.reduce((fewest, { rows }) => Math.min(fewest, rows), Infinity);
  const costs = plans.map((plan) => costOf(plan, read, matches));
  let best = 0;
  for (let i = 1; i < costs.length; i++) if (costs[i]! < costs[best]!) best = i;
  return { ...plans[best]!, cost: costs[best]! };
}

/** @param matches the estimated number of rows that meet the condition */
function costOf(plan: Plan, { order = [], limit = Infinity }: Read, matches: number): number {
  const ranges = plan.kind === 'scan' ? plan.prefixes.length : 1;
  const isEachRangeSorted = sortedTermsOf(plan) === order.length;
  const stopsEarly = isEachRangeSorted || (plan.kind === 'scan' && isSortedPastPrefix(plan));
  const matchesNeeded = (limit + 1) * Math.max(ranges, 1) * (isEachRangeSorted ? 1 : TIES_FACTOR);
  const shareRead = stopsEarly ? Math.min(1, matchesNeeded / matches) : 1;
  const needsSort = order.length > 0 && !(isEachRangeSorted && ranges === 1);
  const startup = plan.cost - plan.rows;
  return startup + shareRead * (plan.rows + (needsSort ? SORT_COST * matches : 0));
}

/** True if the scan provides an order term beyond its fixed prefix. Otherwise all rows of a range tie. */
function isSortedPastPrefix({ prefixes, sorted }: IndexScan): boolean {
  const prefixLength = prefixes[0]?.length ?? 0;
  return sorted.some((position) => position >= prefixLength);
}

function planUnion(statisticsOf: StatisticsOf, read: Read, alternatives: readonly Condition[]): Union {
  const { table } = read;
  const branches = alternatives.map((where) => planWith(statisticsOf, { table, where, key: [], isTemporary: true }));
  const rows = branches.reduce((sum, branch) => sum + branch.rows, 0);
  const cost = branches.reduce((sum, branch) => sum + branch.cost, 0);
  // Each row is also checked for being a duplicate.
  return { kind: 'union', of: branches, cost: cost + rows, rows };
}

/** Returns no plan unless an index leads from the related rows back to those of the read. */
function planJoin(statisticsOf: StatisticsOf, read: Read, link: Link, table: TableStatistics): ReverseJoin[] {
  const lookup = planWith(statisticsOf, { table: read.table, where: ALWAYS, key: link.from });
  if (lookup.kind !== 'scan') return [];
  const related = planWith(statisticsOf, { table: link.table, where: link.where, key: [] });
  const relatedTableRows = statisticsOf(link.table).rows;
  const hasUncountedCondition = related.rows >= relatedTableRows && conjunctsOf(link.where).length > 0;
  const keys = related.rows * (hasUncountedCondition ? SELECTIVITY : 1);
  const rowsPerKey = lookup.isUnique ? 1 : Math.max(1, table.rows / Math.max(relatedTableRows, 1));
  const rows = keys * rowsPerKey;
  return [{ kind: 'join', link, lookup, cost: related.cost + LOOKUP_COST * keys + rows, rows }];
}
