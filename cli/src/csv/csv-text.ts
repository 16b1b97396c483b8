import { stringify } from 'csv-stringify/sync';

import type { Column } from './columns.js';
import { mark } from './formulas.js';

/**
 * Lines end as in RFC 4180. Quotes keep spaces at the ends of a cell, and line breaks: by itself, the library quotes
 * only the line break that ends records.
 */
export function csvOf(lines: readonly (readonly string[])[]): string {
  return stringify([...lines], { record_delimiter: 'windows', quoted_match: /^\s|\s$|[\r\n]/ });
}

/** The first line of an exported table. */
export function headerOf(columns: readonly Column[]): string {
  return csvOf([columns.map(({ name }) => mark(name))]);
}
