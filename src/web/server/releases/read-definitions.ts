import type { Described, WireTable } from '../../protocol/definitions.js';
import { readDescription } from '../../protocol/read-description.js';
import { fieldsOf } from '../http/json-body.js';
import { badRequest, definitionsDiffer } from '../http/problems.js';

/** The most tables or commands that a request describes. */
const DEFINITIONS_MAX = 1000;
const ALIASES_MAX = 100;
/** The maximum length of a table name, and of a digest. */
const TEXT_LENGTH_MAX = 256;
/** The maximum length of a table description: about 500 fields. It bounds the work for each translated row. */
const DESCRIPTION_LENGTH_MAX = 32_768;

/** Checks the `definitions` of `POST sync`, `POST query` and `POST history`. */
export function readTables(json: unknown): ReadonlyMap<string, WireTable> {
  const tables = entriesOf(json).map(([name, given]) => {
    const path = `definitions.${name}`;
    const table = fieldsOf(given, path, ['digest', 'aliases', 'version', 'description']);
    const { digest, aliases = [], version = 1, description = '' } = table;
    checkDigest(digest, `${path}.digest`);
    if (!Array.isArray(aliases) || aliases.length > ALIASES_MAX || !aliases.every(isShortText))
      throw badRequest(`${path}.aliases`, `must be a list of at most ${ALIASES_MAX} names`);
    if (!Number.isSafeInteger(version)) throw badRequest(`${path}.version`, 'must be a whole number');
    if (typeof description !== 'string') throw badRequest(`${path}.description`, 'must be a text');
    return [name, table as WireTable] as const;
  });
  return new Map(tables);
}

/** Checks the `definitions` of `POST commands`, and returns the digests by command. */
export function readInputDigests(json: unknown = {}): ReadonlyMap<string, unknown> {
  const entries = entriesOf(json);
  for (const [name, digest] of entries) checkDigest(digest, `definitions.${name}`);
  return new Map(entries);
}

export function checkDescription(table: string, description: string): Described {
  if (description.length > DESCRIPTION_LENGTH_MAX) throw definitionsDiffer(table);
  const described = readDescription(description);
  if (described === undefined) throw badRequest(`definitions.${table}.description`, 'does not describe a table');
  return described;
}

function entriesOf(json: unknown): readonly (readonly [string, unknown])[] {
  const entries = typeof json === 'object' && json !== null && !Array.isArray(json) ? Object.entries(json) : undefined;
  if (entries === undefined || entries.length > DEFINITIONS_MAX || !entries.every(([name]) => isShortText(name)))
    throw badRequest('definitions', `must be an object with at most ${DEFINITIONS_MAX} names`);
  return entries;
}

function checkDigest(json: unknown, path: string): void {
  if (!isShortText(json)) throw badRequest(path, 'must be a digest');
}

function isShortText(json: unknown): boolean {
  return typeof json === 'string' && json.length <= TEXT_LENGTH_MAX && json.isWellFormed();
}
