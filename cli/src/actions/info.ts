import type { LogSummary, LogWriter } from 'memoir/log/file';

import { formatBytes, sizeOf } from '../output/byte-size.js';
import { inspectFolder, storedSchema } from '../data/folder.js';
import { fieldsOf, type StoreSchema } from '../data/schema.js';
import { printable, type Terminal } from '../output/terminal.js';

export async function runInfo(
  terminal: Terminal,
  dir: string,
  { json = false }: { readonly json?: boolean },
): Promise<void> {
  const summary = await inspectFolder(dir);
  const schema = storedSchema(summary);
  await terminal.write(json ? `${JSON.stringify(asJson(summary, schema))}\n` : asText(summary, schema));
}

function asJson(summary: LogSummary, { tables, events }: StoreSchema): unknown {
  const { files, ...rest } = summary;
  return {
    ...rest,
    bytes: sizeOf(summary),
    tables: tables.map(({ name, primaryKey, row }) => ({
      name,
      primaryKey,
      fields: fieldsOf(row).map((field) => field.name),
    })),
    events: events.map(({ name }) => name),
    files: files.map(({ kind, file, offset, bytes, format }) => ({ kind, file, offset, bytes, format })),
  };
}

function asText(summary: LogSummary, { tables, events }: StoreSchema): string {
  const { dir, files, floor, head } = summary;
  const segments = files.filter(({ kind }) => kind === 'segment');
  const snapshots = files.length - segments.length;
  const counts = `${countOf(segments.length, 'log file')} and ${countOf(snapshots, 'snapshot')}`;
  const faults = files.filter(({ fault }) => fault !== undefined);
  const lines = [
    `folder   ${dir}`,
    `size     ${formatBytes(sizeOf(summary))} in ${counts}`,
    `batches  ${head < floor ? `none after ${head}` : `${floor} to ${head}`}`,
    `writer   ${writerText(summary.writer, summary.isClean)}`,
    ...faults.map(({ file, fault }) => `damaged  ${file} ${printable(fault!)}: run "memoir verify ${dir}"`),
    ...tables.map(({ name, primaryKey, row }) => {
      const fields = fieldsOf(row).map((field) =>
        primaryKey.includes(field.name) ? `${field.name} (key)` : field.name,
      );
      return `table    ${printable(`${name}: ${fields.join(', ')}`)}`;
    }),
    ...events.map(({ name }) => `event    ${printable(name)}`),
  ];
  return `${lines.join('\n')}\n`;
}

/** One line about who has the folder open. */
export function writerText(writer: LogWriter | undefined, isClean: boolean): string {
  if (writer === undefined) return isClean ? 'none; the log was closed' : 'none';
  const { pid, host, isRunning } = writer;
  const owner = `process ${pid} on ${printable(host)}`;
  if (isRunning === undefined) return `${owner}; "memoir lock" finds out whether it runs`;
  return isRunning ? owner : `none; ${owner} ended without closing the log, which is recovered when it is next opened`;
}

function countOf(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`;
}
