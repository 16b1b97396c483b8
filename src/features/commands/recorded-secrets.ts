import { isPlainObject } from '../../codecs/values/plain-data.js';
import { MemoirError } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import type { AnyCommand, CommandRecordingOptions } from './command-types.js';

/** Suffixes of field paths that suggest a secret, such as `newPassword`, `api_key` and `card.number`. */
const SECRET_ENDS = [
  /pass(word|wd|phrase|code)s?([_-]?(confirm|confirmation|repeat|again|\d))?/,
  /secret/,
  /(?<!(page|next|sync|continuation|idempotency)[_-]?)token/,
  /(api|access|private|secret)[_-]?keys?/,
  /card[._-]?number|credit[_-]?card|cv[cv]/,
  /(^|[._-]|new|old|current)(pin|otp|pwd)/,
];

const SECRET = new RegExp(`(${SECRET_ENDS.map(({ source }) => source).join('|')})$`, 'i');

/** The option `recorded` of a command, with each path split into field names. */
export type RecordedPaths = readonly (readonly string[])[];

/** @throws `DefinitionInvalid` */
export function recordedPaths(name: string, { options }: AnyCommand): RecordedPaths {
  const { recorded = [] } = options as CommandRecordingOptions<unknown>;
  if (Array.isArray(recorded) && recorded.every((one) => typeof one === 'string'))
    return recorded.map((one) => one.split('.'));
  const path = `commands.${name}.recorded`;
  throw new MemoirError('DefinitionInvalid', `${path} must be a list of fields, such as ['token']`, { path });
}

/** @param input as it is recorded, without the fields of `omit` */
export function warnOfSecrets(
  { name, recorded }: { readonly name: string; readonly recorded: RecordedPaths },
  input: unknown,
  warn: Warn,
): void {
  const isMeant = (path: readonly string[]): boolean =>
    recorded.some((names) => names.every((one, i) => one === '*' || one === path[i]));
  const paths = secretPaths(input, []).filter((path) => !isMeant(path));
  if (paths.length === 0) return;
  // Warn once per command, not per field: a caller can choose the names in a map.
  warn('SecretRecorded', { path: `commands.${name}` }, () => {
    const fields = JSON.stringify([...new Set(paths.map((path) => path.join('.')))].slice(0, 10));
    return (
      `the command ${name} is recorded with fields that are named like secrets, which go to the log and its backups: ` +
      `give it the option \`omit: ${fields}\`, or \`recorded: ${fields}\` if that is meant`
    );
  });
}

/** Finds the paths of fields that are named like secrets. As in `omit`, paths have no array indexes. */
function secretPaths(value: unknown, path: readonly string[]): readonly (readonly string[])[] {
  if (Array.isArray(value)) return value.flatMap((item) => secretPaths(item, path));
  if (isPlainObject(value)) return Object.keys(value).flatMap((name) => secretPaths(value[name], [...path, name]));
  const canBeSecret = typeof value === 'string' || typeof value === 'number';
  return canBeSecret && SECRET.test(path.slice(-2).join('.')) ? [path] : [];
}
