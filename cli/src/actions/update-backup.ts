import { setTimeout as sleep } from 'node:timers/promises';

import type { MemoirError } from 'memoir';
import { isTransient } from 'memoir/internal';
import { fileLog, type BackupUpdate } from 'memoir/log/file';

import { hasDataFiles, isBeingReplaced, type Folder } from '../data/folder.js';
import { targetFolderAt, locate, type DataOptions } from '../data/locate.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import { rangeText, warnOfDivergence, warnOfSkipped } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { isPostgresUrl } from '../postgres/connection-url.js';
import { PostgresLog } from '../postgres/postgres-log.js';

export interface UpdateOptions extends DataOptions {
  readonly json?: boolean;
  readonly update?: boolean;
  readonly keepHistory?: boolean;
  /** The interval between updates, in seconds. */
  readonly every?: number;
}

const WHY_LOST = 'which the source has removed. --keep-history refuses such an update after an erasure';

export async function runUpdate(terminal: Terminal, from: string, to: string, options: UpdateOptions): Promise<void> {
  if (isPostgresUrl(to)) throw new Failure(EXIT.usage, 'only a backup in a folder can be updated');
  const { dir } = targetFolderAt(to);
  const source = await locate(from, options);
  // Fails with a sentence that says what is missing.
  if (await lacksData(source)) await source.inspect();
  const update = (): Promise<BackupUpdate> => updateOnce(terminal, source, dir, options);
  const print = (done: BackupUpdate): Promise<void> => {
    const { lost, skipped } = done;
    warnOfSkipped(terminal, skipped);
    warnOfDivergence(terminal, done);
    if (lost !== undefined)
      terminal.warn(`memoir: ${dir} has lost the batches ${lost.from} to ${lost.to}, ${WHY_LOST}`);
    return terminal.write(`${options.json === true ? JSON.stringify(done) : updateText(done)}\n`);
  };
  try {
    await print(await update());
    if (options.every !== undefined)
      for await (const done of repeat(terminal, update, options.every)) await print(done);
  } catch (error) {
    if (isMemoirError(error) && error.code === 'LineageChanged') throw new Failure(EXIT.usage, error.message);
    if (!terminal.signal.aborted) throw error;
    if (options.every === undefined)
      throw new Failure(EXIT.interrupted, `interrupted: ${to} has lost nothing, but is not up to date`);
  }
}

async function lacksData(source: Folder | PostgresLog): Promise<boolean> {
  if (source instanceof PostgresLog) return source.isMissing();
  return !(await hasDataFiles(source.dir)) && !(await isBeingReplaced(source.dir));
}

/** Yields the updates that copy something, or follow a failure. Throws when the terminal's signal aborts. */
async function* repeat(
  terminal: Terminal,
  update: () => Promise<BackupUpdate>,
  seconds: number,
): AsyncGenerator<BackupUpdate> {
  const { signal } = terminal;
  let failure: MemoirError | undefined;
  for (;;) {
    await sleep(seconds * 1000, undefined, { signal });
    try {
      const done = await update();
      if (done.copied > 0 || done.isReplaced || failure !== undefined) yield done;
      failure = undefined;
    } catch (error) {
      if (signal.aborted || !isMemoirError(error)) throw error;
      // The first append of a program that has just started can look like damage to a closed log.
      const isFirstDamage = error.code === 'Damaged' && failure?.code !== 'Damaged';
      if (!isTransient(error) && !isFirstDamage) throw error;
      if (error.message !== failure?.message)
        terminal.warn(`memoir: ${error.message}. Trying again every ${seconds} s`);
      failure = error;
    }
  }
}

function updateOnce(
  terminal: Terminal,
  source: Folder | PostgresLog,
  to: string,
  { keepHistory = false }: UpdateOptions,
): Promise<BackupUpdate> {
  const { signal } = terminal;
  const { bytes } = new ReadProgress(terminal, `copying ${source.label}`);
  if (!(source instanceof PostgresLog))
    return fileLog({ dir: source.dir, onRead: bytes }).updateBackup(to, { signal, keepHistory });
  const onRead = (count: number): void => {
    signal.throwIfAborted();
    bytes(count);
  };
  return source.existing.updateBackup(to, onRead, keepHistory);
}

function updateText(done: BackupUpdate): string {
  const copied = done.isReplaced ? 'all copied again after an erasure' : `${done.copied} new`;
  return `${done.dir}: ${rangeText(done)}, ${copied}`;
}
