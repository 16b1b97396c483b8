import type { Row } from '../definitions/index-definition.js';
import type { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import type { FieldNode } from '../schema-history/field-node.js';
import { dereference } from '../shapes/named-shapes.js';
import type { RecordShape, Shape } from '../shapes/shape.js';
import { matchesShape } from '../shapes/union-branch.js';
import { cloneData, getOwn, isPlainObject, setOwn } from '../values/plain-data.js';
import { isOmitted, objectAt, OMITTED, type UnknownValue } from './unknown-values.js';

/** Returns the row keyed by field ids, with its unknown values merged back in. Does not mutate its arguments. */
export type ToIds = (row: Row, unknown: readonly UnknownValue[]) => Row;

/** The first half of a conversion, before `fromIds`. Usually a no-op, because most field names equal their ids. */
export function toIds(writer: ResolvedDefinition): ToIds {
  const omittable = new Set(writer.optionalWithDefault.filter((node) => writer.omitsOnPurpose(node)));
  const isTrivial = omittable.size === 0 && Object.keys(writer.ids).every((path) => path === '');
  const { names } = writer.root;

  /** Changes a value in place. It need not fit the shape: it may be the result of a migration step. */
  function visit(value: unknown, given: Shape, node: FieldNode): void {
    if (typeof value !== 'object' || value === null) return;
    const shape = dereference(given, names);
    if (shape.kind === 'record' && isPlainObject(value)) visitFields(value, shape, node.ownerOf(shape));
    else if (shape.kind === 'list' || shape.kind === 'map')
      for (const item of Object.values(value)) visit(item, shape.item, node);
    else if (shape.kind === 'tuple' && Array.isArray(value))
      for (const [i, item] of shape.items.entries()) visit(value[i], item, node);
    else if (shape.kind === 'union') {
      const branch = shape.branches.find((one) => matchesShape(one, value, names));
      if (branch !== undefined) visit(value, branch, node);
    }
  }

  function visitFields(object: Record<string, unknown>, record: RecordShape, owner: FieldNode): void {
    for (const { name, shape } of record.fields) {
      const node = owner.fields.get(name)!;
      const value = getOwn(object, name);
      const id = writer.idAt(node);
      visit(value, shape, node);
      if (id !== name) Reflect.deleteProperty(object, name);
      if (value !== undefined) setOwn(object, id, value);
      else if (omittable.has(node)) setOwn(object, id, OMITTED);
    }
  }

  return toIdsBy(isTrivial ? undefined : (copy) => visit(copy, writer.row, writer.root));
}

/** @param rename changes a copy of the row in place; undefined if rows need no change */
export function toIdsBy(rename: ((copy: Row) => void) | undefined): ToIds {
  return (row, unknown) => {
    if (rename === undefined && unknown.length === 0) return row;
    const copy = cloneData(row);
    const objects = unknown.map(({ path }) => objectAt(copy, path));
    rename?.(copy);
    for (const [i, { id, value }] of unknown.entries()) {
      const object = objects[i];
      if (object !== undefined && (isOmitted(value) || getOwn(object, id) === undefined)) setOwn(object, id, value);
    }
    return copy;
  };
}
