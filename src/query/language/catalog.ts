import { checkOptions, invalidDefinition, show } from '../../platform/errors.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { namedShapes } from '../../codecs/shapes/named-shapes.js';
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
  const all = tables.map(([name, { shape, primaryKey, references }]) => {
    const scope: TableScope = { ...scopeOf([shape], namedShapes(shape)), name, primaryKey, relations: new Map() };
    return { scope, references };
  });
  const catalog = new Map(all.map(({ scope }) => [scope.name, scope]));
  for (const { scope, references } of all) {
    // A table and all definitions that a store derives from it have the same list as their primary key.
    const targets = references.map(({ to }) =>
      to ? all.find((one) => one.scope.primaryKey === (to() as Table | undefined)?.primaryKey)?.scope : scope,
    );
    references.forEach(({ name, fields }, i) => {
      const target = targets[i];
      if (target === undefined) return;
      scope.relations.set(name, { target, from: fields, key: target.primaryKey, one: true });
      const back = [`${scope.name}By${name[0]!.toUpperCase()}${name.slice(1)}`];
      if (targets.indexOf(target) === targets.lastIndexOf(target)) back.push(scope.name);
      for (const one of back)
        if (!target.relations.has(one))
          target.relations.set(one, { target: scope, from: target.primaryKey, key: fields, one: false });
    });
  }
  for (const [table, relations, path] of entriesOf(stated, 'relations')) {
    const scope = lookUp(catalog, 'table', table, path);
    for (const [name, given, at] of entriesOf(relations, path))
      scope.relations.set(name, statedRelation(catalog, scope, given, at));
  }
  return catalog;
}

function statedRelation(catalog: Catalog, scope: Scope, given: unknown, path: string): Relation {
  checkOptions(path, given, ['table', 'on', 'one']);
  const { table, on, one } = given as Readonly<Record<string, unknown>>;
  const target = lookUp(catalog, 'table', table, `${path}.table`);
  const pairs = entriesOf(on, `${path}.on`);
  const from = pairs.map(([field]) => field);
  const key = pairs.map(([, field]) => field as string);
  const isKey = (owner: Scope, field: string, at: string): boolean => {
    const found = fieldOf(owner, field, at);
    return found.path.length === 1 && !typesOf(found.scope).some((type) => /^(bytes|object)/.test(type));
  };
  if (pairs.length === 0 || !pairs.every(([field, , at], i) => isKey(scope, field, at) && isKey(target, key[i]!, at)))
    throw invalidDefinition(`${path}.on`, 'must pair fields that can be part of a key');
  return { target, from, key, one: one === true };
}

/** @throws `OptionInvalid` with the known names */
export function lookUp<A>(known: ReadonlyMap<string, A> | undefined, what: string, name: unknown, path: string): A {
  const found = known?.get(name as string);
  if (found !== undefined) return found;
  throw unknownName(what, name, known?.keys() ?? [], path);
}

export function unknownName(what: string, name: unknown, known: Iterable<string>, path: string): Error {
  const names = [...new Set(known)].join(', ');
  return invalidQuery(path, `there is no ${what} ${show(name)}${names && `: use ${names}`}`);
}

function itemsOf(shape: Shape): readonly Shape[] {
  return 'item' in shape ? [shape.item] : 'items' in shape ? shape.items : [];
}

export function scopeOf(shapes: readonly Shape[], named: Scope['named']): Scope {
  const flat = (shape: Shape): readonly Shape[] =>
    shape.kind === 'union' ? shape.branches.flatMap(flat) : [shape.kind === 'ref' ? named.get(shape.name)! : shape];
  return { shapes: [...new Set(shapes.flatMap(flat))], named };
}

/** The elements of the arrays in a scope. */
export function elementsOf({ shapes, named }: Scope): Scope {
  return scopeOf(
    shapes.flatMap((one) => (one.kind === 'plain' ? one : one.kind === 'map' ? [] : itemsOf(one))),
    named,
  );
}

/** The types of the values in a scope, as `typeOf` names them, and `plain` if they can be anything. */
export function typesOf({ shapes }: Scope): readonly string[] {
  return shapes.flatMap((shape) => {
    if (shape.kind === 'enum')
      return shape.values.map((value) => (typeof value === 'object' ? 'bigint' : typeof value));
    return shape.kind === 'int' ? 'number' : /^(record|map|list|tuple)/.test(shape.kind) ? 'object' : shape.kind;
  });
}

export interface Field {
  readonly path: Path;
  readonly scope: Scope;
}

/** The most steps in the name of a field, which bounds the work for maps and recursive types. */
const STEPS_MAX = 32;

/** Resolves a name such as `address.city`. A field that has a dot in its own name is found first. */
export function findField(scope: Scope, name: string, steps = STEPS_MAX): Field | undefined {
  const inner = (step: string): Scope => {
    const shapes = scope.shapes.flatMap((shape) => {
      if (shape.kind === 'record')
        return shape.fields.filter((field) => field.name === step).map((field) => field.shape);
      if (shape.kind === 'plain') return step.includes('.') ? [] : shape;
      // The rest of the name is one key of a map, unless its values have fields.
      return shape.kind === 'map' && !(step.includes('.') && hasFields(scopeOf([shape.item], scope.named), true))
        ? shape.item
        : [];
    });
    return scopeOf(shapes, scope.named);
  };
  const whole = inner(name);
  if (whole.shapes.length > 0) return { path: [name], scope: whole };
  const dot = name.indexOf('.');
  const first = dot < 0 ? whole : inner(name.slice(0, dot));
  const rest = first.shapes.length > 0 && steps > 1 ? findField(first, name.slice(dot + 1), steps - 1) : undefined;
  return rest && { path: [name.slice(0, dot), ...rest.path], scope: rest.scope };
}

/** True if the values are objects with fields. */
export function hasFields({ shapes }: Scope, orPlain = false): boolean {
  return shapes.some(({ kind }) => kind === 'record' || kind === 'map' || (orPlain && kind === 'plain'));
}

/** @throws `OptionInvalid` with the names of the fields */
export function fieldOf(scope: Scope, name: unknown, path: string): Field {
  const found = typeof name === 'string' ? findField(scope, name) : undefined;
  if (found !== undefined) return found;
  const names = scope.shapes.flatMap((shape) => ('fields' in shape ? shape.fields.map((field) => field.name) : []));
  throw unknownName('field', name, names, path);
}
