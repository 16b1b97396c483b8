import { setTimeout } from 'node:timers/promises';

import { fileLog, type LogSummary } from 'memoir/log/file';

import { inspectFolder } from '../data/folder.js';
import { locate, type DataOptions } from '../data/locate.js';
import { printable, type Terminal } from '../output/terminal.js';
import { lockPostgres } from '../postgres/lock.js';
import { PostgresLog } from '../postgres/postgres-log.js';
import { isS3Url } from '../s3/bucket.js';
import { lockS3 } from '../s3/lock.js';
import { claimStore } from '../stores/claim-store.js';

interface Options extends DataOptions {
  readonly takeOver?: boolean;
  readonly json?: boolean;
}

/** A writer sends a heartbeat each second. */
const HEARTBEATS_MS = 2500;

export async function runLock(
  terminal: Terminal,
  data: string,
  { takeOver = false, json = false, ...options }: Options,
): Promise<void> {
  if (isS3Url(data)) return lockS3(terminal, data, takeOver, json);
  await using _claim = takeOver ? await claimStore(data, options) : undefined;
  const stored = await locate(data, options);
  if (stored instanceof PostgresLog) return lockPostgres(terminal, stored, { takeOver, json });
  const { dir } = stored;
  const { writer, isRunning } = await findWriter(dir);
  if (takeOver && writer !== undefined) await (await fileLog({ dir, takeOver }).open()).close();
  if (json)
    return await terminal.write(`${JSON.stringify({ writer: writer && { ...writer, isRunning }, takeOver })}\n`);
  if (writer === undefined) return await terminal.write(`${dir} is free\n`);
  const owner = `process ${writer.pid} on ${printable(writer.host)}`;
  const state = isRunning ? 'has it open for writing' : 'ended without closing it; the next program can open it';
  await terminal.write(takeOver ? `${dir} is free; ${owner} had it\n` : `${owner} ${state}\n`);
}

/** If only heartbeats can tell whether the writer runs, waits for some. */
async function findWriter(
  dir: string,
): Promise<{ readonly writer: LogSummary['writer']; readonly isRunning: boolean }> {
  const { writer } = await inspectFolder(dir);
  if (writer === undefined || writer.isRunning !== undefined) return { writer, isRunning: writer?.isRunning === true };
  await setTimeout(HEARTBEATS_MS);
  const later = (await inspectFolder(dir)).writer;
  return { writer: later, isRunning: later !== undefined && later.beat !== writer.beat };
}
