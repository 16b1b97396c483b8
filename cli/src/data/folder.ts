import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

import { describeSchema, storedDefinitions } from 'memoir';
import { fileLog, type LogSummary } from 'memoir/log/file';

import { EXIT, Failure } from '../failure.js';
import { parseSchema, type StoreSchema } from './schema.js';

const DATA_FILE = /^(log|snapshot)-\d{16}\.avro$/;

/** Tells what a data folder holds. Fails with a sentence if it is another folder, or if a newer version wrote it. */
export async function inspectFolder(dir: string): Promise<LogSummary> {
  const found = await stat(dir).catch(() => undefined);
  if (found === undefined) throw new Failure(EXIT.unreadable, `${dir} does not exist`);
  if (!found.isDirectory())
    throw new Failure(EXIT.unreadable, `${dir} is a file: give the folder that holds the log-….avro files`);
  const summary = await fileLog({ dir }).inspect();
  if (summary.files.length === 0 && summary.lineage === '' && summary.writer === undefined)
    throw new Failure(EXIT.unreadable, `${dir} has no memoir data${await elsewhere(dir)}`);
  // Without a schema, memoir knows the format only by its number.
  const newer = summary.files.find(({ format, schema }) => format !== undefined && schema === undefined);
  if (newer !== undefined)
    throw new Failure(
      EXIT.unreadable,
      `${join(dir, newer.file)} has format ${newer.format}, which a newer version of memoir wrote: update memoir`,
    );
  return summary;
}

/** Names a folder within this one that has data, since people often give the one above. */
async function elsewhere(dir: string): Promise<string> {
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    const names = await readdir(join(dir, entry.name)).catch(() => []);
    if (names.some((name) => DATA_FILE.test(name))) return `, but ${join(dir, entry.name)} has`;
  }
  return ': none of its files is called log-….avro or snapshot-….avro';
}

/** The files with a schema, in the order in which they were written. Of those with the same, only the first. */
export function filesWithSchemas({ files }: LogSummary): LogSummary['files'] {
  const distinct = new Map<string, LogSummary['files'][number]>();
  for (const file of files.toSorted((a, b) => a.offset - b.offset)) {
    const text = `${file.schema} ${file.history}`;
    if (file.schema !== undefined && !distinct.has(text)) distinct.set(text, file);
  }
  return [...distinct.values()];
}

/** One schema for all files. If none fits them, because the key of a table has changed, it is the newest one. */
export function storedSchema(summary: LogSummary): StoreSchema {
  const files = filesWithSchemas(summary);
  if (files.length === 0) return { tables: [], events: [] };
  try {
    return parseSchema(describeSchema(storedDefinitions(files)));
  } catch {
    return parseSchema(files.at(-1)!.schema!);
  }
}
