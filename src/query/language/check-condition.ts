import { show, showOutline } from '../../platform/errors.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { ALWAYS, type Condition, type Link, type Value } from '../checked-query.js';
import { isInequality } from '../engine/comparisons.js';
import { compileCondition } from '../engine/condition.js';
import { typeOf } from '../engine/values.js';
import {
  elementsOf,
  fieldOf,
  followRelations,
  hasFields,
  lookUp,
  scopeOf,
  typesFor,
  unknownName,
  type Field,
  type Followed,
  type Relation,
  type Scope,
} from './catalog.js';
import { invalidQuery } from './errors.js';
import { entriesOf, mapList, tagOf, valueFromData } from './to-data.js';

/** Is called for each parameter that has no value yet. */
export type OnParam = (name: unknown, path: string) => void;

/** The settings that a condition inherits from the enclosing conditions. */
interface Inherited {
  readonly onParam: OnParam;
  /** The `ignoreCase` of the operators around the condition. */
  readonly ignoreCase: boolean;
}

const ROW_OPERATORS = ['$and', '$or', '$not', '$has', '$hasNo'];
const COMBINING_HINT = 'To combine conditions, write { $and: […] }, { $or: […] } or { $not: … }';

const FIELD_OPERATORS = [
  'eq',
  'ne',
  'in',
  'notIn',
  'lt',
  'lte',
  'gt',
  'gte',
  'startsWith',
  'endsWith',
  'contains',
  'ignoreCase',
  'missing',
  'isNull',
  'not',
  'some',
  'every',
  'none',
];

/** A dummy parameter value for checking a template. It never runs: the query is checked again with real values. */
const PLACEHOLDER = '';

const STRINGS: Scope = { shapes: [{ kind: 'string' }], named: new Map() };
const BOOLEANS: Scope = { shapes: [{ kind: 'boolean' }], named: new Map() };

const not = (of: Condition): Condition => ({ kind: 'not', of });
const all = (of: readonly Condition[]): Condition => (of.length === 1 ? of[0]! : { kind: 'and', of });

/** Checks a condition on rows. Operators begin with `$`, so a field name that begins with `$` is escaped as `$$`. */
export function checkWhere(scope: Scope, data: unknown, at: string, onParam: OnParam): Condition {
  return checkRow(scope, data, at, { onParam, ignoreCase: false });
}

export function linkOf({ target, from, key }: Relation, where: Condition): Link {
  return { table: target.name, from, key, where };
}

/** True if the data are a parameter that has no value yet, which is then reported to `onParam`. */
export function isParam(data: unknown, at: string, onParam: OnParam): boolean {
  if (tagOf(data) !== '$param') return false;
  onParam((data as { readonly $param: unknown }).$param, at);
  return true;
}

function checkRow(scope: Scope, data: unknown, at: string, inherited: Inherited): Condition {
  const check = (inner: unknown, innerAt: string): Condition => checkRow(scope, inner, innerAt, inherited);
  const hint = Array.isArray(data) ? COMBINING_HINT : undefined;
  const conditions = entriesOf(data, at, hint).map(([name, operand, operandAt]): Condition => {
    switch (name) {
      case '$and':
        return { kind: 'and', of: mapList(operand, operandAt, check) };
      case '$or':
        return { kind: 'or', of: mapList(operand, operandAt, check) };
      case '$not':
        return not(check(operand, operandAt));
      case '$has':
        return all(checkRelated(scope, operand, operandAt, inherited.onParam));
      case '$hasNo':
        return all(checkRelated(scope, operand, operandAt, inherited.onParam).map(not));
      default: {
        const followed = followRelations(scope, unescaped(name, operandAt));
        if (followed.relations.length > 0) return checkRelatedField(followed, operand, operandAt, inherited);
        const field = fieldOf(scope, followed.rest, operandAt, hintForField(name));
        return checkField(field, operand, operandAt, inherited);
      }
    }
  });
  return all(conditions);
}

/** The field that a name means, if it is none of the operators: `$$price` is the field `$price`. */
function unescaped(name: string, at: string): string {
  if (name.startsWith('$$')) return name.slice(1);
  if (name.startsWith('$')) throw unknownName('operator', name, ROW_OPERATORS, at);
  return name;
}

/** A `has` for each relation that the operand of `$has` or `$hasNo` names. */
function checkRelated(scope: Scope, data: unknown, at: string, onParam: OnParam): Condition[] {
  return entriesOf(data, at).map(([name, given, relationAt]) => {
    const relation = lookUp(scope.relations, 'relation', name, relationAt);
    const where = given === true ? ALWAYS : checkWhere(relation.target, given, relationAt, onParam);
    return { kind: 'has', link: linkOf(relation, where) };
  });
}

/**
 * Translates the condition on a field such as `assignee.team` to a `has`. If it holds without a related row, as `ne`
 * does, it becomes "has no related row that fails it".
 */
function checkRelatedField(followed: Followed, data: unknown, at: string, inherited: Inherited): Condition {
  const { relations } = followed;
  // Require a primary key join, because `has` would test all related rows, and a path means only the first.
  if (!relations.every(({ target, key }) => target.primaryKey.every((field) => key.includes(field))))
    throw invalidQuery(at, 'follows a relation that does not join on a primary key: use $has');
  const { path, scope } = fieldOf(followed.scope, followed.rest, at);
  const nullable = scopeOf([...scope.shapes, { kind: 'null' }], scope.named);
  const condition = missingAsNull(checkField({ path, scope: nullable }, data, at, inherited));
  const has = (where: Condition): Condition =>
    relations.reduceRight<Condition>((inner, relation) => ({ kind: 'has', link: linkOf(relation, inner) }), where);
  const holdsWithoutRow = compileCondition(condition)(undefined);
  return holdsWithoutRow ? not(has(condition.kind === 'not' ? condition.of : not(condition))) : has(condition);
}

