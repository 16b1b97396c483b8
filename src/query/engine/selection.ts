import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { getOwn, setOwn } from '../../codecs/values/plain-data.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Selection } from '../checked-query.js';
import { compileCondition } from './condition.js';
import { firstRows } from './first-rows.js';
import { Aggregation, groupRow } from './groups.js';
import { each } from './pausing.js';
import type { Read } from './plan-types.js';
import { compileSteps, type ReadRows } from './read.js';
import { compileLink, ENTRY_BYTES, type Run } from './run.js';
import { compileRelatedSort, isRelatedOrder } from './sort-key.js';
import { compileAfter, compileOrder } from './values.js';

/** The table read for a selection. Grouping, and sorting by related rows, need all matching rows in any order. */
export function readOf(selection: Selection): Read {
  const { table, where, key, group, order, offset = 0, limit } = selection;
  if (group !== undefined || isRelatedOrder(order)) return { table, where, key };
  return offset === 0 ? selection : { table, where, key, order, limit: offset + limit };
}

/** Compiles the rows or groups of a selection, in order, before `select` and `with`. */
export function compileRows(selection: Selection): ReadRows {
  const { offset = 0, isBackward } = selection;
  const find = compileFirstRows(selection);
  if (offset === 0 && !isBackward) return find;
  return function* (run, key, after, limit = selection.limit) {
    const rows = (yield* find(run, key, after, offset + limit)).slice(offset);
    return isBackward ? rows.reverse() : rows;
  };
}

/** Like `compileRows`, but neither applies `offset` nor reverses the rows of a backward page. */
export function compileFirstRows(selection: Selection): ReadRows {
  const { group, order } = selection;
  if (group === undefined) {
    const find = compileSteps(readOf(selection));
    return isRelatedOrder(order) ? compileRelatedSort(find, order, selection.limit) : find;
  }
  const aggregation = new Aggregation(selection, group);
  const having = compileCondition(group.having);
  const compare = compileOrder(order);
  const isAfter = compileAfter(order);
  return function* (run, key, after, limit = selection.limit) {
    const kept: Row[] = [];
    yield* each(run.meter, yield* aggregation.read(run, key), (found) => {
      const row = groupRow(group, found);
      if (having(row) && (after === undefined || isAfter(row, after))) kept.push(row);
    });
    return yield* firstRows(run.meter, kept, compare, limit);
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
    if (value !== undefined || Object.hasOwn(row, field)) setOwn(result, field, value);
  }
  for (let i = 0; i < included.length; i++) setOwn(result, included[i]!.name, related[i]);
  return result;
}

/** The memory that `project` takes for a row, in bytes. V8 keeps an object with many fields as a hash table. */
export function projectedBytes(selection: Selection, row: Row): number {
  if (!isProjected(selection)) return 0;
  const fields = (selection.select ?? Object.keys(row)).length;
  return ENTRY_BYTES * (1 + selection.with.length) + fields * (fields > 16 ? 50 : 10);
}

function isProjected({ select, with: included }: Selection): boolean {
  return select !== undefined || included.length > 0;
}

/** Compiles `select` and `with`. */
export function compileResults(selection: Selection): (rows: readonly Row[], run: Run) => Steps<readonly Row[]> {
  const finders = selection.with.map((included) => compileLink(included, compileSelection(included)));
  return function* (rows, run) {
    if (!isProjected(selection)) return rows;
    const results: Row[] = [];
    // Use the size of the first row as the estimate for every row.
    const bytes = rows.length && projectedBytes(selection, rows[0]!);
    yield* each(run.meter, rows, (row) => {
      const related = finders.map((find) => find(row, run));
      run.meter.allocate(bytes);
      results.push(project(selection, row, related));
    });
    return results;
  };
}

/** Compiles related rows. Their result is a list, or with `one` a row or null. */
function compileSelection(selection: Selection): (run: Run, key?: Key) => Steps<unknown> {
  const find = compileRows(selection);
  const resultsOf = compileResults(selection);
  return function* (run, key) {
    const rows = yield* find(run, key, selection.after);
    const results = isProjected(selection) ? yield* resultsOf(rows, run) : rows;
    return selection.one ? (results[0] ?? null) : results;
  };
}
