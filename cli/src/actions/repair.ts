import { fileLog } from 'memoir/log/file';

import { inspectFolder } from '../data/folder.js';
import { locate, type DataOptions } from '../data/locate.js';
import { sizeOf } from '../output/byte-size.js';
import { rangeText } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { repairPostgres } from '../postgres/damage.js';
import { PostgresLog } from '../postgres/postgres-log.js';

export async function runRepair(
  terminal: Terminal,
  data: string,
  { json = false, ...options }: DataOptions & { readonly json?: boolean },
): Promise<void> {
  const stored = await locate(data, options);
  if (stored instanceof PostgresLog) return repairPostgres(terminal, stored, json);
  const { dir } = stored;
  const summary = await inspectFolder(dir);
  const { bytes } = new ReadProgress(terminal, `repairing ${dir}`, sizeOf(summary));
  const { before, after, aside, dropped } = await fileLog({ dir, onRead: bytes }).repair();
  if (json) return await terminal.write(`${JSON.stringify({ before, after, aside, dropped })}\n`);
  const range = rangeText(after);
  await terminal.write(
    aside === undefined ? `nothing to repair: ${range}\n` : `kept ${range}. Moved to ${aside}: ${dropped.join(', ')}\n`,
  );
}
