import { show } from '../../platform/errors.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { ALWAYS, type Comparison, type Condition, type Link, type Value } from '../checked-query.js';
import { typeOf } from '../engine/values.js';
import {
  elementsOf,
  fieldOf,
  hasFields,
  lookUp,
  typesOf,
  unknownName,
  type Field,
  type Relation,
  type Scope,
} from './catalog.js';
import { invalidQuery } from './errors.js';
import { entriesOf, mapList, tagOf, valueFromData } from './to-data.js';

/** Is called for each parameter that has no value yet. */
export type OnParam = (name: unknown, path: string) => void;

const OPERATORS = 'eq ne in notIn lt lte gt gte startsWith endsWith contains ignoreCase missing not some every none';

const not = (of: Condition): Condition => ({ kind: 'not', of });
const all = (of: readonly Condition[]): Condition => (of.length === 1 ? of[0]! : { kind: 'and', of });

/**
 * Checks a condition on rows. Its operators begin with `$`; a field that does so is written with one more.
 *
 * @param isCaseless the `ignoreCase` of the operators around the condition
 */
export function checkWhere(scope: Scope, data: unknown, at: string, onParam: OnParam, isCaseless = false): Condition {
  const check = (item: unknown, path: string): Condition => checkWhere(scope, item, path, onParam, isCaseless);
  const conditions = entriesOf(data, at).map(([name, item, path]): Condition => {
    if (name === '$and' || name === '$or')
      return { kind: name === '$or' ? 'or' : 'and', of: mapList(item, path, check) };
    if (name === '$not') return not(check(item, path));
    if (name === '$has' || name === '$hasNo') {
      const tests = entriesOf(item, path).map(([related, where, inner]): Condition => {
        const relation = lookUp(scope.relations, 'relation', related, inner);
        const link = linkOf(relation, where === true ? ALWAYS : checkWhere(relation.target, where, inner, onParam));
        return name === '$has' ? { kind: 'has', link } : not({ kind: 'has', link });
      });
      return all(tests);
    }
    if (/^\$(?!\$)/.test(name)) throw unknownName('operator', name, ['$and', '$or', '$not', '$has', '$hasNo'], path);
    return checkField(fieldOf(scope, name.replace(/^\$/, ''), path), item, path, onParam, isCaseless);
  });
  return all(conditions);
}

export function linkOf({ target, from, key }: Relation, where: Condition): Link {
  return { table: target.name, from, key, where };
}

/** True if the data are a parameter that has no value yet. */
export function isParam(data: unknown, path: string, onParam: OnParam): boolean {
  if (tagOf(data) !== '$param') return false;
  onParam((data as { readonly $param: unknown }).$param, path);
  return true;
}

/** Checks the condition on one field: a value, or an object of operators. */
function checkField(field: Field, data: unknown, at: string, onParam: OnParam, isCaseless: boolean): Condition {
  const { path, scope } = field;
  const types = typesOf(scope);
  const valueOf = (item: unknown, where: string, only?: string): Value => {
    if (isParam(item, where, onParam)) return '';
    const value = valueFromData(item, where);
    const allowed = only === undefined ? types : [only];
    if (allowed.includes(typeOf(value)) || allowed.includes('plain')) return value;
    throw invalidQuery(where, `must be of the type ${[...new Set(allowed)].join(' or ')}, got ${show(value)}`);
  };
  if (!isPlainObject(data) || tagOf(data) !== undefined)
    return { kind: 'in', path, values: [valueOf(data, at)], ignoreCase: isCaseless };
  const flagOf = (item: unknown, where: string): boolean => valueOf(item, where, 'boolean') === true;
  const ignoreCase = flagOf(data['ignoreCase'] ?? isCaseless, `${at}.ignoreCase`);
  const conditions = entriesOf(data, at).flatMap(([name, item, where]): Condition | [] => {
    const negated = (condition: Condition, isNot: boolean): Condition => (isNot ? not(condition) : condition);
    if (!OPERATORS.split(' ').includes(name)) throw unknownName('operator', name, OPERATORS.split(' '), where);
    if (name === 'ignoreCase') return [];
    if (name === 'not') return not(checkField(field, item, where, onParam, ignoreCase));
    if (name === 'missing') return negated({ kind: 'in', path, values: [undefined] }, !flagOf(item, where));
    if (name === 'some' || name === 'every' || name === 'none') {
      const inner = negated(checkElement(elementsOf(scope), item, where, onParam, ignoreCase), name === 'every');
      return negated({ kind: 'some', path, where: inner }, name !== 'some');
    }
    if (name === 'eq' || name === 'ne')
      return negated({ kind: 'in', path, values: [valueOf(item, where)], ignoreCase }, name === 'ne');
    if (name === 'in' || name === 'notIn') {
      const values = isParam(item, where, onParam) ? [] : mapList(item, where, valueOf);
      return negated({ kind: 'in', path, values, ignoreCase }, name === 'notIn');
    }
    const isText = !/^[gl]te?$/.test(name);
    if (isText && !types.includes('string') && !types.includes('plain'))
      throw invalidQuery(where, 'needs a field with strings');
    const value = valueOf(item, where, isText ? 'string' : undefined);
    return { kind: name as Comparison['kind'], path, value, ignoreCase };
  });
  return all(conditions);
}

function checkElement(scope: Scope, data: unknown, at: string, onParam: OnParam, isCaseless: boolean): Condition {
  if (scope.shapes.length === 0) throw invalidQuery(at, 'needs a field with arrays');
  return hasFields(scope)
    ? checkWhere(scope, data, at, onParam, isCaseless)
    : checkField({ path: [], scope }, data, at, onParam, isCaseless);
}
