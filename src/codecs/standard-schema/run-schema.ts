import { messageOf } from '../../platform/error-message.js';
import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import { atPath, ValueError } from '../bytes/value-error.js';
import { isObject } from '../values/codec.js';
import { equalPlain } from '../values/equality.js';
import { cloneData, isPlainObject } from '../values/plain-data.js';
import type { TraversalLimits } from '../values/traversal-limits.js';
import { normalizerOf, type Normalize } from '../values/validate-and-copy.js';
import { firstIssue } from './first-issue.js';
import type { StandardIssue, StandardSchema } from './standard-schema.js';
import { isMapAt, type Structure } from './structural-codecs.js';
import { refuseHuge } from '../values/input-limits.js';

type Data = Readonly<Record<string, unknown>>;

/** A larger value may have too many issues for the heap. An item counts as at least 8 bytes. */
const ALL_ISSUES_BYTES_MAX = 2 ** 17;

/**
 * Returns the function that runs a schema, and copies its output by `codec`. Its `base` is the stored row that
 * the value was made from.
 *
 * @param removable the names of fields that the schema may remove on purpose
 * @param acceptsOutput true if the schema is known to accept its own output unchanged
 */
export function schemaRunner(
  schema: StandardSchema,
  codec: Structure,
  removable: ReadonlySet<string>,
  acceptsOutput = false,
): Normalize {
  const standard = schema['~standard'];
  const normalize = normalizerOf(codec);
  const run: Normalize = (value, limits, base) => {
    const isLarge = refuseHuge(value, limits.sizeLimit) > ALL_ISSUES_BYTES_MAX;
    const input = base !== undefined && isPlainObject(value) ? detached(value, base) : value;
    const issue = isLarge ? firstIssue(schema, input) : undefined;
    if (issue !== undefined) throw refusal([issue]);
    const result = standard.validate(input);
    if (isThenable(result)) {
      ignoreRejection(result);
      throw noAnswer(schema, input);
    }
    if (result.issues) throw refusal(result.issues);
    // Copy before calling `refuseDropped`, because copying rejects cyclic values.
    const copy = normalize(result.value, limits);
    try {
      refuseDropped(input, result.value, removable);
    } catch (error) {
      throw blameRecordKey(error, codec);
    }
    return copy;
  };
  const returnsUnchanged = (row: Data): boolean => {
    if (acceptsOutput) return true;
    const result = standard.validate(cloneData(row));
    if (!isThenable(result)) return !result.issues && equalPlain(row, result.value);
    ignoreRejection(result);
    return false;
  };
  return Object.assign(run, { returnsUnchanged, mayChangeValues: !acceptsOutput });
}

/**
 * Builds the error for a schema that returned a promise. Zod also returns one if a synchronous check throws, so this
 * calls `safeParse` to get that check's error.
 */
function noAnswer(schema: object, input: unknown): ValueError {
  const message = 'cannot be validated: the schema is asynchronous';
  try {
    (schema as { safeParse?(input: unknown): unknown }).safeParse?.(input);
    return new ValueError('RowInvalid', message);
  } catch (cause) {
    return new ValueError('RowInvalid', `${message}, or it throws: ${messageOf(cause)}`, { cause });
  }
}

/** Copies an updated row, omitting undefined fields. Clones objects shared with `base`: a schema may mutate them. */
function detached(row: Data, base: Data): Data {
  const copy: Record<string, unknown> = { ...row };
  for (const name in row) {
    const item = row[name];
    if (item === undefined) delete copy[name];
    else if (typeof item === 'object' && item === base[name]) copy[name] = cloneData(item);
  }
  return copy;
}

/** Limits the issues in an error message, because a long array may have one for each element. */
const ISSUES_IN_MESSAGE = 100;

/** Converts validation issues to an error, with the first issue's path, and all issues as its `cause`. */
function refusal(issues: readonly StandardIssue[]): ValueError {
  const texts = [...issues]
    .slice(0, ISSUES_IN_MESSAGE)
    .map((issue, i) => `${i > 0 ? `${pathOf(issue) || 'it'} ` : ''}is invalid: ${issue.message}`);
  const error = new ValueError('RowInvalid', texts.join('; '), { cause: issues });
  return atPath(error, pathOf(issues[0]), 'RowInvalid');
}

export function pathOf(issue: StandardIssue | undefined): string {
  return Array.from(issue?.path ?? [], (step) => String(typeof step === 'object' ? step.key : step)).join('.');
}

/** Throws for the first field of the input that the output lacks. */
function refuseDropped(input: unknown, output: unknown, removable: ReadonlySet<string>): void {
  if (input === output || !isObject(input) || !isObject(output)) return;
  // Skip values that are identical in the input and the output, as most are.
  if (Array.isArray(input)) {
    for (let i = 0; i < input.length; i++)
      if (input[i] !== (output as Data)[i]) refuseDroppedAt(i, input, output, removable);
  } else {
    for (const name in input)
      if ((input as Data)[name] !== (output as Data)[name]) refuseDroppedAt(name, input, output, removable);
  }
}

function refuseDroppedAt(name: string | number, input: object, output: object, removable: ReadonlySet<string>): void {
  if (!Object.hasOwn(input, name)) return;
  try {
    const item = (input as Data)[name];
    if (Object.hasOwn(output, name)) refuseDropped(item, (output as Data)[name], removable);
    else if (item !== undefined && isPlainObject(output) && !removable.has(name as string))
      throw new ValueError('UnknownField', 'is unknown to the schema: leave it out or add it');
  } catch (error) {
    throw atPath(error, name, 'RowInvalid');
  }
}

/** A record has no unknown fields: if a key is missing from its output, the schema of its keys has changed it. */
function blameRecordKey(error: unknown, codec: Structure): unknown {
  if (error instanceof ValueError && error.code === 'UnknownField' && isMapAt(codec, error.path.slice(0, -1)))
    error.message =
      "is a key that the record's schema changes or removes, which can lose a value: normalize the key before you " +
      'write it';
  return error;
}

/** Validates a row again, as its next update will. Throws a `ValueError` if that fails or changes the row. */
export function checkOutput(validate: Normalize, row: Data, limits: TraversalLimits): void {
  if (validate.returnsUnchanged?.(row) === true) return;
  // The schema's raw output may differ from the row and still be equal once normalised, so compare normal forms.
  try {
    const again = validate(row, limits, row) as Data;
    for (const name of Object.keys({ ...row, ...again }))
      if (!equalPlain(row[name], again[name]))
        throw atPath(new ValueError('RowInvalid', 'has changed'), name, 'RowInvalid');
  } catch (error) {
    if (error instanceof ValueError) error.message += '. The schema must accept its own output unchanged';
    throw error;
  }
}
