import type { FieldShape, Shape } from '../../codecs/shapes/shape.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { MemoirError, show } from '../../platform/errors.js';
import {
  ALWAYS,
  type Column,
  type Grouping,
  type GroupKey,
  type Included,
  type MeasureKind,
  MEASURES_AT_ONCE,
  type OrderTerm,
  type Selection,
} from '../checked-query.js';
import {
  elementsOf,
  fieldOf,
  findField,
  followRelations,
  lookUp,
  typesOf,
  unknownName,
  type Relation,
  type Scope,
  type TableScope,
} from './catalog.js';
import { checkWhere, isParam, linkOf, type OnParam } from './check-condition.js';
import { readCursor, turned } from './cursor.js';
import { invalidQuery } from './errors.js';
import { entriesOf, type Fields, mapList, type Property } from './to-data.js';

type Options = Record<string, unknown>;

/** The options that each form of a selection can have, in the order in which an error lists them. */
const OPTIONS = {
  rows: ['where', 'select', 'with', 'groupBy', 'measures', 'orderBy', 'after', 'before', 'offset', 'limit'],
  oneRow: ['where', 'select', 'with'],
  groups: ['where', 'groupBy', 'measures', 'having', 'orderBy', 'after', 'before', 'offset', 'limit'],
  totals: ['where', 'groupBy', 'measures'],
};

const MEASURES: readonly string[] = ['count', 'countDistinct', 'sum', 'average', 'min', 'max'] satisfies MeasureKind[];

const GROUPINGS: readonly string[] = ['day', 'week', 'month', 'each'] satisfies GroupKey['by'][];

const TIME_TYPES: readonly string[] = ['date', 'number', 'string', 'plain'];

/** The suffix of a relation's name in `orderBy` that sorts by the number of related rows. */
const COUNT = '.$count';

type Paging = Pick<Selection, 'order' | 'isBackward' | 'after' | 'offset' | 'limit'>;

/**
 * Checks the options of a query or of related rows. It rewrites `orderBy` and `groupBy` in `data` to their data form.
 *
 * @param isOne true for a relation that leads to one row
 */
export function checkSelection(
  table: TableScope,
  data: unknown,
  at: string,
  onParam: OnParam,
  isOne = false,
): Selection {
  const form = checkForm(data, at, isOne);
  const options = data as Options;
  const { where = {} } = options;
  const one = form === 'oneRow' || form === 'totals';
  const grouped = form === 'groups' || form === 'totals' ? checkGrouping(table, options, at, onParam) : undefined;
  const unique = grouped?.group.keys.map(({ name }) => name) ?? table.primaryKey;
  const order = checkOrder(grouped?.scope ?? table, unique, options, `${at}.orderBy`);
  const paging = one ? { order, limit: 1 } : checkPaging(order, options, at, onParam);
  return {
    table: table.name,
    where: checkWhere(table, where, `${at}.where`, onParam),
    key: [],
    group: grouped?.group,
    ...paging,
    select: checkSelect(table, options['select'], `${at}.select`),
    with: checkWith(table, options['with'] ?? {}, `${at}.with`, onParam),
    one,
  };
}

/** Returns the form of a selection, and refuses options that this form does not have. */
function checkForm(data: unknown, at: string, isOne: boolean): keyof typeof OPTIONS {
  const given = entriesOf(data, at).filter(([, value]) => value !== undefined);
  const form = isOne ? 'oneRow' : formOf(data as Options);
  const allowed = OPTIONS[form];
  for (const [name, , path] of given) if (!allowed.includes(name)) throw unknownName('option', name, allowed, path);
  return form;
}

function formOf({ groupBy, measures }: Options): keyof typeof OPTIONS {
  if (groupBy !== undefined) return 'groups';
  return measures === undefined ? 'rows' : 'totals';
}

function checkWith(table: TableScope, data: unknown, at: string, onParam: OnParam): Included[] {
  return entriesOf(data, at).map(([name, options, path]) => {
    const { target, from, key, one } = lookUp(table.relations, 'relation', name, path);
    const selection = checkSelection(target, options === true ? {} : options, path, onParam, one);
    return { ...selection, name, from, key };
  });
}

function checkSelect(table: Scope, select: unknown, at: string): Selection['select'] {
  if (select === undefined) return undefined;
  return mapList(select, at, (name, path) => {
    const isNested = fieldOf(table, name, path).path.length > 1;
    if (isNested) throw invalidQuery(path, `must be a whole field, got ${show(name)}`);
    return name as string;
  });
}

