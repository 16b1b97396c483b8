import { lowerCase } from '../../codecs/values/lower-case.js';
import type { Comparison, Condition, Link, Membership } from '../checked-query.js';
import { compareValues, compilePath, idOf, typeOf } from './values.js';

/** Tests a row. `context` is passed on to the tests of related rows. */
export type Test<C = void> = (row: unknown, context: C) => boolean;

/**
 * Compiles a condition. This is the only evaluator of conditions.
 *
 * @param compileHas compiles the test for a related row; needed only if the condition has one
 *
 * @example
 * ```ts
 * import { compileCondition } from 'memoir/internal';
 *
 * console.log(compileCondition({ kind: 'gt', path: ['size'], value: 3 })({ size: 4 })); // true
 * ```
 */
export function compileCondition<C = void>(condition: Condition, compileHas?: (link: Link) => Test<C>): Test<C> {
  const compile = (inner: Condition): Test<C> => compileCondition(inner, compileHas);
  switch (condition.kind) {
    case 'and':
    case 'or': {
      const tests = condition.of.map(compile);
      const decisive = condition.kind === 'or';
      if (tests.length === 1) return tests[0]!;
      return (row, context) => {
        for (let i = 0; i < tests.length; i++) if (tests[i]!(row, context) === decisive) return decisive;
        return !decisive;
      };
    }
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
      return (row) => condition.test(row);
    default:
      return compileLeaf(condition);
  }
}

/** Lower-cases a string as an index with `lower` does, and returns other values as they are. */
export function lower<A>(value: A): A {
  return typeof value === 'string' ? (lowerCase(value) as A) : value;
}

function compileLeaf(condition: Membership | Comparison): (row: unknown) => boolean {
  const exact = compilePath(condition.path);
  const fold = <A>(value: A): A => (condition.ignoreCase === true ? lower(value) : value);
  const read = condition.ignoreCase === true ? (row: unknown) => lower(exact(row)) : exact;
  if (condition.kind === 'in') {
    const values = condition.values.map(fold);
    const [only] = values;
    if (values.length === 1 && typeof only !== 'object' && !Number.isNaN(only)) return (row) => read(row) === only;
    const ids = new Set(values.map(idOf));
    return (row) => ids.has(idOf(read(row)));
  }
  const { kind } = condition;
  const given = fold(condition.value);
  if (kind === 'startsWith' || kind === 'endsWith' || kind === 'contains') {
    const method = kind === 'contains' ? 'includes' : kind;
    return (row) => {
      const value = read(row);
      return typeof value === 'string' && value[method](given as string);
    };
  }
  if (given === null || given === undefined || Number.isNaN(given)) return () => false;
  const type = typeOf(given);
  const sign = kind.startsWith('g') ? 1 : -1;
  const isInclusive = kind.endsWith('e');
  return (row) => {
    const value = read(row);
    if (typeOf(value) !== type || Number.isNaN(value)) return false;
    const order = sign * compareValues(value, given);
    return order > 0 || (isInclusive && order === 0);
  };
}

/** The conditions that must all hold for this one to hold. */
export function conjunctsOf(condition: Condition): readonly Condition[] {
  const isAnd = condition.kind === 'and' || (condition.kind === 'or' && condition.of.length === 1);
  return isAnd ? condition.of.flatMap(conjunctsOf) : [condition];
}

export function linksOf(condition: Condition): readonly Link[] {
  if (condition.kind === 'has') return [condition.link];
  return 'of' in condition ? [condition.of].flat().flatMap(linksOf) : [];
}
