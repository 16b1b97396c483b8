import { isRelatedOrder, type Condition, type Included, type Selection } from '../../../query/facade.js';
import { HAS_ROWS } from '../../protocol/sync.js';
import type { Policy } from '../access/policy.js';
import { linksIn } from '../access/restrict.js';

/**
 * True if a client gets the right result from the rows of `rowSelection` and any other visible rows. That is not so if
 * the result depends on rows that are not in it, as with groups, or on the absence of rows.
 */
export function isServedAsRows(selection: Selection): boolean {
  const { group, where, with: included } = selection;
  return group === undefined && isPlainList(selection) && isPositive(where) && included.every(isServedAsRows);
}

/** True if a list has the first rows from its start or from `after`, in an order of their own fields. */
function isPlainList({ order, offset = 0, isBackward }: Selection): boolean {
  return offset === 0 && !isBackward && !isRelatedOrder(order);
}

function isPositive(where: Condition): boolean {
  return linksIn(where).every(({ link, isNegated }) => !isNegated && isPositive(link.where));
}

/**
 * Selects the rows that a client needs to run a query itself: whole rows, their related rows, and for each `has` the
 * first rows that meet it. Related rows get names that cannot replace a field.
 */
export function rowSelection<S extends Selection>(selection: S, policy: Policy): S {
  const witnesses = linksIn(selection.where).map(({ link }): Included => {
    const order = policy.tables.get(link.table)!.primaryKey.map((field) => ({ path: [field], descending: false }));
    return { ...link, name: '', order, limit: HAS_ROWS, one: false, with: [] };
  });
  const related = [...selection.with, ...witnesses].map((one, i) => rowSelection({ ...one, name: `\0${i}` }, policy));
  return { ...selection, select: undefined, with: related };
}
