// The rows of `topN` nest those of its source. It has no index, so no other `topN` can nest it in turn. A rule
// names a nested field as `row.cost`.

import type { TableDefinition } from '../../../core/facade.js';
import type { Path } from '../../../query/facade.js';
import { ruleError } from './rule-mistakes.js';
import { fieldNames } from '../../../store/facade.js';

/** The fields of a table that a user does not get. */
export interface Hidden {
  readonly fields: readonly string[];
  /** The paths of fields in the rows that a `topN` nests. */
  readonly nested: readonly Path[];
}

export const NOTHING_HIDDEN: Hidden = { fields: [], nested: [] };

/**
 * The path of a name in `hide`. Undefined if there is no such field. A field whose own name has a dot comes first.
 *
 * @throws `DefinitionInvalid` for a misspelt nested field
 */
export function pathOf(table: string, { shape, nests }: TableDefinition, name: unknown): Path | undefined {
  if (typeof name !== 'string') return undefined;
  if (fieldNames(shape).includes(name)) return [name];
  if (nests === undefined || !name.startsWith(`${nests.field}.`)) return undefined;
  const inner = name.slice(nests.field.length + 1);
  const known = new Set(fieldNames(nests.definition.shape));
  if (known.has(inner)) return [nests.field, inner];
  const names = Array.from(known, (one) => `${nests.field}.${one}`).join(', ');
  throw ruleError(table, `hide: there is no field ${name}: use one of ${names}`);
}

export function startsWith(path: Path, start: Path): boolean {
  return start.every((name, i) => name === path[i]);
}
