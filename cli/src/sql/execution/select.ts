// The stages of a `select`, in order: join, groups, expressions, `distinct`, sort, `offset` and `limit`.
import type { Select, SortKey, Value } from '../statement.js';
import { HeldRows, placeOfSelect } from './budget.js';
import { compile } from './evaluate.js';
import type { Advance, Execution, RunSelect } from './execution.js';
import { Groups } from './groups.js';
import { planJoin } from './join-order.js';
import { compileJoin } from './join.js';
import { compileRow, textSizeOfRow } from './text-size.js';
import { addIfNew, compare, keyOf } from './values.js';

/** The memory of a row without its values, counted in values. */
const ROW_OVERHEAD = 2;

/** The values of a row. For a sort, the first ones are those of the sort keys. */
type Tuple = readonly Value[];

/** Rows that are collected beyond twice the limit, so that a small limit does not cause many small sorts. */
const SLACK_ROWS = 1024;

/** Plans a `select`. Its rows are computed as they are read, unless they have to be grouped or sorted. */
export function compileSelect(select: Select, execution: Execution): RunSelect {
  const { outputs, orderBy, offset, limit } = select;
  const plan = planJoin(select, execution);
  const startJoin = compileJoin(plan, execution);
  const groups = select.groupBy === undefined ? undefined : new Groups(select, execution);
  // Until it is returned, a row has the values of its sort keys before those of its outputs.
  const expressions = [...orderBy, ...outputs].map(({ expression }) => expression);
  const columns = expressions.map((expression) => compile(expression, execution, groups?.substitute));
  const evaluateRow = compileRow(expressions, columns, execution);
  const textSize = textSizeOfRow(expressions);
  const sizeOf = (row: Tuple): number => ROW_OVERHEAD + row.length + textSize(row);
  const isSorted = orderBy.length > 0;

  function* evaluateRows(advance: Advance): Generator<Tuple> {
    while (advance()) yield evaluateRow();
  }

  function rowsBeforeLimit(memory: HeldRows): Iterable<Tuple> {
    const advanceJoin = startJoin();
    let rows: Iterable<Tuple> = evaluateRows(groups === undefined ? advanceJoin : groups.aggregate(advanceJoin));
    if (select.isDistinct) rows = distinctRows(rows, memory);
    if (isSorted) rows = sortRows(rows, select, plan.presortedKeys, memory);
    return rows;
  }

  return function* () {
    if (limit === 0) return;
    const memory = new HeldRows(execution.budget, sizeOf, placeOfSelect(select));
    try {
      let position = 0;
      for (const row of rowsBeforeLimit(memory)) {
        position++;
        if (position > offset) yield isSorted ? row.slice(orderBy.length) : row;
        if (position === offset + limit) return;
      }
    } finally {
      memory.releaseAll();
    }
  };
}

function* distinctRows(rows: Iterable<Tuple>, memory: HeldRows): Generator<Tuple> {
  const seen = new Set<unknown>();
  for (const row of rows) {
    if (!addIfNew(seen, keyOf(row))) continue;
    memory.holdRow(row);
    yield row;
  }
}

/**
 * Sorts rows by the `order by` of a `select`. Rows that tie keep their order. With a limit, it is a top-N sort: it
 * holds about twice `offset + limit` rows, and only the first `offset + limit` of its result are valid.
 *
 * @param presortedKeys the number of leading sort keys that the rows are sorted by already, so that it can stop early
 */
function sortRows(rows: Iterable<Tuple>, select: Select, presortedKeys: number, memory: HeldRows): Tuple[] {
  const wanted = select.offset + select.limit;
  const compareRows = comparatorOf(select.orderBy);
  const comparePresorted = comparatorOf(select.orderBy.slice(0, presortedKeys));
  const kept: Tuple[] = [];
  // The last of the wanted rows, as of the latest sort. Only a row before it can be wanted.
  let cutoff: Tuple | undefined;
  let previous: Tuple | undefined;
  for (const row of rows) {
    // When the presorted keys change, this row and all later ones come after those that are kept.
    if (kept.length >= wanted && comparePresorted(previous!, row) !== 0) break;
    previous = row;
    if (cutoff !== undefined && compareRows(row, cutoff) >= 0) continue;
    memory.holdRow(row);
    kept.push(row);
    if (kept.length >= 2 * wanted + SLACK_ROWS) {
      kept.sort(compareRows);
      for (const dropped of kept.splice(wanted)) memory.releaseRow(dropped);
      cutoff = kept.at(-1);
    }
  }
  return kept.sort(compareRows);
}

function comparatorOf(keys: readonly SortKey[]): (a: Tuple, b: Tuple) => number {
  return (a, b) => {
    for (let i = 0; i < keys.length; i++) {
      const order = compare(a[i]!, b[i]!);
      if (order === 0) continue;
      const { isDescending, hasNullsFirst } = keys[i]!;
      if (a[i] === null) return hasNullsFirst ? -1 : 1;
      if (b[i] === null) return hasNullsFirst ? 1 : -1;
      return isDescending ? -order : order;
    }
    return 0;
  };
}
