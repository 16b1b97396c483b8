import { fileLog, type LogReport } from 'memoir/log/file';

import { folderAt, locate, type DataOptions } from '../data/locate.js';
import type { Contents, StoredLog } from '../data/stored-log.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import { formatBytes, sizeOf } from '../output/byte-size.js';
import { rangeText } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { isPostgresUrl } from '../postgres/connection-url.js';
import { needsAvro, PostgresLog } from '../postgres/postgres-log.js';

interface Options extends DataOptions {
  readonly json?: boolean;
}

/** Both `backup` and `restore`: each copies its first argument to its second. */
export async function runCopy(terminal: Terminal, from: string, to: string, options: Options): Promise<void> {
  if (isPostgresUrl(to)) return copyToPostgres(terminal, from, to, options);
  const target = folderAt(to);
  const source = await locate(from, options);
  const report: LogReport = await copy(terminal, source, target, (onRead) =>
    source instanceof PostgresLog ? source.existing.backup(to, onRead) : fileLog({ dir: from, onRead }).backup(to),
  );
  await terminal.write(
    `${options.json === true ? JSON.stringify(report) : copyText(target, report, sizeOf(report))}\n`,
  );
}

async function copyToPostgres(terminal: Terminal, from: string, url: string, options: Options): Promise<void> {
  if (isPostgresUrl(from))
    throw new Failure(EXIT.usage, 'one side must be a folder: back the log up to a folder, and restore it from there');
  const source = folderAt(from);
  const target = await PostgresLog.find(url, options);
  await copy(terminal, source, target, (onRead) => target.restore(from, onRead));
  const summary = await target.inspect();
  const { lineage, floor, head, snapshots } = summary;
  const bytes = await target.existing.size();
  const report = { ...target.place, lineage, floor, head, snapshots, bytes };
  await terminal.write(`${options.json === true ? JSON.stringify(report) : copyText(target, report, bytes)}\n`);
  if (needsAvro(summary))
    terminal.warn('memoir: its rows are in Avro: pass `codec: avro` from memoir/avro to postgresLog');
}

/** Runs a copy, which leaves nothing if it is interrupted. */
async function copy<A>(
  terminal: Terminal,
  from: StoredLog,
  to: StoredLog,
  run: (onRead: (bytes: number) => void) => Promise<A>,
): Promise<A> {
  const { bytes } = new ReadProgress(terminal, `copying ${from.label}`, (await from.inspect()).bytes);
  const { signal } = terminal;
  try {
    return await run((count) => {
      signal.throwIfAborted();
      bytes(count);
    });
  } catch (error) {
    if (to instanceof PostgresLog && isMemoirError(error) && error.code === 'OutcomeUnknown')
      throw new Failure(EXIT.failed, `${error.message}. The copy is whole or absent: "memoir info" tells which`);
    if (signal.aborted) throw new Failure(EXIT.interrupted, `interrupted: nothing was copied to ${to.label}`);
    throw error;
  }
}

function copyText({ label }: StoredLog, range: Pick<Contents, 'floor' | 'head'>, bytes: number): string {
  return `${label}: ${rangeText(range)}, ${formatBytes(bytes)}`;
}
