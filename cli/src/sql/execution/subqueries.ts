// The result of a subquery depends only on the values of its outer references, so it is cached by them, as by
// PostgreSQL's Memoize node. A subquery without outer references is run once.
import { idOfAll } from 'memoir/internal';

import { refusal } from '../refusal.js';
import type { Select, Subquery, Value } from '../statement.js';
import { placeOfSelect, stepsPerRowOf } from './budget.js';
import { compileColumn, type Evaluate, type Execution } from './execution.js';
import { InSet, type Predicate } from './logic.js';
import { textSizeOf } from './text-size.js';

/** Steps that the start of a subquery counts for. */
const SUBQUERY_STEPS = 4;
/** A cache that has more values than this is emptied at its next miss. */
const MAX_CACHED_VALUES = 100_000;

/** What is kept of the rows of a subquery. */
interface Summary<A> {
  /** Must pass each value of the first column that it keeps to `holdText`. */
  readonly summarize: (rows: Iterable<readonly Value[]>, holdText: (value: Value) => void) => A;
  /** The number of values that a result keeps in memory. */
  readonly sizeOf: (result: A) => number;
}

export function compileExists(select: Select, execution: Execution): Predicate {
  return memoize(select, execution, { summarize: hasRow, sizeOf: () => 0 });
}

export function compileInSelect(value: Evaluate, select: Select, execution: Execution): Predicate {
  const { budget } = execution;
  const place = placeOfSelect(select);
  const collect: Summary<InSet>['summarize'] = (rows, holdText) => {
    const set = new InSet();
    for (const [item] of rows) {
      const isNew = set.add(item!);
      if (!isNew) continue;
      budget.hold(1, place);
      holdText(item!);
    }
    // The budget limits the set while it grows. After that it belongs to the cache, which has a limit of its own.
    budget.release(set.size);
    return set;
  };
  const currentSet = memoize(select, execution, { summarize: collect, sizeOf: (set) => set.size });
  return () => currentSet().contains(value());
}

/** Null if there is no row. Of several rows, SQLite would take any, and the answer would look right. */
export function compileScalarSelect({ select, place }: Subquery, execution: Execution): Evaluate {
  const onlyValue: Summary<Value>['summarize'] = ([first, second], holdText) => {
    if (second !== undefined)
      throw refusal(place, 'a subquery as a value has several rows: use an aggregate, or ORDER BY with LIMIT 1');
    const value = first?.[0] ?? null;
    holdText(value);
    return value;
  };
  return memoize(select, execution, { summarize: onlyValue, sizeOf: () => 1 });
}

/** Leaving the loop closes the iterator, so the subquery stops and releases what it holds. */
function hasRow(rows: Iterable<unknown>): boolean {
  for (const _ of rows) return true;
  return false;
}

function memoize<A extends Value>(select: Select, execution: Execution, summary: Summary<A>): () => A {
  const runSelect = execution.compileSubquery(select, execution);
  const outerColumns = select.outerColumns.map((column) => compileColumn(column, execution));
  const place = placeOfSelect(select);
  const cache = new Map<unknown, A>();
  // Without tables, no loop spends for its one row.
  const steps = SUBQUERY_STEPS + (select.sources.length === 0 ? stepsPerRowOf(select) : 0);
  const textSize = textSizeOf(select.outputs[0]!.expression);
  let cachedValues = 0;
  let cachedText = 0;
  const holdText = (value: Value): void => {
    cachedText += textSize(value);
    execution.budget.hold(textSize(value), place);
  };
  return () => {
    // The key keeps true and 1 apart: they are equal in SQL, but `like` sees different texts.
    const key = outerColumns.length === 0 ? null : idOfAll(outerColumns.map((evaluate) => evaluate()));
    const cached = cache.get(key);
    if (cached !== undefined) return cached;
    if (cachedValues + cachedText > MAX_CACHED_VALUES) {
      cache.clear();
      execution.budget.release(cachedText);
      cachedValues = 0;
      cachedText = 0;
    }
    execution.budget.spend(steps, place);
    const result = summary.summarize(runSelect(), holdText);
    cache.set(key, result);
    // The key counts as one value.
    cachedValues += 1 + summary.sizeOf(result);
    return result;
  };
}
