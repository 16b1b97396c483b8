import { show } from '../../platform/errors.js';
import type { FieldShape, Shape } from '../../codecs/shapes/shape.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import {
  ALWAYS,
  type Column,
  type Grouping,
  type Included,
  type MeasureKind,
  type OrderTerm,
  type Selection,
} from '../checked-query.js';
import { fieldOf, findField, lookUp, typesOf, unknownName, type Scope, type TableScope } from './catalog.js';
import { checkWhere, isParam, linkOf, type OnParam } from './check-condition.js';
import { readCursor } from './cursor.js';
import { invalidQuery } from './errors.js';
import { entriesOf, mapList } from './to-data.js';

type Options = Record<string, unknown>;

const PAGED = ['orderBy', 'after', 'limit'];
const MEASURES = ['count', 'countDistinct', 'sum', 'average', 'min', 'max'];

/** The most relations that a column may follow. */
const LINKS_MAX = 8;

/**
 * Checks the options of a query or of related rows. It turns their `orderBy` and `groupBy` into the data form.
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
  const given = entriesOf(data, at).filter(([, item]) => item !== undefined);
  const options = data as Options;
  const { where = {}, select, groupBy, measures, after, limit = Infinity } = options;
  const isGrouped = !isOne && (groupBy !== undefined || measures !== undefined);
  const one = isOne || (isGrouped && groupBy === undefined);
  const allowed = [
    'where',
    ...(isGrouped ? [] : ['select', 'with']),
    ...(isOne ? [] : ['groupBy', 'measures']),
    ...(one ? [] : isGrouped ? ['having', ...PAGED] : PAGED),
  ];
  for (const [name, , path] of given) if (!allowed.includes(name)) throw unknownName('option', name, allowed, path);
  const grouped = isGrouped ? checkGrouping(table, options, at, onParam) : undefined;
  const unique = grouped?.group.keys.map(({ name }) => name) ?? table.primaryKey;
  const order = checkOrder(grouped?.scope ?? table, unique, options, `${at}.orderBy`);
  const hasLimit = options['limit'] !== undefined && !isParam(limit, `${at}.limit`, onParam);
  if (hasLimit && !(Number.isSafeInteger(limit) && (limit as number) >= 0))
    throw invalidQuery(`${at}.limit`, `must be a whole number from 0, got ${show(limit)}`);
  return {
    table: table.name,
    where: checkWhere(table, where, `${at}.where`, onParam),
    key: [],
    group: grouped?.group,
    order,
    after: after === undefined || isParam(after, `${at}.after`, onParam) ? undefined : readCursor(order, after),
    limit: one ? 1 : hasLimit ? (limit as number) : Infinity,
    select:
      select === undefined
        ? undefined
        : mapList(select, `${at}.select`, (name, path) => checkSelected(table, name, path)),
    with: entriesOf(options['with'] ?? {}, `${at}.with`).map(([name, inner, path]): Included => {
      const { target, from, key, one: isSingle } = lookUp(table.relations, 'relation', name, path);
      return { ...checkSelection(target, inner === true ? {} : inner, path, onParam, isSingle), name, from, key };
    }),
    one,
  };
}

function checkSelected(table: Scope, name: unknown, path: string): string {
  if (fieldOf(table, name, path).path.length > 1) throw invalidQuery(path, `must be a whole field, got ${show(name)}`);
  return name as string;
}

/** The fields in `unique` follow in the direction of the last term, so that one scan of an index gives the order. */
function checkOrder(scope: Scope, unique: readonly string[], options: Options, at: string): readonly OrderTerm[] {
  const { orderBy = [] } = options;
  const given = Array.isArray(orderBy) ? mapList(orderBy, at, entriesOf).flat() : entriesOf(orderBy, at);
  if (given.length > 0) options['orderBy'] = given.map(([name, direction]) => ({ [name]: direction }));
  const terms = new Map<string, OrderTerm>();
  let descending = false;
  for (const [name, direction, path] of given) {
    if (direction !== 'asc' && direction !== 'desc')
      throw invalidQuery(path, `must be 'asc' or 'desc', got ${show(direction)}`);
    if (terms.has(name)) throw invalidQuery(path, 'is named twice');
    descending = direction === 'desc';
    const field = fieldOf(scope, name, path);
    assertSingle(field.scope, path);
    terms.set(name, { path: field.path, descending });
  }
  for (const name of unique) if (!terms.has(name)) terms.set(name, { path: [name], descending });
  return [...terms.values()];
}

function assertSingle(scope: Scope, path: string): void {
  if (typesOf(scope).includes('object')) throw invalidQuery(path, 'needs single values, not lists or objects');
}

function assertNumeric(scope: Scope, path: string): void {
  const types = typesOf(scope).filter((type) => type !== 'null');
  if (!['number', 'bigint'].some((numeric) => types.every((type) => type === numeric)))
    throw invalidQuery(path, 'needs a field with numbers, or one with bigints');
}

/** The fields that are grouped by. Several named ones become a list in the data form, to keep their order. */
function groupKeysOf(options: Options, at: string): ReturnType<typeof entriesOf> {
  const { groupBy = [] } = options;
  if (Array.isArray(groupBy))
    return mapList(groupBy, at, (item, path) =>
      isPlainObject(item) ? entriesOf(item, path) : [[item as string, item, path] as const],
    ).flat();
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
    const { column, scope } = checkColumn(table, source, path);
    declare(name, scope.shapes, path);
    return { name, column };
  });
  const measures = entriesOf(given, `${at}.measures`).map(([name, measure, path]): Grouping['measures'][number] => {
    const [first, ...more] = measure === 'count' ? [] : entriesOf(measure, path);
    const kind = (measure === 'count' ? measure : first?.[0]) as MeasureKind;
    if (!MEASURES.includes(kind) || more.length > 0) throw unknownName('measure', measure, MEASURES, path);
    const found = first && checkColumn(table, first[1], first[2]);
    if (kind === 'sum' || kind === 'average') assertNumeric(found!.scope, path);
    declare(name, /^(min|max|sum)/.test(kind) ? found!.scope.shapes : [{ kind: 'number' }], path);
    return { name, kind, ...(found && { column: found.column }) };
  });
  const scope: Scope = { shapes: [{ kind: 'record', name: '', fields }], named: table.named };
  return { group: { keys, measures, having: checkWhere(scope, having, `${at}.having`, onParam) }, scope };
}

/** Resolves a field of the row, or one such as `assignee.team` of a related row. */
function checkColumn(
  table: TableScope,
  name: unknown,
  path: string,
  via: Column['via'] = [],
): { readonly column: Column; readonly scope: Scope } {
  const [first, ...rest] = typeof name === 'string' && !findField(table, name) ? name.split('.') : [];
  const relation = table.relations.get(first!);
  if (relation?.one && rest.length > 0 && via.length < LINKS_MAX) {
    const order = checkOrder(relation.target, relation.target.primaryKey, {}, path);
    return checkColumn(relation.target, rest.join('.'), path, [...via, { ...linkOf(relation, ALWAYS), order }]);
  }
  const { path: steps, scope } = fieldOf(table, name, path);
  assertSingle(scope, path);
  return { column: { via, path: steps }, scope };
}
