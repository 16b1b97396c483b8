import type { Column } from './columns.js';
import { unmark } from './formulas.js';

/** The field of a column, by its name in the file; an empty one leaves the column out. */
export type NameMap = ReadonlyMap<string, string>;

/** The columns of a record that has the names of several columns: of all that rows need, or without other text. */
export function namedColumns(
  cells: readonly string[],
  table: readonly Column[],
  map: NameMap,
): readonly (Column | undefined)[] | undefined {
  // This runs for every row, and looking up a name is slow.
  if (cells.slice(0, 2).every((cell) => columnFor(cell, table, map) === undefined)) return undefined;
  const found = cells.map((cell) => columnFor(cell, table, map));
  const hasOnlyNames = cells.every((cell, i) => found[i] !== undefined || cell.trim() === '');
  const hasRequired = table.every((column) => !column.isRequired || found.includes(column));
  if (table.filter((column) => found.includes(column)).length < 2 || !(hasOnlyNames || hasRequired)) return undefined;
  return found.map((column) => (column === 'left out' ? undefined : column));
}

export function columnFor(cell: string, table: readonly Column[], map: NameMap): Column | 'left out' | undefined {
  const text = unmark(cell.trim());
  const mapped = map.get(text);
  if (mapped === '') return 'left out';
  const name = mapped ?? text;
  const exact = table.find((column) => column.name === name);
  if (exact !== undefined || name === '') return exact;
  const simple = simplified(name);
  const similar = table.filter((column) => simpleNameOf(column) === simple);
  return similar.length === 1 ? similar[0] : undefined;
}

const simpleNames = new WeakMap<Column, string>();

function simpleNameOf(column: Column): string {
  if (!simpleNames.has(column)) simpleNames.set(column, simplified(column.name));
  return simpleNames.get(column)!;
}

/** People write `Due date` for the field `dueDate`. */
function simplified(name: string): string {
  const letters = name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]/gu, '');
  return letters === '' ? name : letters;
}
