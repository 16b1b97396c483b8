import { equalPlain, getOwn, isPlainObject, MemoirError, setOwn } from '../../../core/facade.js';
import type { ReadInput } from '../../protocol/command-input.js';

export type Path = readonly string[];

/**
 * Fills in the defaults that the schema generates, so that a random id is the same in each run. The server parses the
 * input again, so a default that would then be transformed a second time is left out.
 *
 * @throws `RowInvalid`, `UnknownField`
 */
export function withDefaults(given: unknown, read: ReadInput): unknown {
  const checked = read(given);
  const paths = missingPaths(given, checked);
  if (paths.length === 0) return given;
  const fill = (input: unknown, path: Path): unknown => withValue(input, path, valueAt(checked, path));
  const keeps = (input: unknown, path: Path): boolean =>
    succeeds(() => equalPlain(valueAt(read(input), path), valueAt(checked, path)));
  const filled = paths.reduce(fill, given);
  if (keeps(filled, [])) return filled;
  const input = paths.reduce((some, path) => (keeps(fill(some, path), path) ? fill(some, path) : some), given);
  // The server treats a missing input as null, if the schema allows that.
  if (input === undefined && succeeds(() => read(null) !== undefined))
    throw new MemoirError('RowInvalid', 'input: its default cannot be sent: pass a value', { path: '' });
  return input;
}

function succeeds(test: () => boolean): boolean {
  try {
    return test();
  } catch {
    return false;
  }
}

/** Where the output of a schema has a value, and its input has none. */
function missingPaths(given: unknown, checked: unknown): readonly Path[] {
  if (given === undefined) return checked === undefined ? [] : [[]];
  const isList = Array.isArray(given) && Array.isArray(checked) && given.length === checked.length;
  if (!isList && !(isPlainObject(given) && isPlainObject(checked))) return [];
  return Object.entries(checked).flatMap(([name, value]) =>
    missingPaths(valueAt(given, [name]), value).map((path) => [name, ...path]),
  );
}

export function valueAt(value: unknown, path: Path): unknown {
  return path.reduce((inner, name) => getOwn(inner as Record<string, unknown>, name), value);
}

export function withValue(input: unknown, [name, ...rest]: Path, value: unknown): unknown {
  if (name === undefined) return value;
  const copy = (Array.isArray(input) ? input.slice() : { ...(input as object) }) as Record<string, unknown>;
  setOwn(copy, name, withValue(getOwn(copy, name), rest, value));
  return copy;
}
