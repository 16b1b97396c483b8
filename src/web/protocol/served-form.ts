import type { Condition, Selection } from '../../query/checked-query.js';
import { linksOf } from '../../query/engine/condition.js';

/**
 * True if a client gets the right result from the rows that a query reads and any other visible rows. That is not so if
 * the result depends on rows that are not in it, as with groups, or on the absence of rows.
 */
export function isServedAsRows({ group, where, with: included }: Selection): boolean {
  return group === undefined && isPositive(where) && included.every(isServedAsRows);
}

function isPositive(where: Condition): boolean {
  if (where.kind === 'has') return isPositive(where.link.where);
  if (where.kind === 'not') return linksOf(where).length === 0;
  return !('of' in where) || where.of.every(isPositive);
}
