import type { Condition, Selection } from '../../query/checked-query.js';
import { linksOf } from '../../query/engine/condition.js';
import { isRelatedOrder } from '../../query/engine/sort-key.js';

/**
 * True if a client gets the right result from the rows that a query reads and any other visible rows. That is not so if
 * the result depends on rows that are not in it, as with groups, or on the absence of rows.
 */
export function isServedAsRows(selection: Selection): boolean {
  const { group, where, with: included } = selection;
  return group === undefined && isPlainList(selection) && isPositive(where) && included.every(isServedAsRows);
}

/** True if a list has the first rows from its start or from `after`, in an order of their own fields. */
export function isPlainList({ order, offset = 0, isBackward }: Selection): boolean {
  return offset === 0 && !isBackward && !isRelatedOrder(order);
}

function isPositive(where: Condition): boolean {
  if (where.kind === 'has') return isPositive(where.link.where);
  if (where.kind === 'not') return linksOf(where).length === 0;
  return !('of' in where) || where.of.every(isPositive);
}
