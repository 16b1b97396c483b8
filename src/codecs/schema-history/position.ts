import { getOrInsert } from '../../platform/collections/maps.js';
import { dereference, namedShapes, type NamedShapes } from '../shapes/named-shapes.js';
import type { FieldShape, RecordShape, Shape } from '../shapes/shape.js';

/** Positions that `allPositions` visits. Types that are each used twice in the next have exponentially many. */
const POSITIONS_MAX = 4096;

const roots = new WeakMap<Shape, Position>();

/**
 * A row, or a field at any depth of it. Lists, maps, tuples and unions are not a part of its path, so all objects in
 * them share their fields by name. A recursive type has its fields where it first occurs.
 */
export class Position {
  /** `''` for the row, otherwise such as `.address.zip`. */
  readonly path: string;
  readonly name: string;
  /** The definitions of the field: one for each branch of a union that has it. */
  readonly definitions: readonly FieldShape[];
  readonly names: NamedShapes;
  readonly parent: Position | undefined;
  /** The types of the objects here. */
  readonly #records = new Set<RecordShape>();
  #isPlain = false;
  #fields: ReadonlyMap<string, Position> | undefined;

  private constructor(parent: Position | undefined, definitions: readonly FieldShape[], names: NamedShapes) {
    this.name = definitions[0]!.name;
    this.path = parent === undefined ? '' : `${parent.path}.${this.name}`;
    this.definitions = definitions;
    this.names = names;
    this.parent = parent;
    const visited = new Set<Shape>();
    for (const { shape } of definitions) this.#collect(shape, visited);
  }

  static ofRow(shape: Shape): Position {
    const row = { name: '', shape, optional: false };
    return getOrInsert(roots, shape, () => new Position(undefined, [row], namedShapes(shape)));
  }

  /** True if this position has plain data, and no objects with defined fields. */
  get isPlain(): boolean {
    return this.#isPlain && this.#records.size === 0;
  }

  /** The position that has the fields of an object here: this one, or one around it if the type is recursive. */
  ownerOf(record: RecordShape): Position {
    for (let outer = this.parent; outer !== undefined; outer = outer.parent)
      if (outer.#records.has(record)) return outer.ownerOf(record);
    return this;
  }

  /** The fields that it owns, by name. */
  get fields(): ReadonlyMap<string, Position> {
    if (this.#fields !== undefined) return this.#fields;
    const byName = new Map<string, FieldShape[]>();
    for (const record of this.#records) {
      if (this.ownerOf(record) !== this) continue;
      for (const field of record.fields) getOrInsert(byName, field.name, () => []).push(field);
    }
    this.#fields = new Map(Array.from(byName, ([name, all]) => [name, new Position(this, all, this.names)]));
    return this.#fields;
  }

  /** The names of these fields in each type of object. */
  get namesByObject(): readonly (readonly string[])[] {
    const own = [...this.#records].filter((record) => this.ownerOf(record) === this);
    return own.map(({ fields }) => fields.map(({ name }) => name));
  }

  /** A field of the objects here, also if their type is recursive. */
  field(name: string): Position | undefined {
    const record = [...this.#records].find(({ fields }) => fields.some((field) => field.name === name));
    return record && this.ownerOf(record).fields.get(name);
  }

  #collect(given: Shape, visited: Set<Shape>): void {
    const shape = dereference(given, this.names);
    if (visited.has(shape)) return;
    visited.add(shape);
    if (shape.kind === 'record') this.#records.add(shape);
    else if (shape.kind === 'plain') this.#isPlain = true;
    else if (shape.kind === 'list' || shape.kind === 'map') this.#collect(shape.item, visited);
    else if (shape.kind === 'tuple') for (const item of shape.items) this.#collect(item, visited);
    else if (shape.kind === 'union') for (const branch of shape.branches) this.#collect(branch, visited);
  }
}

/** A row and its fields, level by level. It leaves out the deepest ones of a type that has thousands. */
export function allPositions(row: Position): readonly Position[] {
  const all = [row];
  for (let i = 0; i < all.length && all.length < POSITIONS_MAX; i++) all.push(...all[i]!.fields.values());
  return all;
}
