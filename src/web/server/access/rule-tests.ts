// Compiles an access rule to a test of one row that can pause. The caller decides how related rows are found.

import type { Steps } from '../../../core/facade.js';
import { compileCondition, idBytes, idOfAll, type Condition, type Link, type Run } from '../../../query/facade.js';
import type { Row } from './policy.js';
import { linksIn } from './restrict.js';

export interface TestContext {
  /** Reads the current state. */
  readonly run: Run;
  /** The offset of the past state that the test is about. */
  readonly offset: number;
}

export type RowTest<C> = (row: Row, context: C) => Steps<boolean>;

/** The estimated memory for one cached result of a link test, in bytes. */
const RESULT_BYTES = 100;

/** @param compileLink also receives whether the link is under an odd number of negations */
export function compileRule<C>(
  where: Condition,
  compileLink: (link: Link, isDenying: boolean) => RowTest<C>,
  isDenying = false,
): RowTest<C> {
  if (where.kind === 'has') return compileLink(where.link, isDenying);
  if (where.kind === 'not') return negated(compileRule(where.of, compileLink, !isDenying));
  if (!('of' in where) || linksIn(where).length === 0) return asSteps(compileCondition(where));
  const tests = where.of.map((inner) => compileRule(inner, compileLink, isDenying));
  return where.kind === 'or' ? anyOf(tests) : negated(anyOf(tests.map(negated)));
}

/** Creates a cache for the results of one link. A run keeps only those for the offset that it was last asked about. */
export function linkCache() {
  const newResults = () => ({ offset: NaN, bytes: 0, byId: new Map<unknown, boolean>() });
  return function* ({ run, offset }: TestContext, key: readonly unknown[], test: () => Steps<boolean>): Steps<boolean> {
    const results = run.once(newResults, newResults);
    if (results.offset !== offset) {
      run.meter.allocate(-results.bytes);
      Object.assign(results, { offset, bytes: 0, byId: new Map() });
    }
    const id = idOfAll(key);
    if (!results.byId.has(id)) {
      results.byId.set(id, yield* test());
      results.bytes += RESULT_BYTES + idBytes(id);
      run.meter.allocate(RESULT_BYTES + idBytes(id));
    }
    return results.byId.get(id)!;
  };
}

/** True if one of the rows passes the test. */
export function* someRow<C extends TestContext>(rows: Iterable<Row>, test: RowTest<C>, context: C): Steps<boolean> {
  for (const row of rows) {
    if (context.run.meter.isDue()) yield;
    if (yield* test(row, context)) return true;
  }
  return false;
}

/** The parts of a condition that must all hold, and that read no other row. */
export function ownParts(where: Condition): readonly Condition[] {
  if (where.kind === 'and') return where.of.flatMap(ownParts);
  return linksIn(where).length === 0 ? [where] : [];
}

/** The fields of its own row that a condition compares. */
export function fieldsIn(where: Condition): readonly string[] {
  if ('path' in where) return where.path.slice(0, 1);
  return 'of' in where ? [where.of].flat().flatMap(fieldsIn) : [];
}

function asSteps(test: (row: Row) => boolean): RowTest<unknown> {
  // oxlint-disable-next-line require-yield -- a test of the row alone needs no pause
  return function* (row) {
    return test(row);
  };
}

function negated<C>(test: RowTest<C>): RowTest<C> {
  return function* (row, context) {
    return !(yield* test(row, context));
  };
}

function anyOf<C>(tests: readonly RowTest<C>[]): RowTest<C> {
  return function* (row, context) {
    for (const test of tests) if (yield* test(row, context)) return true;
    return false;
  };
}
