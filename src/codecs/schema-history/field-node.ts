import { dereference, namedShapes, type NamedShapes } from '../shapes/named-shapes.js';
import type { FieldShape, RecordShape, Shape } from '../shapes/shape.js';

/** Limits the nodes that `allFieldNodes` visits. Reusing nested types can make their number exponential. */
const NODES_MAX = 4096;

const roots = new WeakMap<Shape, FieldNode>();

/**
 * A node in a row type's tree of fields: the row itself, or a field at any depth. Lists, maps, tuples and unions add no
 * path segment, so same-named fields in them share a node. A recursive type's fields appear only once, at its
 * outermost occurrence.
 */
export class FieldNode {
  /** `''` for the row, otherwise such as `.address.zip`. */
  readonly path: string;
  readonly name: string;
  /** The definitions of the field: one for each branch of a union that has it. */
  readonly definitions: readonly FieldShape[];
  readonly names: NamedShapes;
  readonly parent: FieldNode | undefined;
  /** The record types that can occur at this node. */
  readonly #records = new Set<RecordShape>();
  #isPlain = false;
  #fields: ReadonlyMap<string, FieldNode> | undefined;

  private constructor(parent: FieldNode | undefined, definitions: readonly FieldShape[], names: NamedShapes) {
    this.name = definitions[0]!.name;
    this.path = parent === undefined ? '' : `${parent.path}.${this.name}`;
    this.definitions = definitions;
    this.names = names;
    this.parent = parent;
    const visited = new Set<Shape>();
    for (const { shape } of definitions) this.#collect(shape, visited);
  }

  static ofRow(shape: Shape): FieldNode {
    const row = { name: '', shape, optional: false };
    return roots.getOrInsertComputed(shape, () => new FieldNode(undefined, [row], namedShapes(shape)));
  }

  /** True if the type here has the shape `plain`, as `t.unknown` does, and includes no record type. */
  get isPlain(): boolean {
    return this.#isPlain && this.#records.size === 0;
  }

  /** The node that owns the fields of `record`: this one, or an ancestor if the type is recursive. */
  ownerOf(record: RecordShape): FieldNode {
    for (let outer = this.parent; outer !== undefined; outer = outer.parent)
      if (outer.#records.has(record)) return outer.ownerOf(record);
    return this;
  }

  /** The child nodes by field name, except for those that an ancestor owns. */
  get fields(): ReadonlyMap<string, FieldNode> {
    if (this.#fields !== undefined) return this.#fields;
    const byName = new Map<string, FieldShape[]>();
    for (const record of this.#records) {
      if (this.ownerOf(record) !== this) continue;
      for (const field of record.fields) byName.getOrInsertComputed(field.name, () => []).push(field);
    }
    this.#fields = new Map(Array.from(byName, ([name, all]) => [name, new FieldNode(this, all, this.names)]));
    return this.#fields;
  }

  /** The record types that this node owns. */
  get records(): readonly RecordShape[] {
    return [...this.#records].filter((record) => this.ownerOf(record) === this);
  }

  /** The field names of each record type that this node owns. */
  get namesByObject(): readonly (readonly string[])[] {
    return this.records.map(({ fields }) => fields.map(({ name }) => name));
  }

  /** True if a record type has the field as optional. */
  get isOptional(): boolean {
    return this.definitions.some(({ optional }) => optional);
  }

  /** True if some of the record types at its parent lack the field, as the branches of a union can. */
  get isInSomeBranches(): boolean {
    return this.parent?.namesByObject.some((names) => !names.includes(this.name)) === true;
  }

  /** Finds a field of the records at this node, even if an ancestor owns it because of recursion. */
  field(name: string): FieldNode | undefined {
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

/** Lists a row's node and those of its fields, breadth-first. Stops at about `NODES_MAX`. */
export function allFieldNodes(row: FieldNode): readonly FieldNode[] {
  const all = [row];
  for (let i = 0; i < all.length && all.length < NODES_MAX; i++) all.push(...all[i]!.fields.values());
  return all;
}