/** Returns the `orderBy` fields. Also rewrites the option as a list of one-field objects, to keep its order in JSON. */
function orderKeysOf(options: Options, at: string): readonly Property[] {
  const { orderBy = [] } = options;
  const keys = Array.isArray(orderBy) ? mapList(orderBy, at, entriesOf).flat() : entriesOf(orderBy, at);
  if (keys.length > 0) options['orderBy'] = keys.map(([name, direction]) => ({ [name]: direction }));
  return keys;
}

/** Checks `orderBy`. Appends the `unique` fields as tie-breakers in the last term's direction, to suit an index. */
function checkOrder(scope: Scope, unique: readonly string[], options: Options, at: string): readonly OrderTerm[] {
  const terms = new Map<string, OrderTerm>();
  let descending = false;
  for (const [name, direction, path] of orderKeysOf(options, at)) {
    if (direction !== 'asc' && direction !== 'desc')
      throw invalidQuery(path, `must be 'asc' or 'desc', got ${show(direction)}`);
    if (terms.has(name)) throw invalidQuery(path, 'is named twice');
    descending = direction === 'desc';
    const column = findCount(scope, name) ?? checkColumn(scope, name, path).column;
    terms.set(name, column.via.length === 0 ? { path: column.path, descending } : { path: [name], descending, column });
  }
  for (const name of unique) if (!terms.has(name)) terms.set(name, { path: [name], descending });
  return [...terms.values()];
}

function assertSingle(scope: Scope, path: string): void {
  if (typesOf(scope).includes('object')) throw invalidQuery(path, 'needs single values, not lists or objects');
}

function assertNumeric(scope: Scope, path: string): void {
  const types = typesOf(scope).filter((type) => type !== 'null');
  const isNumeric = types.every((type) => type === 'number') || types.every((type) => type === 'bigint');
  if (!isNumeric) throw invalidQuery(path, 'needs a field with numbers, or one with bigints');
}

/** Returns the `groupBy` keys. Also rewrites an object of several keys as a list, to keep their order in JSON. */
function groupKeysOf(options: Options, at: string): readonly Property[] {
  const { groupBy = [] } = options;
  // A bare field name also serves as the name of its group key.
  const keysInItem = (item: unknown, path: string): readonly Property[] =>
    isPlainObject(item) ? entriesOf(item, path) : [[item as string, item, path]];
  if (Array.isArray(groupBy)) return mapList(groupBy, at, keysInItem).flat();
  const named = entriesOf(groupBy, at);
  if (named.length > 1) options['groupBy'] = named.map(([name, source]) => ({ [name]: source }));
  return named;
}

/** Returns the grouping, and the scope of the rows that it makes. */
function checkGrouping(
  table: TableScope,
  options: Options,
  at: string,
  onParam: OnParam,
): { readonly group: Grouping; readonly scope: Scope } {
  const { measures: given = {}, having = {} } = options;
  const fields: FieldShape[] = [];
  const declare = (name: string, shapes: readonly Shape[], path: string): void => {
    if (fields.some((field) => field.name === name)) throw invalidQuery(path, 'is named twice');
    fields.push({ name, shape: { kind: 'union', branches: [...shapes, { kind: 'null' }] }, optional: false });
  };
  const keys = groupKeysOf(options, `${at}.groupBy`).map(([name, source, path]) => {
    const { shapes, ...key } = checkGroupKey(table, source, path);
    declare(name, shapes, path);
    return { name, ...key };
  });
  const measures = entriesOf(given, `${at}.measures`).map(([name, data, path]) => {
    const { shapes, ...measure } = checkMeasure(table, data, path);
    declare(name, shapes, path);
    return { name, ...measure };
  });
  checkElementKeys({ keys, measures }, at);
  const scope: Scope = { shapes: [{ kind: 'record', name: '', fields }], named: table.named };
  return { group: { keys, measures, having: checkWhere(scope, having, `${at}.having`, onParam) }, scope };
}

interface CheckedGroupKey extends Omit<GroupKey, 'name'> {
  /** The shapes that the key can have, besides null. */
  readonly shapes: readonly Shape[];
}

/** Checks a field, or an object with one property such as `{ day: 'createdAt' }`. */
function checkGroupKey(table: TableScope, data: unknown, at: string): CheckedGroupKey {
  if (!isPlainObject(data)) {
    const { column, scope } = checkColumn(table, data, at);
    return { column, shapes: scope.shapes };
  }
  const [name, field, fieldAt] = onlyPropertyOf(data, 'grouping', GROUPINGS, at);
  const by = name as NonNullable<GroupKey['by']>;
  const { column, scope } = findColumn(table, field, fieldAt);
  if (by === 'each') {
    const elements = elementsOf(scope);
    if (elements.shapes.length === 0) throw invalidQuery(fieldAt, 'needs a field with arrays');
    assertSingle(elements, fieldAt);
    return { column, by, shapes: elements.shapes };
  }
  if (!typesOf(scope).some((type) => TIME_TYPES.includes(type)))
    throw invalidQuery(fieldAt, 'needs a field with Dates, numbers of ms or ISO 8601 strings');
  return { column, by, shapes: [{ kind: 'date' }] };
}

