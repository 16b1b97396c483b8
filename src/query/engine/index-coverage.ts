// Which rows an index has, and which conditions can narrow a scan of it.

import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { isKeyPart } from '../../codecs/keys/key.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import type { Comparison, Condition, Membership, Path, SomeElement } from '../checked-query.js';
import { isComparison } from './comparisons.js';
import { conjunctsOf } from './condition.js';
import type { Read } from './plan-types.js';

/** A condition that an index can serve: its operands are valid key parts, so a missing value never matches. */
export type KeyCondition = Membership | Comparison;

/** The conditions that can narrow a scan, for a field of the index. */
export type ConditionsOn = (field: string) => readonly KeyCondition[];

/** The field that a path names; undefined for a nested value, which no index can have. */
export function topLevelField(path: Path): string | undefined {
  return path.length === 1 ? path[0] : undefined;
}

/** @param skipsNull true for an index without nulls, which cannot serve a condition that null meets */
export function keyConditionsOf(conjuncts: readonly Condition[], skipsNull = false): readonly KeyCondition[] {
  const isIndexed = (value: unknown): boolean => (value === null ? !skipsNull : isKeyPart(value));
  return conjuncts.filter((condition): condition is KeyCondition => {
    if (condition.kind === 'in') return condition.values.every(isIndexed);
    return isComparison(condition) && isKeyPart(condition.value);
  });
}

/** The key conditions that a `some` puts on an element itself, not on its fields. */
export function elementConditionsOf({ where }: SomeElement, skipsNull = false): readonly KeyCondition[] {
  return keyConditionsOf(conjunctsOf(where), skipsNull).filter(({ path }) => path.length === 0);
}

/** True if every row has a value in the field; with `skipsNull`, one that is not null. */
export function isRequired({ shape }: TableDefinition, name: string, skipsNull = false): boolean {
  const branches = shape.kind === 'union' ? shape.branches : [shape];
  return branches.every((branch) => {
    const field = branch.kind === 'record' ? branch.fields.find((candidate) => candidate.name === name) : undefined;
    // A field with any plain data may be undefined.
    if (field === undefined || field.optional || field.shape.kind === 'plain') return false;
    return !(skipsNull && mayBeNull(field.shape));
  });
}

function mayBeNull({ kind }: Shape): boolean {
  return kind === 'null' || kind === 'union';
}

/** The alternative sets of conditions that can narrow a scan of an index. None if it may lack rows of the read. */
export function conditionsFor(index: IndexDefinition, read: Read, table: TableDefinition): readonly ConditionsOn[] {
  if (index.partial) return [];
  switch (index.kind) {
    case 'primaryKey':
    case 'on':
      return conditionsOnFields(index, read, table);
    case 'each':
      return conditionsOnElement(index, read);
    default:
      return [];
  }
}

function conditionsOnFields(index: IndexDefinition, read: Read, table: TableDefinition): ConditionsOn[] {
  const { named, sparse, skipsNull } = index;
  const conditions = keyConditionsOf(conjunctsOf(read.where), skipsNull);
  const conditionsOn: ConditionsOn = (field) => conditions.filter(({ path }) => topLevelField(path) === field);
  const isInEveryMatch = (field: string): boolean =>
    read.key.includes(field) ||
    field === read.measured ||
    conditionsOn(field).length > 0 ||
    isRequired(table, field, skipsNull);
  return sparse && !named.every(isInEveryMatch) ? [] : [conditionsOn];
}

/** Returns one alternative per `some` condition. They cannot be combined, as different elements may meet them. */
function conditionsOnElement({ named, skipsNull }: IndexDefinition, read: Read): ConditionsOn[] {
  return conjunctsOf(read.where).flatMap((part) => {
    if (part.kind !== 'some' || topLevelField(part.path) !== named[0]) return [];
    const conditions = elementConditionsOf(part, skipsNull);
    return conditions.length > 0 ? [() => conditions] : [];
  });
}