/** Lets null match a missing value too, as in the key of a group. */
function missingAsNull(condition: Condition): Condition {
  switch (condition.kind) {
    case 'and':
      return all(condition.of.map(missingAsNull));
    case 'not':
      return not(missingAsNull(condition.of));
    case 'in':
      return condition.values.includes(null) ? { ...condition, values: [...condition.values, undefined] } : condition;
    default:
      return condition;
  }
}

/** Checks the condition on one field: a value, or an object of operators. */
function checkField(field: Field, data: unknown, at: string, { onParam, ignoreCase }: Inherited): Condition {
  const isValue = !isPlainObject(data) || tagOf(data) !== undefined;
  if (isValue) return checkOperator(field, 'eq', data, at, { onParam, ignoreCase });
  const own = { onParam, ignoreCase: checkFlag(data['ignoreCase'] ?? ignoreCase, `${at}.ignoreCase`, onParam) };
  const operators = entriesOf(data, at).filter(([name]) => name !== 'ignoreCase');
  return all(operators.map(([name, operand, operandAt]) => checkOperator(field, name, operand, operandAt, own)));
}

function checkOperator(field: Field, name: string, operand: unknown, at: string, inherited: Inherited): Condition {
  const { path, scope } = field;
  const { onParam, ignoreCase } = inherited;
  const valueOf = (data: unknown, valueAt: string): Value =>
    checkValue(scope, data, valueAt, onParam, hintForValue(field, name, data));
  const list = (): Value[] => (isParam(operand, at, onParam) ? [] : mapList(operand, at, valueOf));
  const element = (): Condition => checkElement(elementsOf(scope), operand, at, inherited);
  const isIn = (values: readonly Value[]): Condition => ({ kind: 'in', path, values, ignoreCase });
  const some = (where: Condition): Condition => ({ kind: 'some', path, where });

  if (isInequality(name)) return { kind: name, path, value: valueOf(operand, at), ignoreCase };
  switch (name) {
    case 'eq':
      return isIn([valueOf(operand, at)]);
    case 'ne':
      return not(isIn([valueOf(operand, at)]));
    case 'in':
      return isIn(list());
    case 'notIn':
      return not(isIn(list()));
    case 'startsWith':
    case 'endsWith':
    case 'contains':
      if (!allows(typesFor(scope, ''), 'string'))
        throw invalidQuery(at, 'needs a field with strings', hintForParts(field));
      return { kind: name, path, value: checkValue(STRINGS, operand, at, onParam), ignoreCase };
    case 'missing': {
      const isMissing: Condition = { kind: 'in', path, values: [undefined] };
      return checkFlag(operand, at, onParam) ? isMissing : not(isMissing);
    }
    case 'isNull': {
      const isNull = isIn([valueOf(null, at)]);
      return checkFlag(operand, at, onParam) ? isNull : not(isNull);
    }
    case 'not':
      return not(checkField(field, operand, at, inherited));
    case 'some':
      return some(element());
    case 'none':
      return not(some(element()));
    case 'every':
      return not(some(not(element())));
    default:
      throw unknownName('operator', name, FIELD_OPERATORS, at, hintForParts(field, name));
  }
}

function checkElement(scope: Scope, data: unknown, at: string, inherited: Inherited): Condition {
  if (scope.shapes.length === 0) throw invalidQuery(at, 'needs a field with arrays');
  if (hasFields(scope)) return checkRow(scope, data, at, inherited);
  return checkField({ path: [], scope }, data, at, inherited);
}

function checkValue(scope: Scope, data: unknown, at: string, onParam: OnParam, hint?: string): Value {
  if (isParam(data, at, onParam)) return PLACEHOLDER;
  const value = valueFromData(data, at, hint);
  const types = typesFor(scope, value);
  if (allows(types, typeOf(value))) return value;
  throw invalidQuery(at, `must be of the type ${[...new Set(types)].join(' or ')}, got ${showOutline(value)}`, hint);
}

/** A hint for an unknown field name that is an operator without its `$`. */
function hintForField(name: string): string | undefined {
  return /^(and|or|not)$/i.test(name) ? COMBINING_HINT : undefined;
}

/** The hint to add to the error if the operand is invalid. */
function hintForValue(field: Field, operator: string, operand: unknown): string | undefined {
  const isComparedWithList = Array.isArray(operand) && (operator === 'eq' || operator === 'ne');
  const listHint = 'To compare with several values, write { in: […] } or { notIn: […] }';
  return hintForParts(field) ?? (isComparedWithList ? listHint : undefined);
}

/** How to test a field that holds lists or objects, which cannot be compared as a whole. */
function hintForParts({ path, scope }: Field, inner = '…'): string | undefined {
  if (scope.shapes.some(({ kind }) => kind === 'list' || kind === 'tuple'))
    return 'The field is a list: test its elements with { some: … }, { every: … } or { none: … }';
  if (!hasFields(scope)) return undefined;
  return `The field is an object: name a field in it by its path, as in { ${show([...path, inner].join('.'))}: … }`;
}

function checkFlag(data: unknown, at: string, onParam: OnParam): boolean {
  return checkValue(BOOLEANS, data, at, onParam) === true;
}

function allows(types: readonly string[], type: string): boolean {
  return types.includes(type) || types.includes('plain');
}
