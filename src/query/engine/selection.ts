import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { getOwn, setOwn } from '../../codecs/values/plain-data.js';
import type { Selection } from '../checked-query.js';
import { compileCondition } from './condition.js';
import { Aggregation, groupRow } from './groups.js';
import type { Read } from './plan-types.js';
import { compileRead, type FindRows } from './read.js';
import { compileLink, type Run } from './run.js';
import { compileAfter, compileOrder, firstRows } from './values.js';

/** What a selection reads of its table. Groups need all rows, in any order. */
export function readOf(selection: Selection): Read {
  const { table, where, key, group } = selection;
  return group === undefined ? selection : { table, where, key };
}

/** Compiles the rows or groups of a selection, in order, before `select` and `with`. */
export function compileRows(selection: Selection): FindRows {
  const { group, order } = selection;
  const find = compileRead(readOf(selection));
  if (group === undefined) return find;
  const aggregation = new Aggregation(group);
  const having = compileCondition(group.having);
  const compare = compileOrder(order);
  const isAfter = compileAfter(order);
  return (run, key, after, limit = selection.limit) => {
    const groups = aggregation.read(find, run, key).map((found) => groupRow(group, found));
    const kept = groups.filter((row) => having(row) && (after === undefined || isAfter(row, after)));
    return firstRows(kept, compare, limit);
  };
}

/**
 * The result for a row. Without `select` and `with`, it is the stored row.
 *
 * @param related the results of the relations in `with`, in their order
 */
export function project({ select, with: included }: Selection, row: Row, related: readonly unknown[]): Row {
  if (select === undefined && included.length === 0) return row;
  const result: Record<string, unknown> = select === undefined ? { ...row } : {};
  for (const field of select ?? []) {
    const value = getOwn(row, field);
    if (value !== undefined) setOwn(result, field, value);
  }
  for (let i = 0; i < included.length; i++) setOwn(result, included[i]!.name, related[i]);
  return result;
}

/** Compiles `select` and `with`. */
export function compileResult(selection: Selection): (row: Row, run: Run) => Row {
  const finders = selection.with.map((included) => compileLink(included, compileSelection(included)));
  return (row, run) => {
    const related = finders.map((find) => find(row, run));
    return project(selection, row, related);
  };
}

/** Compiles a whole selection. Its result is a list, or with `one` a row or null. */
export function compileSelection(selection: Selection): (run: Run, key?: Key) => unknown {
  const find = compileRows(selection);
  const resultOf = compileResult(selection);
  return (run, key) => {
    const rows = find(run, key, selection.after);
    if (!selection.one) return rows.map((row) => resultOf(row, run));
    return rows.length === 0 ? null : resultOf(rows[0]!, run);
  };
}
