// The rows of `topN` nest those of its source. It has no index, so no other `topN` can nest it in turn. A rule
// names a nested field as `row.cost`.

import { MemoirError, type Shape, type TableDefinition, type Warn } from '../../../core/facade.js';
import type { Path } from '../../../query/facade.js';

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
  const path = `access.${table}`;
  const names = Array.from(known, (one) => `${nests.field}.${one}`).join(', ');
  const message = `${path}.hide: there is no field ${name}: use one of ${names}`;
  throw new MemoirError('DefinitionInvalid', message, { reason: 'RuleInvalid', table, path });
}

export function startsWith(path: Path, start: Path): boolean {
  return start.every((name, i) => name === path[i]);
}

/**
 * Warns if the rows of a `topN` show a field that the rule of its source hides.
 *
 * @param hideOf returns the `hide` of a table's rule; undefined if there is none
 */
export function warnOfCopiedFields(
  table: string,
  definition: TableDefinition,
  hideOf: (table: string) => readonly unknown[] | undefined,
  warn: Warn,
): void {
  const { field, repeated, table: source } = definition.nests!;
  const hide = hideOf(table);
  if (hide?.length === 0) return;
  const isNestedShown = (name: string): boolean => ![field, `${field}.${name}`].some((one) => hide?.includes(one));
  const shown = hideOf(source)
    ?.map(String)
    .find((name) => repeated.includes(name) || isNestedShown(name));
  if (shown === undefined) return;
  warn('HiddenFieldCopied', { table, path: `access.${table}` }, () => {
    const remedy = repeated.includes(shown)
      ? 'remove it from the option `by`'
      : `add '${field}.${shown}' to its \`hide\``;
    return (
      `the rows of ${table} show the field ${shown} of ${source} to users from whom it is hidden there: ` +
      `${remedy}, or write \`hide: []\` if that is meant`
    );
  });
}

function fieldNames(shape: Shape): readonly string[] {
  if (shape.kind === 'union') return shape.branches.flatMap(fieldNames);
  return shape.kind === 'record' ? shape.fields.map(({ name }) => name) : [];
}
