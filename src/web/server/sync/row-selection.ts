import { linksOf, type Included, type Selection } from '../../../query/facade.js';
import { HAS_ROWS } from '../../protocol/sync.js';
import type { Policy } from '../access/policy.js';

/**
 * Selects the rows that a client needs to run a query itself: whole rows, their related rows, and for each `has` the
 * first rows that meet it. Related rows get names that cannot replace a field.
 */
export function rowSelection<S extends Selection>(selection: S, policy: Policy): S {
  const witnesses = linksOf(selection.where).map((link): Included => {
    const order = policy.tables.get(link.table)!.primaryKey.map((field) => ({ path: [field], descending: false }));
    return { ...link, name: '', order, limit: HAS_ROWS, one: false, with: [] };
  });
  const related = [...selection.with, ...witnesses].map((one, i) => rowSelection({ ...one, name: `\0${i}` }, policy));
  return { ...selection, select: undefined, with: related };
}
