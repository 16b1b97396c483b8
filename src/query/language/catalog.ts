import { checkOptions, invalidDefinition, show } from '../../platform/errors.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { namedShapes } from '../../codecs/shapes/named-shapes.js';
import { mayHold, plainElement, plainProperty, sampledTypes } from '../../codecs/shapes/plain-shapes.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import type { Path } from '../checked-query.js';
import { invalidQuery } from './errors.js';
import { entriesOf } from './to-data.js';

/** What a query can name in a row, or in a value within one. */
export interface Scope {
  /** The shapes that the value can have; none is a union or a reference. */
  readonly shapes: readonly Shape[];
  /** The named shapes of the table. */
  readonly named: ReadonlyMap<string, Shape>;
  readonly relations?: ReadonlyMap<string, Relation>;
}

export interface TableScope extends Scope {
  readonly name: string;
  readonly primaryKey: readonly string[];
  readonly relations: Map<string, Relation>;
}

export interface Relation {
  readonly target: TableScope;
  readonly from: readonly string[];
  readonly key: readonly string[];
  readonly one: boolean;
}

/** The tables with their fields and relations, by name. */
export type Catalog = ReadonlyMap<string, TableScope>;

/** @param stated further relations, by table and name */
export function catalogOf(tables: readonly (readonly [string, TableDefinition])[], stated: unknown): Catalog {
  const catalog = new Map(tables.map(([name, definition]) => [name, tableScopeOf(name, definition)]));
  for (const [name, { references }] of tables) addReferences(catalog, catalog.get(name)!, references);
  for (const [table, relations, tablePath] of entriesOf(stated, 'relations')) {
    const scope = lookUp(catalog, 'table', table, tablePath);
    for (const [name, given, path] of entriesOf(relations, tablePath))
      scope.relations.set(name, statedRelation(catalog, scope, given, path));
  }
  return catalog;
}

function tableScopeOf(name: string, { shape, primaryKey }: TableDefinition): TableScope {
  return { ...scopeOf([shape], namedShapes(shape)), name, primaryKey, relations: new Map() };
}

type Reference = TableDefinition['references'][number];

/**
 * Adds the relations in both directions for the references of a table. The reference `author` of `posts` leads back as
 * `postsByAuthor`, and also as `posts` unless another reference of `posts` has the same target.
 */
function addReferences(catalog: Catalog, source: TableScope, references: readonly Reference[]): void {
  const targets = references.map((reference) => targetOf(catalog, source, reference));
  for (const [i, { name, fields }] of references.entries()) {
    const target = targets[i];
    if (target === undefined) continue;
    source.relations.set(name, { target, from: fields, key: target.primaryKey, one: true });
    const namesBack = [`${source.name}By${name[0]!.toUpperCase()}${name.slice(1)}`];
    const isOnlyReference = targets.filter((other) => other === target).length === 1;
    if (isOnlyReference) namesBack.push(source.name);
    const back: Relation = { target: source, from: target.primaryKey, key: fields, one: false };
    for (const nameBack of namesBack) if (!target.relations.has(nameBack)) target.relations.set(nameBack, back);
  }
}

/** Undefined if the catalog lacks the table that a reference leads to. */
function targetOf(catalog: Catalog, source: TableScope, { to }: Reference): TableScope | undefined {
  if (to === undefined) return source;
  // Match by the identity of the `primaryKey` array, which a table shares with all definitions derived from it.
  const primaryKey = (to() as Table | undefined)?.primaryKey;
  return [...catalog.values()].find((table) => table.primaryKey === primaryKey);
}

function statedRelation(catalog: Catalog, scope: Scope, given: unknown, path: string): Relation {
  checkOptions(path, given, ['table', 'on', 'one']);
  const { table, on, one } = given as Readonly<Record<string, unknown>>;
  const target = lookUp(catalog, 'table', table, `${path}.table`);
  const pairs = entriesOf(on, `${path}.on`);
  const from = pairs.map(([field]) => field);
  const key = pairs.map(([, field]) => field as string);
  const areKeys = pairs.every(([field, other, at]) => canBeKey(scope, field, at) && canBeKey(target, other, at));
  if (pairs.length === 0 || !areKeys)
    throw invalidDefinition(`${path}.on`, 'must pair fields that can be part of a key');
  return { target, from, key, one: one === true };
}

function canBeKey(table: Scope, name: unknown, at: string): boolean {
  const { path, scope } = fieldOf(table, name, at);
  const types = typesOf(scope);
  return path.length === 1 && !types.includes('bytes') && !types.includes('object');
}

/** @throws `OptionInvalid` with the known names */
export function lookUp<A>(known: ReadonlyMap<string, A> | undefined, what: string, name: unknown, path: string): A {
  const found = known?.get(name as string);
  if (found !== undefined) return found;
  throw unknownName(what, name, known?.keys() ?? [], path);
}

export function unknownName(what: string, name: unknown, known: Iterable<string>, path: string, hint?: string): Error {
  const names = [...new Set(known)].join(', ');
  const advice = names === '' ? '' : `: use ${names}`;
  return invalidQuery(path, `there is no ${what} ${show(name)}${advice}`, hint);
}

