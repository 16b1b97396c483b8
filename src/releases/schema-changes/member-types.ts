import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import { fromEnumValue } from '../../codecs/shapes/enum-value.js';
import { dereference, type NamedShapes } from '../../codecs/shapes/named-shapes.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { show } from '../../platform/errors.js';

export function isOptional({ definitions }: FieldNode): boolean {
  return definitions.every(({ optional }) => optional);
}

/** The type of a field in words, without that of the fields within it. */
export function typeOf(node: FieldNode): string {
  return textOf(shapesAt(node), node.names);
}

/** True if the second type has integers where the first one has numbers, and allows nothing new. */
export function isNarrowed(old: FieldNode, now: FieldNode): boolean {
  const wordsOf = (node: FieldNode): Set<string> => new Set(typeOf(node).split(/[ |,()[\]]+/));
  const before = wordsOf(old);
  const after = wordsOf(now);
  return before.has('number') && after.has('int') && after.difference(before).isSubsetOf(new Set(['int']));
}

/** True if the second type is the first one, or only allows more values and has more optional fields. */
export function isSameOrWider(old: FieldNode, now: FieldNode): boolean {
  const hasOldFields = [...old.fields].every(([name, field]) => {
    const other = now.fields.get(name);
    return other !== undefined && isSameOrWider(field, other);
  });
  const needsMore = [...now.fields].some(([name, field]) => !old.fields.has(name) && !isOptional(field));
  return hasOldFields && !needsMore && allows(shapesAt(now), shapesAt(old));

  function allows(wide: readonly Shape[], narrow: readonly Shape[]): boolean {
    const allowed = wide.flatMap((one) => branchesOf(one, now.names));
    const words = new Set(wide.flatMap((one) => alternatives(one, now.names)));
    const fits = (shape: Shape): boolean => {
      if (shape.kind === 'list' || shape.kind === 'map')
        return allowed.some((one) => one.kind === shape.kind && allows([one.item], [shape.item]));
      if (shape.kind === 'enum')
        return shape.values.map(fromEnumValue).every((value) => words.has(show(value)) || words.has(typeof value));
      return words.has(textOf([shape], old.names)) || (shape.kind === 'int' && words.has('number'));
    };
    return narrow.flatMap((one) => branchesOf(one, old.names)).every(fits);
  }
}

function shapesAt({ definitions }: FieldNode): readonly Shape[] {
  return definitions.map(({ shape }) => shape);
}

/** Flattens unions into their branches. A named tuple stays a reference, since it can contain itself. */
function branchesOf(given: Shape, names: NamedShapes): readonly Shape[] {
  const shape = dereference(given, names);
  if (shape.kind === 'union') return shape.branches.flatMap((branch) => branchesOf(branch, names));
  return [shape.kind === 'tuple' ? given : shape];
}

function alternatives(given: Shape, names: NamedShapes): readonly string[] {
  return branchesOf(given, names).flatMap((shape) => {
    if (shape.kind === 'enum') return shape.values.map((value) => show(fromEnumValue(value)));
    if (shape.kind === 'list' || shape.kind === 'map') return `a ${shape.kind} of (${textOf([shape.item], names)})`;
    if (shape.kind === 'tuple') return `[${shape.items.map((item) => textOf([item], names)).join(', ')}]`;
    if (shape.kind === 'ref') return 'tuple';
    return shape.kind === 'record' ? 'object' : shape.kind;
  });
}

function textOf(shapes: readonly Shape[], names: NamedShapes): string {
  return [...new Set(shapes.flatMap((shape) => alternatives(shape, names)))].sort().join(' | ');
}
