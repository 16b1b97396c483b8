import { extname } from 'node:path';

import type { TableSchema } from '../data/schema.js';
import { avroRows } from './avro-rows.js';
import { csvRows } from './csv-rows.js';
import { beginningOf, type AvroFile, type InputFile } from './input-file.js';
import { lineLengthMax, type InputRow } from './input-rows.js';
import { jsonRows } from './json-rows.js';
import type { ReadingOptions } from './reading-options.js';

/** The rows of a file, in its order. */
export async function rowsOf(
  file: InputFile | AvroFile,
  table: TableSchema,
  options: ReadingOptions,
  rowBytesMax?: number,
  onTitle?: (line: number) => void,
): Promise<AsyncIterable<InputRow>> {
  if ('bytes' in file) return avroRows(file, table, options);
  const { format = await formatOf(file) } = options;
  const style = { ...options, lengthMax: lineLengthMax(rowBytesMax), firstDates: new Map(), onTitle };
  if (format === 'json' || format === 'ndjson') return jsonRows(file, table, style);
  return csvRows(file, table, format === 'tsv' ? { separator: '\t', ...style } : style);
}

async function formatOf(file: InputFile): Promise<'csv' | 'json'> {
  const extension = extname(file.name).toLowerCase();
  if (['.csv', '.tsv', '.tab', '.txt'].includes(extension)) return 'csv';
  if (['.json', '.ndjson', '.jsonl'].includes(extension)) return 'json';
  return /^\s*[[{]/.test(await beginningOf(file.text(), 100)) ? 'json' : 'csv';
}
