import { fileLog, type FileLogPlan, type LogRepair } from 'memoir/log/file';

import { inspectFolder } from '../data/folder.js';
import { folderAt, locate, type DataOptions } from '../data/locate.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import { sizeOf } from '../output/byte-size.js';
import { rangeText } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { repairPostgres } from '../postgres/damage.js';
import { PostgresLog } from '../postgres/postgres-log.js';
import { isS3Url } from '../s3/bucket.js';
import { withBackupFolder } from '../s3/download.js';
import { claimStore } from '../stores/claim-store.js';

export async function runRepair(
  terminal: Terminal,
  data: string,
  { json = false, from, ...options }: DataOptions & { readonly json?: boolean; readonly from?: string },
): Promise<void> {
  await using _claim = await claimStore(data, options);
  const stored = await locate(data, options);
  if (stored instanceof PostgresLog) {
    if (from !== undefined) throw new Failure(EXIT.usage, '--from repairs only a folder: restore the backup instead');
    return repairPostgres(terminal, stored, json);
  }
  const { dir } = stored;
  const summary = await inspectFolder(dir);
  const { bytes } = new ReadProgress(terminal, `repairing ${dir}`, sizeOf(summary));
  const log = fileLog({ dir, onRead: bytes });
  const { before, after, aside, dropped } = await (from === undefined ? log.repair() : repairFrom(terminal, log, from));
  if (json) await terminal.write(`${JSON.stringify({ before, after, aside, dropped })}\n`);
  const moved = aside === undefined ? '' : `. Moved to ${aside}: ${dropped.join(', ')}`;
  if (after.missing !== undefined)
    throw new Failure(EXIT.damaged, `${dir} still lacks ${after.missing.join(', ')}: use another backup${moved}`);
  if (!after.isWhole) throw new Failure(EXIT.damaged, `${dir} is still damaged: check the disk${moved}`);
  if (dropped.includes('consumers')) {
    const outcome = from === undefined ? 'start as new ones do' : 'continue from those in the backup';
    terminal.warn(`memoir: the positions of named consumers were damaged: they ${outcome}`);
  }
  if (json) return;
  for (const { file, fault, dependents } of before.files)
    if (dependents !== undefined) terminal.warn(`memoir: ${file} ${fault!.message}`);
  const isOnlyState = after.head > 0 && after.floor > after.head;
  const range = isOnlyState ? `the state after batch ${after.head}, but no batches` : rangeText(after);
  const isUnchanged = before.isWhole && dropped.length === 0;
  await terminal.write(isUnchanged ? `nothing to repair: ${range}\n` : `kept ${range}${moved}\n`);
}

async function repairFrom(terminal: Terminal, log: FileLogPlan, from: string): Promise<LogRepair> {
  if (isS3Url(from)) return withBackupFolder(terminal, from, (folder) => repairFrom(terminal, log, folder));
  // Fails with a sentence that says what is missing.
  await folderAt(from).inspect();
  return log.repair({ from }).catch((error: unknown) => {
    throw isMemoirError(error) && error.code === 'LineageChanged' ? new Failure(EXIT.usage, error.message) : error;
  });
}
