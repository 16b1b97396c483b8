import { fileLog } from 'memoir/log/file';

import { inspectFolder } from '../data/folder.js';
import { locate, type DataOptions } from '../data/locate.js';
import { EXIT, Failure } from '../failure.js';
import { sizeOf } from '../output/byte-size.js';
import { rangeText } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { repairPostgres } from '../postgres/damage.js';
import { PostgresLog } from '../postgres/postgres-log.js';
import { claimStore } from '../stores/claim-store.js';

export async function runRepair(
  terminal: Terminal,
  data: string,
  { json = false, ...options }: DataOptions & { readonly json?: boolean },
): Promise<void> {
  await using _claim = await claimStore(data, options);
  const stored = await locate(data, options);
  if (stored instanceof PostgresLog) return repairPostgres(terminal, stored, json);
  const { dir } = stored;
  const summary = await inspectFolder(dir);
  const { bytes } = new ReadProgress(terminal, `repairing ${dir}`, sizeOf(summary));
  const { before, after, aside, dropped } = await fileLog({ dir, onRead: bytes }).repair();
  if (json) await terminal.write(`${JSON.stringify({ before, after, aside, dropped })}\n`);
  const moved = aside === undefined ? '' : `. Moved to ${aside}: ${dropped.join(', ')}`;
  if (after.missing !== undefined)
    throw new Failure(EXIT.damaged, `${dir} still lacks ${after.missing.join(', ')}: use another backup${moved}`);
  if (json) return;
  const range = rangeText(after);
  await terminal.write(before.isWhole ? `nothing to repair: ${range}\n` : `kept ${range}${moved}\n`);
}
