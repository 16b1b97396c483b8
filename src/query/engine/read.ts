import { MemoirError } from '../../platform/errors.js';
import { runStepsNow, type Steps } from '../../platform/async/steps.js';
import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { isKeyPart, type Key, type KeyPart } from '../../codecs/keys/key.js';
import type { TableStatistics } from '../../engine/views/statistics.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { Condition, Link, OrderTerm } from '../checked-query.js';
import { compileCondition, type Test } from './condition.js';
import { planWithPauses } from './deferred-indexes.js';
import { firstRows } from './first-rows.js';
import { isSingleLookup, keyFor, rangeOf, sortedTermsOf } from './index-scan.js';
import { missingIndex } from './missing-index.js';
import { each, untilOf } from './pausing.js';
import type { IndexScan, Plan, Read } from './plan-types.js';
import { planRead } from './planner.js';
import { RowFilter, type Range } from './row-filter.js';
import { compileLink, ENTRY_BYTES, readerOf, type Run } from './run.js';
import { compareValues, compileAfter, compileKey, compileOrder, idBytes, idOfAll, isJoinable } from './values.js';
import type { Comparator } from './values.js';

/**
 * Returns the rows of a read, as they are stored.
 *
 * @param key the values of the read's `key`; without them, or with a null, a read that has a key finds no rows
 * @param after values of the read's `order`, after which the rows begin
 * @param limit replaces the read's own
 * @param visit if given, gets each row, and none are returned; only for a read without order and limit
 */
export type FindRows = (
  run: Run,
  key?: Key,
  after?: readonly unknown[],
  limit?: number,
  visit?: (row: Row) => void,
) => readonly Row[];

/** Like `FindRows`, but as steps, which pause if the meter of the run says so. */
export type ReadRows = (...args: Parameters<FindRows>) => Steps<readonly Row[]>;

/** A read with its plan for the view of one run. */
interface Planned {
  readonly reader: UntypedTableReader;
  readonly table: TableStatistics;
  readonly plan: Plan;
  /** The rows of a hash lookup, once they have been read. */
  byKey?: RowsByKey;
}

type RowsByKey = ReadonlyMap<unknown, readonly Row[]>;

/** The arguments of one call of `FindRows`. */
interface Request {
  readonly run: Run;
  readonly key: Key;
  readonly after: readonly unknown[] | undefined;
  readonly limit: number;
  readonly visit: ((row: Row) => void) | undefined;
}

/** Compiles a condition that may ask for related rows. */
export function compileTest(condition: Condition): Test<Run> {
  return compileCondition(condition, compileHas);
}

/**
 * A hash lookup or a join compiles the condition of its read a second time. Both must get the same test for a link, and
 * so share its results within a run: otherwise each level of nested `has` would double the work.
 */
const hasTests = new WeakMap<Link, Test<Run>>();

function compileHas(link: Link): Test<Run> {
  let test = hasTests.get(link);
  if (test === undefined) {
    const read = compileSteps(existenceRead(link));
    test = compileLink(link, function* (run, key) {
      return (yield* read(run, key)).length > 0;
    });
    hasTests.set(link, test);
  }
  return test;
}

/** The read that tells whether a link leads to a row. */
export function existenceRead({ table, where, key }: Link): Read {
  return { table, where, key, limit: 1 };
}

/** Compiles a read. It is planned once in each run, so it works on every view, whatever indexes that has. */
export function compileRead(read: Read): FindRows {
  return withoutPauses(compileSteps(read));
}

/** Makes a read synchronous, for runs without a meter. */
export function withoutPauses(read: ReadRows): FindRows {
  return (...args) => runStepsNow(read(...args));
}

/** Compiles a read that can pause. */
export function compileSteps(read: Read): ReadRows {
  const executor = new Executor(read);
  return (run, key = [], after, limit = read.limit ?? Infinity, visit) =>
    executor.find({ run, key, after, limit, visit });
}

class Executor {
  readonly #read: Read;
  readonly #order: readonly OrderTerm[];
  readonly #test: Test<Run>;
  readonly #compare: Comparator;
  readonly #isAfter: (row: Row, after: readonly unknown[]) => boolean;

  constructor(read: Read) {
    this.#read = read;
    this.#order = read.order ?? [];
    this.#test = compileTest(read.where);
    this.#compare = compileOrder(this.#order);
    this.#isAfter = compileAfter(this.#order);
  }

