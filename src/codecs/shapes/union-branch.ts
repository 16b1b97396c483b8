import { fromEnumValue } from './enum-value.js';
import { ValueError } from '../bytes/value-error.js';
import { dereference, type NamedShapes } from './named-shapes.js';
import { isPlainObject, getOwn } from '../values/plain-data.js';
import type { EnumValue, RecordShape, Shape, UnionShape } from './shape.js';
import { isDate } from '../values/is-date.js';

/** Whether the codec of a branch accepts a value. */
export interface BranchPredicate {
  readonly branch: number;
  readonly accepts: (value: unknown) => boolean;
}

/** The predicates of each union's branches, in the codec's order. Shapes read from files have none. */
const branchPredicates = new WeakMap<Shape, readonly BranchPredicate[]>();

export function setBranchPredicates(union: UnionShape, predicates: readonly BranchPredicate[]): void {
  branchPredicates.set(union, predicates);
}

/** Returns the index of a value's branch. */
export type SelectBranch = (value: unknown) => number;

/**
 * Compiles the selection of a branch: by the type of the value, then by the discriminant of objects, and only
 * then by comparing the value with each branch.
 */
export function branchSelector(union: UnionShape, names: NamedShapes): SelectBranch {
  const branches = union.branches.map((branch) => dereference(branch, names));
  const byValue = new Map<unknown, number>();
  const byKind = new Map<string, number>();
  const lists: number[] = [];
  const objects: number[] = [];
  branches.forEach((branch, i) => {
    if (branch.kind === 'enum') for (const value of branch.values) byValue.set(fromEnumValue(value), i);
    else if (branch.kind === 'list' || branch.kind === 'tuple') lists.push(i);
    else if (branch.kind === 'map' || branch.kind === 'record') objects.push(i);
    else byKind.set(branch.kind === 'int' ? 'number' : branch.kind, i);
  });
  const list = selectAmong(lists, union, names);
  const object = selectByTag(objects, branches, names) ?? selectAmong(objects, union, names);
  return (value) => {
    const kind = kindOf(value);
    const found = kind === 'object' ? object(value) : kind === 'list' ? list(value) : byKind.get(kind);
    const branch = byValue.size === 0 ? found : (byValue.get(value) ?? found);
    if (branch === undefined) throw new ValueError('RowInvalid', 'matches no branch of its union');
    return branch;
  };
}

type Choice = (value: unknown) => number | undefined;

function kindOf(value: unknown): string {
  if (typeof value !== 'object') return typeof value;
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'list';
  return isDate(value) ? 'date' : value instanceof Uint8Array ? 'bytes' : 'object';
}

function selectByTag(
  candidates: readonly number[],
  branches: readonly Shape[],
  names: NamedShapes,
): Choice | undefined {
  const records = candidates.map((i) => branches[i]!).filter((branch) => branch.kind === 'record');
  if (records.length < 2 || records.length < candidates.length) return undefined;
  const literals = records.map((branch) => literalFields(branch, names));
  const tag = findDiscriminant(literals);
  if (tag === undefined) return undefined;
  const byTag = new Map<unknown, number>();
  literals.forEach((fields, i) => {
    for (const value of fields.get(tag)!) byTag.set(fromEnumValue(value), candidates[i]!);
  });
  return (value) => byTag.get(getOwn(value as Readonly<Record<string, unknown>>, tag));
}

function literalFields({ fields }: RecordShape, names: NamedShapes): Map<string, readonly EnumValue[]> {
  return new Map(
    fields.flatMap(({ name, shape, optional }) => {
      const found = dereference(shape, names);
      return found.kind === 'enum' && !optional ? [[name, found.values] as const] : [];
    }),
  );
}

/**
 * Selects among similar branches with the codec's predicates, but only among those that can encode the value: `is` may
 * reject a value in normal form, which omits undefined fields, and accept one with fields that a branch does not have.
 */
function selectAmong(candidates: readonly number[], union: UnionShape, names: NamedShapes): Choice {
  if (candidates.length < 2) return () => candidates[0];
  const predicates = (branchPredicates.get(union) ?? []).filter(({ branch }) => candidates.includes(branch));
  return (value) => {
    const matching = candidates.filter((i) => matchesShape(union.branches[i]!, value, names));
    return predicates.find(({ branch, accepts }) => matching.includes(branch) && accepts(value))?.branch ?? matching[0];
  };
}

/**
 * Finds a field that distinguishes the objects of a union: all have it, and no two share a literal in it. Of several,
 * it returns the first by name, so that the result does not depend on the order of the objects.
 *
 * @param objects the fields of each object that hold only literals
 */
export function findDiscriminant(objects: readonly ReadonlyMap<string, readonly EnumValue[]>[]): string | undefined {
  const names = [...(objects[0]?.keys() ?? [])].toSorted();
  return names.find((name) => {
    const values = objects.map((object) => object.get(name));
    if (!values.every((list) => list !== undefined)) return false;
    const all = values.flatMap((list) => [...new Set(list.map(fromEnumValue))]);
    return new Set(all).size === all.length;
  });
}

/** True if a value in normal form can be encoded in this shape without loss. */
export function matchesShape(shape: Shape, value: unknown, names: NamedShapes): boolean {
  switch (shape.kind) {
    case 'plain':
      return value !== undefined;
    case 'ref':
      return matchesShape(names.get(shape.name)!, value, names);
    case 'enum':
      return shape.values.some((one) => fromEnumValue(one) === value);
    case 'int':
      return Number.isInteger(value);
    case 'list':
      return Array.isArray(value) && value.every((item) => matchesShape(shape.item, item, names));
    case 'tuple':
      return (
        Array.isArray(value) &&
        value.length === shape.items.length &&
        shape.items.every((item, i) => matchesShape(item, value[i], names))
      );
    case 'map':
      return (
        isPlainObject(value) && Object.keys(value).every((name) => matchesShape(shape.item, getOwn(value, name), names))
      );
    case 'record':
      return isPlainObject(value) && matchesFields(shape, value, names);
    case 'union':
      return shape.branches.some((branch) => matchesShape(branch, value, names));
    default:
      return kindOf(value) === shape.kind;
  }
}

function matchesFields({ fields }: RecordShape, value: Readonly<Record<string, unknown>>, names: NamedShapes): boolean {
  const known = fields.filter(({ name }) => Object.hasOwn(value, name));
  return (
    known.length === Object.keys(value).length &&
    fields.every(({ name, shape, optional }) =>
      Object.hasOwn(value, name) ? matchesShape(shape, value[name], names) : optional,
    )
  );
}
