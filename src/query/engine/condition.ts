import { lowerCase } from '../../codecs/values/lower-case.js';
import type { Comparison, Condition, Junction, Link, Membership, Path, Value } from '../checked-query.js';
import { INEQUALITIES, isInequality, type Inequality } from './comparisons.js';
import { compareValues, compilePath, idOf, typeOf } from './values.js';

/** Tests a row. `context` is passed on to the tests of related rows. */
export type Test<C = void> = (row: unknown, context: C) => boolean;

/**
 * Compiles a condition. This is the only evaluator of conditions.
 *
 * @param compileHas compiles the test for a related row; needed only if the condition has one
 */
export function compileCondition<C = void>(condition: Condition, compileHas?: (link: Link) => Test<C>): Test<C> {
  const compile = (inner: Condition): Test<C> => compileCondition(inner, compileHas);
  switch (condition.kind) {
    case 'and':
      return allOf(condition.of.map(compile));
    case 'or':
      return compileAlternatives(condition, condition.of.map(compile));
    case 'not': {
      const test = compile(condition.of);
      return (row, context) => !test(row, context);
    }
    case 'some': {
      const read = compilePath(condition.path);
      const test = compile(condition.where);
      return (row, context) => {
        const elements = read(row);
        return Array.isArray(elements) && elements.some((element) => test(element, context));
      };
    }
    case 'has':
      return compileHas!(condition.link);
    case 'custom':
      return (row, context) => condition.test(row, context);
    default:
      return compileLeaf(condition);
  }
}

function allOf<C>(tests: readonly Test<C>[]): Test<C> {
  if (tests.length === 1) return tests[0]!;
  return (row, context) => {
    for (let i = 0; i < tests.length; i++) if (!tests[i]!(row, context)) return false;
    return true;
  };
}

function anyOf<C>(tests: readonly Test<C>[]): Test<C> {
  if (tests.length === 1) return tests[0]!;
  return (row, context) => {
    for (let i = 0; i < tests.length; i++) if (tests[i]!(row, context)) return true;
    return false;
  };
}

/** Up to this many alternatives are tried in turn, which is as fast as looking them up. */
const FEW_ALTERNATIVES = 8;

/** The fields among which the one with the most distinct values is chosen. Each costs a pass over the alternatives. */
const FIELDS_COMPARED = 4;

/** If all alternatives fix the value of one field, a row is tested only against those that have its value. */
function compileAlternatives<C>(or: Junction, tests: readonly Test<C>[]): Test<C> {
  if (tests.length <= FEW_ALTERNATIVES || hasEffects(or)) return anyOf(tests);
  const equalities = or.of.map((alternative) => conjunctsOf(alternative).filter(isEquality));
  let best: { readonly path: Path; readonly byValue: ReadonlyMap<unknown, readonly Test<C>[]> } | undefined;
  for (const { path } of equalities[0]!.slice(0, FIELDS_COMPARED)) {
    const fixed = equalities.map((all) => all.find((equality) => isSamePath(equality.path, path)));
    if (fixed.includes(undefined)) continue;
    const byValue = new Map<unknown, Test<C>[]>();
    for (const [i, test] of tests.entries()) {
      const id = idOf(fixed[i]!.values[0]);
      if (byValue.get(id)?.push(test) === undefined) byValue.set(id, [test]);
    }
    if (byValue.size > (best?.byValue.size ?? 1)) best = { path, byValue };
  }
  if (best === undefined) return anyOf(tests);
  const { path, byValue } = best;
  const read = compilePath(path);
  return (row, context) => byValue.get(idOf(read(row)))?.some((test) => test(row, context)) === true;
}

/** True if a part can fail or read other rows. Skipping such a part could change an outcome. */
function hasEffects(condition: Condition): boolean {
  if (condition.kind === 'not') return hasEffects(condition.of);
  if (condition.kind === 'some') return hasEffects(condition.where);
  return 'of' in condition ? condition.of.some(hasEffects) : condition.kind === 'has' || condition.kind === 'custom';
}

function isEquality(condition: Condition): condition is Membership {
  return condition.kind === 'in' && condition.values.length === 1 && condition.ignoreCase !== true;
}

function isSamePath(a: Path, b: Path): boolean {
  return a.length === b.length && a.every((name, i) => name === b[i]);
}

/** Lower-cases a string as an index with `lower` does, and returns other values as they are. */
export function lower<A>(value: A): A {
  return typeof value === 'string' ? (lowerCase(value) as A) : value;
}

type ValueReader = (row: unknown) => unknown;

function compileLeaf(condition: Membership | Comparison): Test<unknown> {
  const ignoreCase = condition.ignoreCase === true;
  const readExact = compilePath(condition.path);
  const read: ValueReader = ignoreCase ? (row) => lower(readExact(row)) : readExact;
  if (condition.kind === 'in') return compileIn(read, ignoreCase ? condition.values.map(lower) : condition.values);
  const { kind } = condition;
  const operand = ignoreCase ? lower(condition.value) : condition.value;
  if (isInequality(kind)) return compileInequality(read, kind, operand);
  const method = kind === 'contains' ? 'includes' : kind;
  return (row) => {
    const value = read(row);
    return typeof value === 'string' && value[method](operand as string);
  };
}

function compileIn(read: ValueReader, values: readonly Value[]): Test<unknown> {
  const [first] = values;
  // `===` cannot match Dates, bytes or NaN, so those are compared by their ids.
  const isStrictlyComparable = typeof first !== 'object' && !Number.isNaN(first);
  if (values.length === 1 && isStrictlyComparable) return (row) => read(row) === first;
  const ids = new Set(values.map(idOf));
  return (row) => ids.has(idOf(read(row)));
}

function compileInequality(read: ValueReader, kind: Inequality, bound: Value): Test<unknown> {
  if (bound === null || bound === undefined || Number.isNaN(bound)) return () => false;
  const type = typeOf(bound);
  const { bounds, isInclusive } = INEQUALITIES[kind];
  const isLowerBound = bounds === 'low';
  return (row) => {
    const value = read(row);
    if (typeOf(value) !== type || Number.isNaN(value)) return false;
    const order = compareValues(value, bound);
    if (order === 0) return isInclusive;
    return isLowerBound ? order > 0 : order < 0;
  };
}

/** The conditions that must all hold for this one to hold. */
export function conjunctsOf(condition: Condition): readonly Condition[] {
  if (!isAnd(condition)) return [condition];
  return condition.of.some(isAnd) ? condition.of.flatMap(conjunctsOf) : condition.of;
}

function isAnd(condition: Condition): condition is Junction {
  return condition.kind === 'and' || (condition.kind === 'or' && condition.of.length === 1);
}

/** The links that a condition follows from its own row, without those that start from related rows. */
export function linksOf(condition: Condition): readonly Link[] {
  switch (condition.kind) {
    case 'has':
      return [condition.link];
    case 'and':
    case 'or':
      return condition.of.flatMap(linksOf);
    case 'not':
      return linksOf(condition.of);
    default:
      return [];
  }
}
