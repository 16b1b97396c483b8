// A default in a schema applies to writes, and never to stored rows. memoir computes it only to explain a refusal.

import { MemoirError } from '../../platform/errors.js';
import { errorWithHint } from '../../platform/hints.js';
import { ValueError } from '../bytes/value-error.js';
import { isObject } from '../values/codec.js';
import { equalPlain } from '../values/equality.js';
import { getOwn } from '../values/plain-data.js';
import type { StandardSchema } from './standard-schema.js';
import type { ValibotNode } from './valibot.js';
import type { ZodNode } from './zod.js';

/** Computes a default, which may call a function of the program. Undefined if it may not be a valid stored value. */
type Default = () => unknown;

/** A branch of the `json` of an ArkType schema. It has `in` if it is a morph. */
type ArkNode = { readonly in?: ArkNode; readonly optional?: readonly { readonly key: string }[] };

/** What a node of a schema says about defaults. */
interface Described<N> {
  readonly default?: Default | undefined;
  /** The nodes that it wraps or combines, which describe the same value. */
  readonly inner?: readonly (N | undefined)[];
  /** The node of a field or an item. */
  readonly part?: (name: string) => N | undefined;
}

/**
 * The default of a field in a schema of Zod or Valibot. In a union, each member with that field must have one.
 *
 * @param path names of fields; any name stands for the items of a list or a map
 */
function schemaDefaultAt(schema: StandardSchema, path: readonly string[]): Default | undefined {
  const defaults = schemaDefaultsAt(schema, path) ?? [];
  return defaults.includes(undefined) ? undefined : defaults[0];
}

/** True if a schema has a default for a field of a row, or is of a library whose defaults cannot be looked up. */
export function mayHaveDefault(schema: StandardSchema, field: string): boolean {
  if (schema['~standard'].vendor !== 'arktype' || !('json' in schema))
    return schemaDefaultsAt(schema, [field])?.some((one) => one !== undefined) ?? true;
  const hasDefault = (node: ArkNode): boolean =>
    (node.in ?? node).optional?.some((one) => one.key === field && 'default' in one) === true;
  return [schema.json as ArkNode | ArkNode[]].flat().some(hasDefault);
}

/** For each member of a union that has the field, its default. Undefined for other libraries than Zod and Valibot. */
function schemaDefaultsAt(schema: StandardSchema, path: readonly string[]): (Default | undefined)[] | undefined {
  if ('_zod' in schema) return defaultsAt(describeZod, schema as unknown as ZodNode, path);
  const isValibot = schema['~standard'].vendor === 'valibot' && 'type' in schema;
  return isValibot ? defaultsAt(describeValibot, schema as never, path) : undefined;
}

function defaultsAt<N>(describe: (node: N) => Described<N>, root: N, path: readonly string[]): (Default | undefined)[] {
  const unwrap = (node: N): Described<N>[] => {
    const own = describe(node);
    return [own, ...(own.inner ?? []).flatMap((inner) => (inner === undefined ? [] : unwrap(inner)))];
  };
  let nodes = [root];
  for (const name of path) nodes = nodes.flatMap(unwrap).flatMap(({ part }) => part?.(name) ?? []);
  return nodes.map((node) => unwrap(node).find((one) => one.default !== undefined)?.default);
}

function describeZod({ _zod: { def } }: ZodNode): Described<ZodNode> {
  switch (def.type) {
    case 'default':
      return { default: () => ifAccepted(def.innerType, def.defaultValue), inner: [def.innerType] };
    case 'prefault':
      // Its value is an input of the schema.
      return { default: () => undefined, inner: [def.innerType] };
    case 'object':
      return { part: (name) => getOwn(def.shape, name) as ZodNode | undefined };
    case 'array':
      return { part: () => def.element };
    case 'record':
      return { part: () => def.valueType };
    case 'union':
      return { inner: def.options };
    case 'lazy':
      return { inner: [def.getter()] };
    default:
      return { inner: [def.innerType, def.in, def.left, def.right] };
  }
}

function describeValibot(node: ValibotNode): Described<ValibotNode> {
  const { type, default: given } = node;
  if (type.endsWith('object')) return { part: (name) => getOwn(node.entries, name) as ValibotNode | undefined };
  if (type === 'array') return { part: () => node.item };
  if (type === 'record') return { part: () => node.value };
  if (['union', 'variant', 'intersect'].includes(type)) return { inner: node.options };
  // The default of `nullable` replaces null, not an absent value.
  if (given === undefined || type === 'nullable') return { inner: [node.wrapped] };
  const compute = () => ifAccepted(node.wrapped, typeof given === 'function' ? (given as Default)() : given);
  return { default: compute, inner: [node.wrapped] };
}

function ifAccepted(node: unknown, value: unknown): unknown {
  const result = (node as StandardSchema)['~standard'].validate(value);
  return 'issues' in result && result.issues !== undefined ? undefined : value;
}

/** The default of a field as source text, if it has one. It is `…` if it varies, is invalid or is not JSON. */
export function defaultSource(schema: StandardSchema, path: readonly string[]): string | undefined {
  const compute = schemaDefaultAt(schema, path);
  if (compute === undefined) return undefined;
  try {
    const text = JSON.stringify(compute());
    return equalPlain(JSON.parse(text), compute()) ? text : '…';
  } catch {
    return '…';
  }
}

/**
 * Adds a hint to the error of a write if the refused value is not in the input, and so is a default. It does not
 * compute the default: in a state machine, that could change the outcome of an entry.
 */
export function blameDefault(error: unknown, schema: StandardSchema | undefined, input: unknown): unknown {
  // The error of the second validation, which checks that a row is stable, can be the cause of another.
  const refusal = error instanceof MemoirError ? error.cause : error;
  if (schema === undefined || !(refusal instanceof ValueError) || refusal.code !== 'RowInvalid') return error;
  const absent = absentPart(input, refusal.path.join('.').split('.'));
  if (absent === undefined || schemaDefaultAt(schema, absent) === undefined) return error;
  refusal.hint = `No ${absent.join('.')} was given, so the schema has refused its own default: correct that default`;
  if (!(error instanceof MemoirError)) return error;
  const { code, message, name: _, ...fields } = error;
  return errorWithHint(code, message, { ...fields, cause: refusal }, refusal.hint);
}

/** The shortest beginning of a path at which the input has no value. */
function absentPart(input: unknown, path: readonly string[]): readonly string[] | undefined {
  let value = input;
  for (const [i, name] of path.entries()) {
    if (!isObject(value)) return undefined;
    // A getter is not called again, because it could throw.
    const property = Object.getOwnPropertyDescriptor(value, name);
    if (property?.get !== undefined) return undefined;
    value = property?.value;
    if (value === undefined) return path.slice(0, i + 1);
  }
  return undefined;
}
