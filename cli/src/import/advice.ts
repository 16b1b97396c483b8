import type { MemoirError } from 'memoir';

import { columnsOf } from '../csv/columns.js';
import type { Row, TableSchema } from '../data/schema.js';

// Each function returns a sentence to append to a message, or an empty text.

/** Strings are matched too, so that their content is skipped. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"?|\/[/*]|#|'|,(?=\s*[\]}])|(?<=[\]}]),(?=\s*$)/g;

/** The advice for each token, by its first character. */
const SYNTAX_ADVICE: Readonly<Record<string, string>> = {
  '/': 'JSON has no comments: remove the comment',
  '#': 'JSON has no comments: remove the comment',
  ',': 'JSON allows no trailing comma: remove the comma',
  "'": 'JSON needs double quotes: replace the single quotes',
};

/** Advice for text that is not JSON. @param firstLine where the text begins in its file */
export function syntaxAdvice(text: string, firstLine: number): string {
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    const advice = SYNTAX_ADVICE[token[0]!];
    if (advice !== undefined) return `. ${advice} in line ${firstLine + text.slice(0, index).split('\n').length - 1}`;
  }
  if (!/^\s*\{(?:.*[[{,])?\s*$/.test(text)) return '';
  return '. Write one whole object a line, or a list of objects. If an object wraps the list, import only the list';
}

/** Advice that lists the options needed to read the rows of a file. */
export function optionsAdvice(needs: ReadonlySet<string>): string {
  return needs.size === 0 ? '' : `. The rows need these options: ${[...needs].join(' ')}`;
}

/** Advice for a row that the store has refused. */
export function rowAdvice({ code, path }: MemoirError, row: Row, table: TableSchema): string {
  const list = wrappedList(row, table);
  if (list !== undefined) return `. If this object wraps the list of rows, ${unwrapping(list)}`;
  if (path === undefined) return '';
  if (code === 'UnknownField') return path.includes('.') ? '' : `. To leave it out, say --map "${path}="`;
  const value = path.split('.').reduce<unknown>((outer, name) => (outer as Row | undefined)?.[name], row);
  if (code !== 'RowInvalid' || value !== null) return '';
  return '. Null is not the same as absent: leave an optional field out of the row, or make it nullable in the schema';
}

/** The name of a list that is not a field of the table, in an object without a primary key. */
function wrappedList(row: Row, table: TableSchema): string | undefined {
  if (table.primaryKey.some((field) => Object.hasOwn(row, field))) return undefined;
  const lists = Object.keys(row).filter((name) => Array.isArray(row[name]));
  const unknown = lists.filter((list) => !columnsOf(table).some(({ name }) => name === list));
  return unknown.includes(table.name) ? table.name : unknown[0];
}

function unwrapping(name: string): string {
  return `import only the list, which a command such as jq '.${JSON.stringify(name)}' extracts`;
}
