// A recorded input is the output of its schema, not what the caller sent. Validating it again is therefore conclusive
// only if the schema transforms no value.

import type { StandardIssue, StandardSchema } from '../../../codecs/standard-schema/standard-schema.js';
import type { Row } from '../../../codecs/definitions/index-definition.js';
import { fieldsOf, mayTransform } from '../../../codecs/standard-schema/may-transform.js';
import { cloneData, isPlainObject } from '../../../codecs/values/plain-data.js';
import { ignoreRejection, isThenable } from '../../../platform/async/promises.js';
import { watchValues } from '../../../commands/impure-commands.js';
import { sameCommonParts } from '../report/comparison.js';

export interface Validated {
  /** `unknown` if the schema does not return the input as it is, which a transform or the clock may explain. */
  readonly validity: 'valid' | 'invalid' | 'unknown';
  /** The input for the handler: as recorded, unless the schema now normalizes it, for example with `trim`. */
  readonly input: unknown;
}

export type Validate = (input: unknown) => Validated;

export function validatorOf(schema: StandardSchema | undefined): Validate {
  if (schema === undefined) return (input) => ({ validity: 'valid', input });
  if (!mayTransform(schema)) return (input) => validate(schema, input);
  const fields = Object.entries(fieldsOf(schema));
  // Field validators are created lazily, because a schema can be recursive.
  const validators = new Map<string, Validate>();
  return (input) => {
    if (returnsUnchanged(schema, input)) return { validity: 'valid', input };
    // A transform of one field must not hide what the schema now does to the others.
    const given = isPlainObject(input) ? fields.filter(([name]) => Object.hasOwn(input, name)) : [];
    const results = given.map(
      ([name, field]) =>
        [name, validators.getOrInsertComputed(name, () => validatorOf(field))((input as Row)[name])] as const,
    );
    if (results.some(([, { validity }]) => validity === 'invalid')) return { validity: 'invalid', input };
    const tidied = Object.fromEntries(results.map(([name, result]) => [name, result.input]));
    return { validity: 'unknown', input: results.length === 0 ? input : { ...(input as Row), ...tidied } };
  };
}

function validate(schema: StandardSchema, input: unknown): Validated {
  const watch = { readsClock: false };
  const { issues, value } = watchValues(
    () => run(schema, cloneData(input)),
    () => (watch.readsClock = true),
  );
  if (issues === undefined ? sameCommonParts(input, value) : areDefaults(schema, input, issues))
    return { validity: 'valid', input };
  if (watch.readsClock) return { validity: 'unknown', input };
  if (issues !== undefined) return { validity: 'invalid', input };
  return returnsUnchanged(schema, value) ? { validity: 'valid', input: value } : { validity: 'unknown', input };
}

function returnsUnchanged(schema: StandardSchema, input: unknown): boolean {
  const { issues, value } = run(schema, cloneData(input));
  return issues === undefined && sameCommonParts(input, value);
}

/** True if all rejected values are the schema's own defaults, which need not pass the checks of their fields. */
function areDefaults(schema: StandardSchema, input: unknown, issues: readonly StandardIssue[]): boolean {
  const rest = { input: cloneData(input) };
  for (const issue of issues) Reflect.deleteProperty(...placeOf(rest, issue));
  const filled = run(schema, rest.input);
  const isFilledIn = (issue: StandardIssue): boolean => Reflect.has(...placeOf({ input: filled.value }, issue));
  return filled.issues === undefined && issues.every(isFilledIn) && sameCommonParts(input, filled.value);
}

function run(
  schema: StandardSchema,
  input: unknown,
): { issues?: readonly StandardIssue[] | undefined; value?: unknown } {
  try {
    const result = schema['~standard'].validate(input);
    if (!isThenable(result)) return result;
    ignoreRejection(result);
  } catch {
    // A schema that throws counts as rejecting the input, as it does on a server.
  }
  return { issues: [{ message: 'the schema throws' }] };
}

/** Locates the value that an issue refers to. The input is wrapped so that the root value also has a holder. */
function placeOf(
  wrapped: { input: unknown },
  { path = [] }: StandardIssue,
): readonly [holder: object, key: PropertyKey] {
  const keys = ['input', ...Array.from(path, (part) => (typeof part === 'object' ? part.key : part))];
  const holder = keys.slice(0, -1).reduce((outer: unknown, key): unknown => Reflect.get(Object(outer), key), wrapped);
  return [Object(holder), keys.at(-1)!];
}
