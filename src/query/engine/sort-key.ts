import type { Row } from '../../codecs/definitions/index-definition.js';
import { getOwn, setOwn } from '../../codecs/values/plain-data.js';
import type { OrderTerm } from '../checked-query.js';
import { firstRows } from './first-rows.js';
import { compileColumn } from './groups.js';
import { each } from './pausing.js';
import type { ReadRows } from './read.js';
import { ENTRY_BYTES, type Run } from './run.js';
import { compileAfter, compileOrder } from './values.js';

/** True if an order has a term that is read from related rows. No index has such an order. */
export function isRelatedOrder(order: readonly OrderTerm[]): boolean {
  return order.some(({ column }) => column !== undefined);
}

/** Compiles a function that returns a row's sort key: the row itself, unless the order uses related rows. */
export function compileSortKey(order: readonly OrderTerm[]): (row: Row, run: Run) => Row {
  if (!isRelatedOrder(order)) return (row) => row;
  const fields = order.map(({ path, column }) => {
    const name = path[0]!;
    return { name, read: column === undefined ? (row: Row) => getOwn(row, name) : compileColumn(column) };
  });
  return (row, run) => {
    const sortKey = {};
    for (const { name, read } of fields) setOwn(sortKey, name, read(row, run));
    return sortKey;
  };
}

/** An estimate of the memory of a sort key that is not the row itself, in bytes. */
export function sortKeyBytes(order: readonly OrderTerm[]): number {
  return ENTRY_BYTES * order.length;
}

/** Compiles a read that sorts all rows of `find` by an order that uses related rows. */
export function compileRelatedSort(find: ReadRows, order: readonly OrderTerm[], ownLimit: number): ReadRows {
  const sortKeyOf = compileSortKey(order);
  const compare = compileOrder(order);
  const isAfter = compileAfter(order);
  return function* (run, key, after, limit = ownLimit) {
    if (limit === 0) return [];
    const kept: { readonly row: Row; readonly sortKey: Row }[] = [];
    yield* each(run.meter, yield* find(run, key), (row) => {
      const sortKey = sortKeyOf(row, run);
      run.meter.allocate(sortKeyBytes(order));
      if (after === undefined || isAfter(sortKey, after)) kept.push({ row, sortKey });
    });
    const first = yield* firstRows(run.meter, kept, (a, b) => compare(a.sortKey, b.sortKey), limit);
    return first.map(({ row }) => row);
  };
}
