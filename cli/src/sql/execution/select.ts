import type { Ordering, Select, Value } from '../statement.js';
import { compile } from './evaluate.js';
import type { Execution, Results } from './execution.js';
import { Groups } from './groups.js';
import { planJoins } from './join-order.js';
import { compileJoin, type Next } from './join.js';
import { compare, keyOf } from './values.js';

type Values = readonly Value[];

/** Rows beyond the limit that are collected before they are sorted and dropped. */
const SORT_SLACK = 1024;
/** The memory of a row without its values, counted in values. */
const ROW_VALUES = 2;

/** Plans a `select`. Its results are computed as they are read, unless they have to be grouped or sorted. */
export function compileSelect(select: Select, execution: Execution): Results {
  const { outputs, orderBy, offset, limit } = select;
  const plan = planJoins(select, execution);
  const startJoin = compileJoin(plan, execution);
  const groups = select.groupBy && new Groups(select, execution);
  // A row is the values that it is sorted by, and then those of the result.
  const columns = [...orderBy, ...outputs].map(({ expression }) => compile(expression, execution, groups?.substitute));
  const { place } = outputs[0]!.expression;

  function* computed(next: Next): Generator<Values> {
    while (next()) yield columns.map((evaluate) => evaluate());
  }

  return function* () {
    if (limit === 0) return;
    let held = 0;
    const hold = (rows: number): void => {
      held += rows;
      execution.budget.hold(rows * (ROW_VALUES + columns.length), place);
    };
    try {
      let rows: Iterable<Values> = computed(groups?.of(startJoin()) ?? startJoin());
      if (select.isDistinct) rows = distinct(rows, hold);
      if (orderBy.length > 0) rows = sorted(rows, select, plan.sortedTerms, hold);
      let position = 0;
      for (const row of rows) {
        if (++position > offset) yield orderBy.length === 0 ? row : row.slice(orderBy.length);
        if (position === offset + limit) return;
      }
    } finally {
      hold(-held);
    }
  };
}

function* distinct(rows: Iterable<Values>, hold: (rows: number) => void): Generator<Values> {
  const seen = new Set<unknown>();
  for (const row of rows) {
    const { size } = seen;
    if (seen.add(keyOf(row)).size === size) continue;
    hold(1);
    yield row;
  }
}

/**
 * The first rows in the order of the `select`. With a limit, it holds about twice that many.
 *
 * @param sortedTerms the number of leading terms that the rows are sorted by already, so that it can stop early
 */
function sorted(rows: Iterable<Values>, select: Select, sortedTerms: number, hold: (rows: number) => void): Values[] {
  const wanted = select.offset + select.limit;
  const order = comparatorOf(select.orderBy);
  const givenOrder = comparatorOf(select.orderBy.slice(0, sortedTerms));
  const kept: Values[] = [];
  let worst: Values | undefined;
  let previous: Values | undefined;
  for (const row of rows) {
    if (kept.length >= wanted && givenOrder(previous!, row) !== 0) break;
    previous = row;
    if (worst !== undefined && order(row, worst) >= 0) continue;
    hold(1);
    if (kept.push(row) < 2 * wanted + SORT_SLACK) continue;
    hold(-kept.sort(order).splice(wanted).length);
    worst = kept.at(-1);
  }
  return kept.sort(order);
}

function comparatorOf(terms: readonly Ordering[]): (a: Values, b: Values) => number {
  return (a, b) => {
    for (let i = 0; i < terms.length; i++) {
      const order = compare(a[i]!, b[i]!);
      if (order === 0) continue;
      const { isDescending, hasNullsFirst } = terms[i]!;
      if (a[i] === null || b[i] === null) return (a[i] === null) === hasNullsFirst ? -1 : 1;
      return isDescending ? -order : order;
    }
    return 0;
  };
}
