// A query needs no answer of its own if other synced queries have brought all the rows that it reads.

import { compileKey, compileOrder, linksOf, Run, type Selection } from '../../../query/facade.js';
import { isPlainList, isServedAsRows } from '../../protocol/served-form.js';
import { cached, columnsOf, compiledRows, rangeOf, tablesOf, type Coverage } from './coverage.js';

type Key = NonNullable<Parameters<ReturnType<typeof compiledRows>>[1]>;

/** The tables that a selection reaches through its condition, order and groups. */
const joinedTables = cached((selection: Selection): readonly string[] =>
  [...linksOf(selection.where), ...columnsOf(selection).flatMap(({ via }) => via)].flatMap(tablesOf),
);

/** @param view includes the effects of the waiting commands */
export function isCovered(query: Selection, coverage: Coverage, view: object): boolean {
  // Rows need only be covered on the server's state, since `OptimisticResult` finds the gaps that commands open.
  const asRows = isServedAsRows(query);
  const run = asRows ? coverage.server : new Run(view);

  function holds(selection: Selection, key: Key): boolean {
    const { group, order, after, limit, with: included } = selection;
    if (!asRows && !joinedTables(selection).every((table) => coverage.isWhole(table, view))) return false;
    const isList = group === undefined && isPlainList(selection);
    const reach = coverage.reach({ ...rangeOf(selection, key), ...(isList && { order, after }) }, view);
    if (reach === undefined) return false;
    if (reach === 'all' && included.length === 0) return true;
    const rows = compiledRows(selection)(run, key, after);
    const compare = compileOrder(order);
    if (reach !== 'all' && (rows.length < limit || rows.some((row) => compare(row, reach) > 0))) return false;
    return included.every((one) => rows.map(compileKey(one.from)).every((own) => own === undefined || holds(one, own)));
  }

  return holds(query, []);
}
