import type { FileSummary, LogSummary, LogWriter } from 'memoir/log/file';

import { formatBytes, sizeOf, type Files } from '../output/byte-size.js';
import { filesWithSchemas, inspectFolder } from '../data/folder.js';
import { locate, type DataOptions } from '../data/locate.js';
import type { StoreSchema } from '../data/schema.js';
import { storedSchema } from '../data/stored-schema.js';
import { countOf, schemaJson, schemaLines } from '../output/log-facts.js';
import { printable, type Terminal } from '../output/terminal.js';
import { printPostgresInfo } from '../postgres/info.js';
import { PostgresLog } from '../postgres/postgres-log.js';
import { isS3Url } from '../s3/bucket.js';
import { printS3Info } from '../s3/inspect.js';

export async function runInfo(
  terminal: Terminal,
  data: string,
  { json = false, ...options }: DataOptions & { readonly json?: boolean },
): Promise<void> {
  if (isS3Url(data)) return printS3Info(terminal, data, json);
  const stored = await locate(data, options);
  if (stored instanceof PostgresLog) return printPostgresInfo(terminal, stored, json);
  const { dir } = stored;
  const summary = await inspectFolder(dir);
  const schema = storedSchema(filesWithSchemas(summary));
  await terminal.write(json ? `${JSON.stringify(asJson(summary, schema))}\n` : asText(summary, schema));
}

function filesOf({ files }: LogSummary, wanted: FileSummary['kind']): Files {
  return { files: files.filter(({ kind }) => kind === wanted) };
}

function asJson(summary: LogSummary, schema: StoreSchema): unknown {
  const { files, ...rest } = summary;
  return {
    ...rest,
    bytes: sizeOf(summary),
    logBytes: sizeOf(filesOf(summary, 'segment')),
    snapshotBytes: sizeOf(filesOf(summary, 'snapshot')),
    ...schemaJson(schema),
    files: files.map(({ kind, file, offset, bytes, format }) => ({ kind, file, offset, bytes, format })),
  };
}

function asText(summary: LogSummary, schema: StoreSchema): string {
  const { dir, files, floor, head, indexBytes } = summary;
  const segments = filesOf(summary, 'segment');
  const snapshots = filesOf(summary, 'snapshot');
  const parts = [
    `${formatBytes(sizeOf(segments))} in ${countOf(segments.files.length, 'log file')}`,
    `${formatBytes(sizeOf(snapshots))} in ${countOf(snapshots.files.length, 'snapshot')}`,
    ...(indexBytes === undefined ? [] : [`${formatBytes(indexBytes)} in indexes`]),
  ];
  const faults = files.filter(({ fault }) => fault !== undefined);
  const lines = [
    `folder   ${dir}`,
    `size     ${formatBytes(sizeOf(summary))}: ${parts.join(', ')}`,
    `batches  ${head < floor ? `none after ${head}` : `${floor} to ${head}`}`,
    `writer   ${writerText(summary.writer, summary.isClean)}`,
    ...faults.map(({ file, fault }) => `damaged  ${file} ${printable(fault!)}: run "memoir verify ${dir}"`),
    ...schemaLines(schema),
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
