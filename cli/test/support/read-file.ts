import { Command } from 'commander';
import { describeSchema } from 'memoir';

import { rowsOf } from '../../src/import/file-rows.js';
import { openInput } from '../../src/import/input-file.js';
import type { InputRow } from '../../src/import/input-rows.js';
import { addReadingOptions, type ReadingOptions } from '../../src/import/reading-options.js';
import { parseSchema, type TableSchema } from '../../src/data/schema.js';
import { tables } from './task-store.js';

/** As in a stream of a file. */
export const CHUNK_BYTES = 2 ** 16;

const tasks = parseSchema(describeSchema({ tables })).tables.find(({ name }) => name === 'tasks')!;

/** What `import` reads of a file for the table of tasks, under options of its command line. */
export const readTasks = (content: string | Uint8Array, ...options: readonly string[]) =>
  readRows(tasks, content, ...options);

export async function readRows(
  table: TableSchema,
  content: string | Uint8Array,
  ...options: readonly string[]
): Promise<InputRow[]> {
  const command = new Command();
  addReadingOptions(command);
  command.exitOverride().parse([...options], { from: 'user' });
  const reading = command.opts<ReadingOptions>();
  async function* input(): AsyncGenerator<Uint8Array> {
    const bytes = await Promise.resolve(Buffer.from(content));
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield bytes.subarray(at, at + CHUNK_BYTES);
  }
  const file = await openInput('-', reading.encoding, input(), reading.format);
  const rows: InputRow[] = [];
  for await (const row of await rowsOf(file, table, reading)) rows.push(row);
  return rows;
}
