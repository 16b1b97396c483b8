// `exists` and `in (select …)`. The result of a subquery depends only on the values of its outer references, so it is
// cached by them, as by PostgreSQL's Memoize node. A subquery without outer references is run once.
import { idOfAll } from 'memoir/internal';

import type { Select, Value } from '../statement.js';
import { placeOfSelect } from './budget.js';
import { compileColumn, type Evaluate, type Execution } from './execution.js';
import { InSet, type Predicate } from './logic.js';

/** Steps that the start of a subquery counts for. */
const SUBQUERY_STEPS = 4;
/** A cache that has more values than this is emptied at its next miss. */
const MAX_CACHED_VALUES = 100_000;

/** What is kept of the rows of a subquery. */
interface Summary<A> {
  readonly summarize: (rows: Iterable<readonly Value[]>) => A;
  /** The number of values that a result keeps in memory. */
  readonly sizeOf: (result: A) => number;
}

export function compileExists(select: Select, execution: Execution): Predicate {
  return memoize(select, execution, { summarize: hasRow, sizeOf: () => 0 });
}

export function compileInSelect(value: Evaluate, select: Select, execution: Execution): Predicate {
  const { budget } = execution;
  const place = placeOfSelect(select);
  const collect = (rows: Iterable<readonly Value[]>): InSet => {
    const set = new InSet();
    for (const [item] of rows) {
      const isNew = set.add(item!);
      if (isNew) budget.hold(1, place);
    }
    // The budget limits the set while it grows. After that it belongs to the cache, which has a limit of its own.
    budget.release(set.size);
    return set;
  };
  const currentSet = memoize(select, execution, { summarize: collect, sizeOf: (set) => set.size });
  return () => currentSet().contains(value());
}

/** Leaving the loop closes the iterator, so the subquery stops and releases what it holds. */
function hasRow(rows: Iterable<unknown>): boolean {
  for (const _ of rows) return true;
  return false;
}

function memoize<A extends boolean | object>(select: Select, execution: Execution, summary: Summary<A>): () => A {
  const runSelect = execution.compileSubquery(select, execution);
  const outerColumns = select.outerColumns.map((column) => compileColumn(column, execution));
  const place = placeOfSelect(select);
  const cache = new Map<unknown, A>();
  let cachedValues = 0;
  return () => {
    // The key keeps true and 1 apart: they are equal in SQL, but `like` sees different texts.
    const key = outerColumns.length === 0 ? null : idOfAll(outerColumns.map((evaluate) => evaluate()));
    const cached = cache.get(key);
    if (cached !== undefined) return cached;
    if (cachedValues > MAX_CACHED_VALUES) {
      cache.clear();
      cachedValues = 0;
    }
    execution.budget.spend(SUBQUERY_STEPS, place);
    const result = summary.summarize(runSelect());
    cache.set(key, result);
    // The key counts as one value.
    cachedValues += 1 + summary.sizeOf(result);
    return result;
  };
}