function checkElementKeys({ keys, measures }: Omit<Grouping, 'having'>, at: string): void {
  const count = keys.filter(({ by }) => by === 'each').length;
  // Several `each` keys would put a row into a group for every combination of elements.
  if (count > 1) throw invalidQuery(`${at}.groupBy`, 'can have only one key with each');
  if (count > 0 && measures.length > MEASURES_AT_ONCE)
    throw invalidQuery(`${at}.measures`, `can be at most ${MEASURES_AT_ONCE} in groups by each`);
}

function onlyPropertyOf(data: unknown, what: string, names: readonly string[], at: string): Property {
  const [only, another] = entriesOf(data, at);
  if (only === undefined || another !== undefined || !names.includes(only[0])) throw unknownName(what, data, names, at);
  return only;
}

interface CheckedMeasure {
  readonly kind: MeasureKind;
  readonly column?: Column;
  /** The shapes that the result can have, besides null. */
  readonly shapes: readonly Shape[];
}

/** Checks `'count'`, or an object with one property such as `{ sum: 'points' }`. */
function checkMeasure(table: TableScope, data: unknown, at: string): CheckedMeasure {
  const number: Shape = { kind: 'number' };
  if (data === 'count') return { kind: 'count', shapes: [number] };
  const [name, field, fieldAt] = onlyPropertyOf(data, 'measure', MEASURES, at);
  const kind = name as MeasureKind;
  const { column, scope } = checkColumn(table, field, fieldAt);
  if (kind === 'sum' || kind === 'average') assertNumeric(scope, at);
  const hasTypeOfField = kind === 'min' || kind === 'max' || kind === 'sum';
  return { kind, column, shapes: hasTypeOfField ? scope.shapes : [number] };
}

/** Resolves a column, and checks that it holds scalar values. */
function checkColumn(table: Scope, name: unknown, at: string): ReturnType<typeof findColumn> {
  const found = findColumn(table, name, at);
  assertSingle(found.scope, at);
  return found;
}

/** Resolves a field of the row, or else one such as `assignee.team` of a related row. */
function findColumn(table: Scope, name: unknown, at: string): { readonly column: Column; readonly scope: Scope } {
  const followed = followRelations(table, name);
  const { path, scope } = fieldOf(followed.scope, followed.rest, at);
  return { column: { via: followed.relations.map(linkToFirst), path }, scope };
}

/** Resolves a name such as `comments.$count`. Undefined for any other name. */
function findCount(table: Scope, name: string): Column | undefined {
  if (!name.endsWith(COUNT)) return undefined;
  const { relations, scope, rest } = followRelations(table, name);
  const counted = scope.relations?.get((rest as string).slice(0, -COUNT.length));
  if (counted === undefined || findField(scope, rest as string) !== undefined) return undefined;
  return { via: [...relations.map(linkToFirst), linkOf(counted, ALWAYS)], path: [], isCount: true };
}

function linkToFirst(relation: Relation): Column['via'][number] {
  const order = relation.target.primaryKey.map((field) => ({ path: [field], descending: false }));
  return { ...linkOf(relation, ALWAYS), order };
}

/** Checks the options that choose a part of a list: `after`, `before`, `offset` and `limit`. */
function checkPaging(order: readonly OrderTerm[], options: Fields, at: string, onParam: OnParam): Paging {
  const [limit, offset, after, before] = ['limit', 'offset', 'after', 'before'].map((name) =>
    isParam(options[name], `${at}.${name}`, onParam) ? undefined : options[name],
  );
  if (after !== undefined && before !== undefined) throw invalidQuery(`${at}.before`, 'cannot be combined with after');
  const direction = before === undefined ? { order } : turned({ order });
  const given = before === undefined ? after : before;
  const cursor = given === undefined ? undefined : readCursor(direction, given);
  if (cursor?.isTurned)
    throw new MemoirError('TokenInvalid', `${at}: pass the cursor next as after, and the cursor previous as before`);
  return {
    ...direction,
    after: cursor?.after,
    offset: checkCount(offset, `${at}.offset`),
    limit: checkCount(limit, `${at}.limit`) ?? Infinity,
  };
}

function checkCount(count: unknown, at: string): number | undefined {
  if (count === undefined || (typeof count === 'number' && Number.isSafeInteger(count) && count >= 0)) return count;
  throw invalidQuery(at, `must be a whole number from 0, got ${show(count)}`);
}
