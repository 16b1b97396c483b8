import { fileLog, type LogReport } from 'memoir/log/file';

import { formatBytes, sizeOf } from '../output/byte-size.js';
import { EXIT, Failure } from '../failure.js';
import { inspectFolder } from '../data/folder.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';

interface Options {
  readonly json?: boolean;
}

export async function runBackup(terminal: Terminal, dir: string, to: string, { json = false }: Options): Promise<void> {
  const report = await copy(terminal, dir, to, (onRead) => fileLog({ dir, onRead }).backup(to));
  await printCopy(terminal, report, json);
}

export async function runRestore(
  terminal: Terminal,
  backup: string,
  dir: string,
  { json = false }: Options,
): Promise<void> {
  const report = await copy(terminal, backup, dir, (onRead) => fileLog({ dir, onRead }).restore(backup));
  await printCopy(terminal, report, json);
}

/** Runs a copy, which removes its files if it is interrupted. */
async function copy(
  terminal: Terminal,
  from: string,
  to: string,
  run: (onRead: (bytes: number) => void) => Promise<LogReport>,
): Promise<LogReport> {
  const { bytes } = new ReadProgress(terminal, `copying ${from}`, await inspectFolder(from));
  const { signal } = terminal;
  try {
    return await run((count) => {
      signal.throwIfAborted();
      bytes(count);
    });
  } catch (error) {
    if (signal.aborted) throw new Failure(EXIT.interrupted, `interrupted: nothing was copied to ${to}`);
    throw error;
  }
}

async function printCopy(terminal: Terminal, report: LogReport, json: boolean): Promise<void> {
  const { dir, floor, head } = report;
  const range = head < floor ? 'no batches' : `batches ${floor} to ${head}`;
  await terminal.write(json ? `${JSON.stringify(report)}\n` : `${dir}: ${range}, ${formatBytes(sizeOf(report))}\n`);
}
