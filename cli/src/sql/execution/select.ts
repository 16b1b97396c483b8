// The stages of a `select`, in order: join, groups, expressions, `distinct`, sort, `offset` and `limit`.
import type { Select } from '../statement.js';
import { HeldRows, placeOfSelect } from './budget.js';
import { compile } from './evaluate.js';
import type { Advance, Execution, RunSelect } from './execution.js';
import { Groups } from './groups.js';
import { planJoin } from './join-order.js';
import { compileJoin } from './join.js';
import { sortRows, type Tuple } from './sort.js';
import { compileRow, textSizeOfRow } from './text-size.js';
import { addIfNew, keyOf } from './values.js';

/** The memory of a row without its values, counted in values. */
const ROW_OVERHEAD = 2;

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
