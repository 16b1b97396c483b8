// Which rows an index has, and which conditions can narrow a scan of it.

import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { isKeyPart } from '../../codecs/keys/key.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import type { Comparison, Condition, Membership, Path, SomeElement } from '../checked-query.js';
import { isComparison } from './comparisons.js';
import { conjunctsOf } from './condition.js';
import type { Read } from './plan-types.js';

/** A condition that only key parts can meet, and no missing value. */
export type KeyCondition = Membership | Comparison;

/** The conditions that can narrow a scan, for a field of the index. */
export type ConditionsOn = (field: string) => readonly KeyCondition[];

/**
 * True if an index has its strings in lower case. The command line plans reads on the views of a program's own copy of
 * memoir, and in version 0.3 only `fold` shows this: its definitions have no `lower`.
 */
export function isLowerCase(index: Pick<IndexDefinition, 'fold'> & { readonly lower?: boolean }): boolean {
  return index.lower ?? index.fold('A') === 'a';
}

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

/** The conditions of a read on the fields of an index. Undefined if the index may lack rows that the read needs. */
export function conditionsFor(index: IndexDefinition, read: Read, table: TableDefinition): ConditionsOn | undefined {
  if (index.partial) return undefined;
  switch (index.kind) {
    case 'primaryKey':
    case 'on':
      return conditionsOnFields(index, read, table);
    case 'each':
      return conditionsOnElement(index, read);
    default:
      return undefined;
  }
}

function conditionsOnFields(index: IndexDefinition, read: Read, table: TableDefinition): ConditionsOn | undefined {
  const { named, sparse, skipsNull } = index;
  const conditions = keyConditionsOf(conjunctsOf(read.where), skipsNull);
  const conditionsOn: ConditionsOn = (field) => conditions.filter(({ path }) => topLevelField(path) === field);
  const isInEveryMatch = (field: string): boolean =>
    read.key.includes(field) || conditionsOn(field).length > 0 || isRequired(table, field, skipsNull);
  if (sparse && !named.every(isInEveryMatch)) return undefined;
  return conditionsOn;
}

/** Different elements may meet two `some` conditions, so only one of those can narrow the range. */
function conditionsOnElement({ named, skipsNull }: IndexDefinition, read: Read): ConditionsOn | undefined {
  for (const part of conjunctsOf(read.where)) {
    if (part.kind !== 'some' || topLevelField(part.path) !== named[0]) continue;
    const conditions = elementConditionsOf(part, skipsNull);
    if (conditions.length > 0) return () => conditions;
  }
  return undefined;
}