  *find(request: Request): Steps<readonly Row[]> {
    const { run, key, after, limit, visit } = request;
    if (limit === 0 || key.length < this.#read.key.length || !key.every(isJoinable)) return [];
    if (run.meter.runShared !== undefined && !run.has(this)) yield* this.#planWithPauses(run);
    const planned = run.once(this, this.#plan);
    const { plan } = planned;
    // Fast path for a single unique lookup, because following a reference is by far the most frequent read.
    if (isSingleLookup(plan) && after === undefined && visit === undefined) {
      const row = lookUp(plan, planned, keyFor(plan.prefixes[0]!, key));
      for (;;) {
        try {
          return row !== undefined && this.#test(row, run) ? [row] : [];
        } catch (thrown) {
          yield untilOf(thrown);
        }
      }
    }
    const ranges: Range[] = [];
    yield* this.#addRanges(ranges, plan, planned, request);
    const found = yield* this.#filter(planned, request).read(ranges);
    if (this.#order.length === 0 || found.length < 2) return found;
    const isEachRangeSorted = sortedTermsOf(plan) === this.#order.length;
    if (isEachRangeSorted && ranges.length === 1) return found;
    if (!isEachRangeSorted) this.#checkSort(planned, found.length - limit);
    return yield* firstRows(run.meter, found, this.#compare, limit);
  }

  readonly #plan = ({ view }: Run, plan = planRead(view, this.#read)): Planned => {
    const reader = readerOf(view, this.#read.table);
    return { reader, table: reader.statistics, plan };
  };

  *#planWithPauses(run: Run): Steps<void> {
    const plan = yield* planWithPauses(run, this.#read);
    run.once(this, () => this.#plan(run, plan));
  }

  #filter(planned: Planned, { run, after, limit, visit }: Request): RowFilter {
    const order = this.#order;
    const sortedTerms = sortedTermsOf(planned.plan);
    const isSorted = sortedTerms === order.length;
    return new RowFilter({
      run,
      test: this.#test,
      isAfterCursor: after && ((row) => this.#isAfter(row, after)),
      limit,
      visit,
      hasOrder: order.length > 0,
      isSorted,
      compareLeading: sortedTerms > 0 && !isSorted ? compileOrder(order.slice(0, sortedTerms)) : undefined,
      rejectedMax: planned.table.filterRows,
      refusal: () => this.#refused(planned, 'rejects, in succession,'),
    });
  }

  /** A strict store refuses to sort many rows only to drop them, if an index could prevent that. */
  #checkSort(planned: Planned, droppedRows: number): void {
    const { plan, table } = planned;
    if (droppedRows > table.filterRows && missingIndex(this.#read, plan, table) !== undefined)
      throw this.#refused(planned, 'sorts and then drops');
  }

  *#addRanges(ranges: Range[], plan: Plan, planned: Planned, request: Request): Steps<void> {
    const { run, key } = request;
    const addScans = (scan: IndexScan, values: Key): void => {
      for (const prefix of scan.prefixes) ranges.push(() => this.#scan(scan, planned, keyFor(prefix, values), request));
    };
    switch (plan.kind) {
      case 'scan':
        return addScans(plan, key);
      case 'union':
        for (const branch of plan.of) yield* this.#addRanges(ranges, branch, planned, request);
        return;
      case 'join': {
        const keyOf = compileKey(plan.link.key);
        const byKey = yield* rowsByKey(run, plan.link);
        return yield* each(run.meter, byKey.values(), ([row]) => addScans(plan.lookup, keyOf(row)!));
      }
      case 'hash':
        planned.byKey ??= yield* this.#hash(run, planned);
        ranges.push(() => planned.byKey!.get(idOfAll(key)) ?? []);
    }
  }

  *#hash(run: Run, planned: Planned): Steps<RowsByKey> {
    const byKey = yield* rowsByKey(run, this.#read);
    let rows = 0;
    for (const { length } of byKey.values()) rows += length;
    if (rows > planned.table.filterRows) throw this.#refused(planned, 'joins, without an index,');
    return byKey;
  }

  #scan(plan: IndexScan, planned: Planned, prefix: KeyPart[], { after }: Request): Iterable<Row> {
    const { index, bounds, isUnique, reverse, sorted } = plan;
    if (isUnique) {
      const row = lookUp(plan, planned, prefix);
      return row === undefined ? [] : [row];
    }
    const range = rangeOf(prefix, bounds);
    range['reverse'] = reverse;
    const start = after === undefined ? prefix : startOf(prefix, sorted, this.#order, after);
    if (start === undefined) return [];
    if (start.length > prefix.length) {
      // The cursor replaces the bound at which the scan would begin. The filter still tests that bound.
      range[reverse ? 'lt' : 'gt'] = undefined;
      range[reverse ? 'lte' : 'gte'] = start;
    }
    return planned.reader.scan(index, range);
  }

  #refused({ plan, table: statistics }: Planned, action: string): MemoirError {
    const { table } = this.#read;
    const limit = statistics.filterRows;
    const index = missingIndex(this.#read, plan, statistics);
    const advice = index === undefined ? 'Add a condition that an index can serve' : `Add the index ${index}`;
    const message = `${table}: the query ${action} more than ${limit} rows (strict.filterRows). ${advice}`;
    return new MemoirError('FilterRefused', message, { table, limit });
  }
}

function lookUp({ index }: IndexScan, { reader, table }: Planned, key: Key): Row | undefined {
  if (index !== PRIMARY) return reader.find(index, ...key);
  return reader.get(table.definition.bare ? key[0] : key);
}

/** Reads a source once, and groups its rows by the fields of its key. */
function* rowsByKey(run: Run, { table, where, key }: Read): Steps<RowsByKey> {
  const keyOf = compileKey(key);
  const byKey = new Map<unknown, Row[]>();
  yield* compileSteps({ table, where, key: [] })(run, [], undefined, Infinity, (row) => {
    const values = keyOf(row);
    if (values === undefined) return;
    const id = idOfAll(values);
    if (byKey.get(id)?.push(row) !== undefined) return;
    byKey.set(id, [row]);
    run.meter.allocate(2 * ENTRY_BYTES + idBytes(id));
  });
  return byKey;
}

/** The key at which to start scanning a range, given a cursor. Undefined if the whole range is before the cursor. */
function startOf(
  prefix: Key,
  sorted: readonly number[],
  order: readonly OrderTerm[],
  after: readonly unknown[],
): Key | undefined {
  const start = [...prefix];
  for (const [term, position] of sorted.entries()) {
    const value = after[term];
    if (position < prefix.length) {
      // This term is constant within the range. Later terms matter only if the cursor has the same value for it.
      const ascending = compareValues(prefix[position], value);
      if (ascending === 0) continue;
      const isBeforeCursor = order[term]!.descending ? ascending > 0 : ascending < 0;
      const isSameForWholeRange = start.length === prefix.length;
      return isBeforeCursor && isSameForWholeRange ? undefined : start;
    }
    if (position !== start.length || !isKeyPart(value)) break;
    start.push(value);
  }
  return start;
}