/** The scope of a value that has one of some shapes. Unions are flattened, and references are resolved. */
export function scopeOf(shapes: readonly Shape[], named: Scope['named']): Scope {
  const resolve = (shape: Shape): readonly Shape[] => {
    if (shape.kind === 'union') return shape.branches.flatMap(resolve);
    return [shape.kind === 'ref' ? named.get(shape.name)! : shape];
  };
  return { shapes: [...new Set(shapes.flatMap(resolve))], named };
}

/** The elements of the arrays in a scope. */
export function elementsOf({ shapes, named }: Scope): Scope {
  return scopeOf(shapes.flatMap(elementShapesOf), named);
}

function elementShapesOf(shape: Shape): readonly Shape[] {
  switch (shape.kind) {
    case 'list':
      return [shape.item];
    case 'tuple':
      return shape.items;
    case 'plain':
      return [plainElement(shape)];
    default:
      return [];
  }
}

/** The types of the values in a scope, as `typeOf` names them, and `plain` if they can be anything. */
export function typesOf({ shapes }: Scope): readonly string[] {
  return shapes.flatMap((shape) => {
    switch (shape.kind) {
      case 'enum':
        // A shape holds the literal of a bigint as an object.
        return shape.values.map((value) => (typeof value === 'object' ? 'bigint' : typeof value));
      case 'int':
        return 'number';
      case 'record':
      case 'map':
      case 'list':
      case 'tuple':
        return 'object';
      default:
        return shape.kind;
    }
  });
}

/** Like `typesOf`, for checking `value`. If a custom codec rejects it, lists the types that the codec does accept. */
export function typesFor(scope: Scope, value: unknown): readonly string[] {
  return scope.shapes.flatMap((shape) => {
    const isRefused = shape.kind === 'plain' && value !== null && !mayHold(shape, value);
    return isRefused ? sampledTypes(shape) : typesOf({ ...scope, shapes: [shape] });
  });
}

export interface Field {
  readonly path: Path;
  readonly scope: Scope;
}

/** The most steps in the name of a field, which bounds the work for maps and recursive types. */
const STEPS_MAX = 32;

/** Resolves a name such as `address.city`. A field whose own name contains the dot takes precedence. */
export function findField(scope: Scope, name: string, stepsLeft = STEPS_MAX): Field | undefined {
  const whole = propertyOf(scope, name);
  if (whole !== undefined) return { path: [name], scope: whole };
  const dot = name.indexOf('.');
  if (dot < 0 || stepsLeft <= 1) return undefined;
  const first = name.slice(0, dot);
  const outer = propertyOf(scope, first);
  if (outer === undefined) return undefined;
  const inner = findField(outer, name.slice(dot + 1), stepsLeft - 1);
  if (inner === undefined) return undefined;
  return { path: [first, ...inner.path], scope: inner.scope };
}

/** The most relations that a name may follow. */
const RELATIONS_MAX = 8;

/** A dotted name, split into its leading relations and the rest. */
export interface Followed {
  readonly relations: readonly Relation[];
  /** The scope of the table that the relations lead to. */
  readonly scope: Scope;
  readonly rest: unknown;
}

/** Follows the to-one relations at the start of a name such as `assignee.team`. Fields take precedence. */
export function followRelations(scope: Scope, name: unknown, relations: readonly Relation[] = []): Followed {
  if (typeof name === 'string' && name.includes('.') && relations.length < RELATIONS_MAX) {
    const [first, ...rest] = name.split('.');
    const relation = scope.relations?.get(first!);
    if (relation?.one && findField(scope, name) === undefined)
      return followRelations(relation.target, rest.join('.'), [...relations, relation]);
  }
  return { relations, scope, rest: name };
}

/** The scope of one property of a value. Undefined if none of its shapes has the property. */
function propertyOf({ shapes, named }: Scope, name: string): Scope | undefined {
  const hasDot = name.includes('.');
  const shapesOfProperty = (shape: Shape): readonly Shape[] => {
    switch (shape.kind) {
      case 'record':
        return shape.fields.filter((field) => field.name === name).map((field) => field.shape);
      case 'plain':
        return hasDot ? [] : [plainProperty(shape, name)];
      case 'map':
        // A dot is part of the map key, unless the map's values can have fields: then it separates path segments.
        return hasDot && mayHaveFields(scopeOf([shape.item], named)) ? [] : [shape.item];
      default:
        return [];
    }
  };
  const property = scopeOf(shapes.flatMap(shapesOfProperty), named);
  return property.shapes.length > 0 ? property : undefined;
}

/** True if the shapes say that some values are objects with fields. */
export function hasFields({ shapes }: Scope): boolean {
  return shapes.some(({ kind }) => kind === 'record' || kind === 'map');
}

function mayHaveFields(scope: Scope): boolean {
  return hasFields(scope) || scope.shapes.some(({ kind }) => kind === 'plain');
}

/** @throws `OptionInvalid` with the names of the fields, and the hint unless the name is that of a relation */
export function fieldOf(scope: Scope, name: unknown, path: string, hint?: string): Field {
  const found = typeof name === 'string' ? findField(scope, name) : undefined;
  if (found !== undefined) return found;
  const names = scope.shapes.flatMap((shape) => ('fields' in shape ? shape.fields.map((field) => field.name) : []));
  const relationHint = scope.relations?.has(name as string)
    ? `It is a relation: test its rows with { $has: { ${show(name)}: { … } } }, or read them by the option \`with\``
    : undefined;
  throw unknownName('field', name, names, path, relationHint ?? hint);
}
