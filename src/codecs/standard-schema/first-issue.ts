// A schema builds an issue for each invalid item, and a million issues fill the heap. So a large value is first
// searched for one issue. The search validates copies, since a schema may modify its input.
//
// Because of this search, the checks and transforms of Zod and Valibot run more than once for a value above 128 KiB.
// Other libraries still list all issues, and so does Zod inside `z.union`, `z.tuple`, `z.intersection` or `z.lazy`.

import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import { copyGraph } from '../values/copy-graph.js';
import { getOwn, isPlainObject } from '../values/plain-data.js';
import type { StandardIssue, StandardSchema } from './standard-schema.js';

interface ZodSchema extends StandardSchema {
  readonly _zod: {
    readonly def: {
      readonly type: string;
      readonly shape?: Readonly<Record<string, ZodSchema>>;
      readonly element?: ZodSchema;
      readonly valueType?: ZodSchema;
      readonly mode?: string;
      readonly innerType?: ZodSchema;
      readonly in?: ZodSchema;
      readonly discriminator?: string;
      readonly options?: readonly ZodSchema[];
    };
    readonly propValues?: Readonly<Record<string, ReadonlySet<unknown>>>;
  };
}

interface ValibotSchema extends StandardSchema {
  readonly async?: boolean;
  '~run'(dataset: { value: unknown }, config: object): { readonly issues?: readonly StandardIssue[] };
}

interface ArkSchema extends StandardSchema {
  allows(value: unknown): boolean;
}

/** ArkType's `allows` stops at the first issue, but does not report it. */
const NOT_ALLOWED = { message: 'its type does not allow it. To see the issues of a large value, pass it to the type' };

/** An issue of an acyclic value, if one can be found without building all. The schema may still refuse the value. */
export function firstIssue(schema: StandardSchema, value: unknown): StandardIssue | undefined {
  if ('_zod' in schema) return inParts(schema as ZodSchema, value);
  if (schema['~standard'].vendor === 'arktype')
    return (schema as ArkSchema).allows(copyGraph(value)) ? undefined : NOT_ALLOWED;
  if (!('~run' in schema) || (schema as ValibotSchema).async === true) return undefined;
  return (schema as ValibotSchema)['~run']({ value: copyGraph(value) }, { abortEarly: true }).issues?.[0];
}

/** Validates the items of lists and records one by one. Zod's own `abortEarly` continues after a failed check. */
function inParts(schema: ZodSchema, value: unknown): StandardIssue | undefined {
  if (!Array.isArray(value) && !isPlainObject(value)) return undefined;
  const { def } = schema._zod;
  const inner = innerSchema(schema, value);
  if (inner !== undefined) return inParts(inner, value);
  if (def.options !== undefined && def.discriminator === undefined) return inUnion(def.options, value);
  // A loose record passes some entries unchecked.
  const ofItems = Array.isArray(value) ? def.element : def.mode === 'loose' ? undefined : def.valueType;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const part = ofItems ?? (getOwn(def.shape ?? {}, key as string) as ZodSchema | undefined);
    if (part === undefined) continue;
    const item = (value as Readonly<Record<string, unknown>>)[key];
    const issue = inParts(part, item) ?? (ofItems && inWhole(part, item));
    if (issue !== undefined) return { ...issue, path: [key, ...(issue.path ?? [])] };
  }
  return undefined;
}

/** A union fails if all its members do. The issue of an item is reported if only one member has such an issue. */
function inUnion(members: readonly ZodSchema[], value: unknown): StandardIssue | undefined {
  const issues = members.map((member) => inParts(member, value));
  const ofItems = issues.filter((issue) => issue !== undefined);
  if (ofItems.length === 0) return undefined;
  if (members.some((member, i) => issues[i] === undefined && inWhole(member, value) === undefined)) return undefined;
  return ofItems.length === 1 ? ofItems[0] : { message: 'no member of the union accepts it' };
}

/** The schema to which a wrapper or a discriminated union passes an object, and whose issues it reports. */
function innerSchema({ _zod: { def } }: ZodSchema, value: object): ZodSchema | undefined {
  const { type, discriminator } = def;
  if (discriminator === undefined)
    return type === 'catch' || type === 'success' ? undefined : (def.innerType ?? def.in);
  const tag = getOwn(value as Record<string, unknown>, discriminator);
  return def.options?.find(({ _zod }) => _zod.propValues?.[discriminator]?.has(tag));
}

function inWhole(schema: ZodSchema, value: unknown): StandardIssue | undefined {
  const result = schema['~standard'].validate(copyGraph(value));
  if (!isThenable(result)) return result.issues?.[0];
  ignoreRejection(result);
  return undefined;
}
