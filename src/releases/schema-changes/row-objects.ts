// Finds the objects in a row by the fields of a definition. The row need not fit it: the argument and the result of a
// step can have a field under another of its names, and fields that the definition lacks.

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import type { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import { hasName } from '../../codecs/schema-history/schema-history.js';
import { dereference } from '../../codecs/shapes/named-shapes.js';
import type { RecordShape } from '../../codecs/shapes/shape.js';
import { matchesShape } from '../../codecs/shapes/union-branch.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { plainToJson } from '../../codecs/values/plain-json.js';
import type { DefinedName } from './stored-names.js';

export interface RowObject {
  readonly object: Record<string, unknown>;
  readonly node: FieldNode;
  /** With the names of the definition. */
  readonly path: readonly (string | number)[];
  /** Equal for objects in the same branches of unions. */
  readonly branch: string;
  /** The values that it has, by their fields. */
  readonly values: ReadonlyMap<FieldNode, unknown>;
}

/** Lists a row and the objects in it. Equal rows give the same order. */
export function objectsIn(row: unknown, definition: ResolvedDefinition): readonly RowObject[] {
  const visit = (value: unknown, node: FieldNode, path: RowObject['path'], outer: string): readonly RowObject[] => {
    if (Array.isArray(value)) return value.flatMap((item, i) => visit(item, node, [...path, i], outer));
    if (!isPlainObject(value)) return [];
    const entries = Object.entries(value).map(([name, item]) => ({
      name,
      item,
      field: fieldAt(definition, node, name),
    }));
    const values = new Map(entries.flatMap(({ field, item }) => (field && item !== undefined ? [[field, item]] : [])));
    const branch = `${outer}/${Array.from(values, markOf).toSorted().join('')}`;
    // Without a field of this name, the object is a map.
    const inner = entries.flatMap(({ name, item, field }) =>
      visit(item, field ?? node, [...path, field?.name ?? name], branch),
    );
    return [{ object: value, node, path, branch, values }, ...inner];
  };
  return visit(row, definition.root, [], '');
}

/** Branches differ in their required fields, or in the literals of these. */
function markOf([node, value]: readonly [FieldNode, unknown]): string {
  if (node.isOptional) return '';
  return isTag(node) ? `${node.name}=${plainToJson(value)},` : `${node.name},`;
}

export function isTag({ definitions, names }: FieldNode): boolean {
  const types = definitions.map(({ shape }) => dereference(shape, names));
  return types.length > 1 && types.some((type) => type.kind === 'enum' && type.values.length === 1);
}

/** True if an object belongs to a branch of its union that has the field. Its tags and its other fields decide. */
export function isInBranchOf({ definition, node }: DefinedName['after'], object: Row): boolean {
  if (!node.isInSomeBranches) return true;
  const owner = node.parent!;
  const fits = ({ fields }: RecordShape, name: string): boolean => {
    const known = fieldAt(definition, owner, name);
    const field = fields.find((one) => one.name === known?.name);
    if (field === undefined) return known === undefined || object[name] === null;
    const isEnum = dereference(field.shape, node.names).kind === 'enum';
    return !isEnum || object[name] === null || matchesShape(field.shape, object[name], node.names);
  };
  const branches = owner.records.filter(({ fields }) => fields.some(({ name }) => name === node.name));
  return branches.some((branch) => Object.keys(object).every((name) => fits(branch, name)));
}

/** Copies a value with the names of a definition. A field that is `undefined` becomes null. */
export function withNamesOf(definition: ResolvedDefinition, value: unknown, node = definition.root): unknown {
  if (Array.isArray(value)) return value.map((item) => withNamesOf(definition, item, node));
  if (!isPlainObject(value)) return value ?? null;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => {
      const field = fieldAt(definition, node, name);
      return [field?.name ?? name, withNamesOf(definition, item, field ?? node)];
    }),
  );
}

/** Finds a field of the objects at a node, by any name that it has had. */
export function fieldAt(definition: ResolvedDefinition, owner: FieldNode, name: string): FieldNode | undefined {
  const isNamed = (node: FieldNode): boolean => {
    const identity = definition.identityAt(node);
    return identity !== undefined && hasName(identity, name);
  };
  return owner.field(name) ?? [...owner.fields.values()].find(isNamed);
}
