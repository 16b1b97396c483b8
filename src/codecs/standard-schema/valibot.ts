import * as t from 'io-ts';

import type { ReadNode } from './read-structure.js';
import { intersection, list, literals, map, object, scalar, tuple, union, without } from './structural-codecs.js';
import type { Structure } from './structural-codecs.js';

/** A schema or action of Valibot 1, as its type declarations describe it. Each type has only its own properties. */
export interface ValibotNode extends Readonly<Record<'wrapped' | 'item' | 'key' | 'value' | 'rest', ValibotNode>> {
  readonly kind: string;
  readonly type: string;
  /** The first schema, then the actions and further schemas. */
  readonly pipe?: readonly ValibotNode[];
  readonly entries: Readonly<Record<string, ValibotNode>>;
  readonly options: readonly ValibotNode[];
  readonly items: readonly ValibotNode[];
  readonly literal: unknown;
  readonly default: unknown;
  readonly class?: { readonly name: string };
  readonly check?: (value: unknown) => boolean;
  readonly getter: () => ValibotNode;
}

/** The transformations whose output has the type of their input. */
export const KEEPS_TYPE = /trim|normalize|brand|flavor|readonly|_(case|value)$/;

/** Reads a Valibot schema directly, because converting it to JSON Schema needs an extra package. */
export const readValibot: ReadNode<ValibotNode> = (node, read, transformed, loose) => {
  const { type, pipe } = node;
  const afterStep = (input: Structure, step: ValibotNode): Structure => {
    if (step.kind === 'schema') return read(step);
    if (step.kind !== 'transformation') return input === t.number && step.type.endsWith('integer') ? t.Int : input;
    // A conversion such as `to_number` names its output type. Other transformations have an unknown output.
    return KEEPS_TYPE.test(step.type) ? input : (scalar(step.type.slice(3)) ?? transformed(input));
  };
  if (pipe) return pipe.reduce(afterStep, t.unknown);
  const absent = [
    ...(/optional|undefined|ish/.test(type) ? [t.undefined] : []),
    ...(/null/.test(type) ? [t.null] : []),
  ];
  const fields = () => object(Object.entries(node.entries).map(([name, field]) => [name, read(field)]));
  switch (type) {
    case 'literal':
      return literals([node.literal]);
    case 'enum':
    case 'picklist':
      return literals(node.options);
    case 'object':
    case 'strict_object':
      return fields();
    case 'loose_object':
      return loose?.(fields());
    case 'object_with_rest':
      return loose?.(fields(), map(read(node.rest)));
    case 'record':
      if (loose && ['picklist', 'enum'].includes(node.key.type))
        return object(node.key.options.map((key) => [key as never, read(node.value)]));
      return map(read(node.value));
    case 'array':
      return list(read(node.item));
    case 'tuple':
    case 'strict_tuple':
      return loose?.(...node.items.map(read)) ?? tuple(node.items.map(read));
    case 'loose_tuple':
      return loose?.(...node.items.map(read));
    case 'tuple_with_rest':
      return loose?.(...node.items.map(read), read(node.rest));
    case 'union':
    case 'variant':
      return union(node.options.map(read));
    case 'intersect':
      return loose?.(...node.options.map(read)) ?? node.options.map(read).reduce(intersection);
    case 'lazy':
      // With a parameter, it may return another schema for each value.
      return node.getter.length > 0 ? undefined : read(node.getter());
    default:
      if (!('wrapped' in (node as object))) return scalar(node.class?.name ?? type);
      // The remaining wrappers are optional, exact_optional, undefinedable, nullable, nullish and the `non_` ones.
      if (type.startsWith('non_')) return without(read(node.wrapped), absent);
      // A default takes the place of what is absent, and may itself be null.
      return union([
        read(node.wrapped),
        ...(node.default === undefined ? absent : node.default === null ? [t.null] : []),
      ]);
  }
};
