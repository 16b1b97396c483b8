import * as t from 'io-ts';

import type { ReadNode } from './read-structure.js';
import { intersection, list, literals, map, object, scalar, tuple, union, without } from './structural-codecs.js';

/** A schema of Zod 4 or Zod Mini, with what `zod/v4/core` declares for the authors of libraries. */
export interface ZodNode {
  readonly _zod: {
    readonly def: ZodDefinition;
    /** All values of an enum or literal. */
    readonly values?: ReadonlySet<unknown>;
    readonly bag: { readonly Class?: { readonly name: string } };
    /** The schema that `refine` or `describe` has copied. The copy lacks its `Class`. */
    readonly parent?: ZodNode;
    readonly version?: { readonly major: number };
    run(payload: ZodPayload, context: object): ZodPayload;
    /** Only a check has it. It adds issues to the payload, and returns a promise if it is asynchronous. */
    check(payload: ZodPayload): unknown;
  };
}

interface ZodPayload {
  readonly value: unknown;
  readonly issues: readonly unknown[];
}

/** The properties of all Zod types combined. A given type has only some of them. */
interface ZodDefinition extends Readonly<Record<ZodChild, ZodNode>> {
  readonly type: string;
  readonly format?: string;
  readonly coerce?: boolean;
  readonly check?: string;
  readonly checks?: readonly ZodNode[];
  readonly shape: Readonly<Record<string, ZodNode>>;
  readonly catchall?: ZodNode;
  readonly options: readonly ZodNode[];
  readonly items: readonly ZodNode[];
  readonly rest?: ZodNode | null;
  readonly partial?: boolean;
  readonly mode?: string;
  readonly getter: () => ZodNode;
  readonly discriminator?: string;
  readonly inclusive?: boolean;
  readonly value?: unknown;
  readonly minimum: number;
  readonly maximum: number;
  readonly fn?: unknown;
  /** A getter, which calls the default if that is a function. */
  readonly defaultValue?: unknown;
}

type ZodChild = 'innerType' | 'element' | 'keyType' | 'valueType' | 'left' | 'right' | 'in' | 'out';

/** Reads a Zod schema directly: its JSON Schema cannot express Dates, bigints or bytes, and Zod Mini has none. */
export const readZod: ReadNode<ZodNode> = (node, read, transformed, loose) => {
  const { def, values, bag, parent } = node._zod;
  const checks = [def, ...(def.checks ?? []).map((check) => check._zod.def)];
  const fields = () => object(Object.entries(def.shape).map(([name, field]) => [name, read(field)]));
  switch (def.type) {
    case 'number':
      return checks.some(({ format }) => format?.includes('int')) ? t.Int : t.number;
    case 'template_literal':
      return t.string;
    case 'enum':
    case 'literal':
      return literals([...values!]);
    case 'object':
      return def.catchall && def.catchall._zod.def.type !== 'never'
        ? loose?.(fields(), map(read(def.catchall)))
        : fields();
    case 'record': {
      if (def.mode === 'loose' && !loose) return undefined;
      const keys = def.keyType._zod.values;
      const value = read(def.valueType);
      return keys && (loose || !def.partial) ? object([...keys].map((key) => [String(key), value])) : map(value);
    }
    case 'array': {
      const items = list(read(def.element));
      return checks.some(({ check }) => check === 'overwrite') ? transformed(items) : items;
    }
    case 'tuple':
      if (def.rest) return loose?.(...def.items.map(read), read(def.rest));
      return loose?.(...def.items.map(read)) ?? tuple(def.items.map(read));
    case 'union':
      return union(def.options.map(read));
    case 'intersection':
      return (loose ?? intersection)(read(def.left), read(def.right));
    case 'optional':
      return union([read(def.innerType), t.undefined]);
    case 'nullable':
      return union([read(def.innerType), t.null]);
    case 'default':
    case 'prefault':
    case 'nonoptional':
      return without(read(def.innerType), [t.undefined]);
    case 'catch':
    case 'readonly':
      return read(def.innerType);
    case 'lazy':
      return read(def.getter());
    case 'pipe': {
      const unknown = transformed(read(def.in));
      return def.out._zod.def.type === 'transform' ? unknown : read(def.out);
    }
    default:
      return scalar(bag.Class?.name ?? def.type) ?? (parent && read(parent));
  }
};
