import { fileLog } from 'memoir/log/file';

import { inspectFolder } from '../data/folder.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';

export async function runRepair(
  terminal: Terminal,
  dir: string,
  { json = false }: { readonly json?: boolean },
): Promise<void> {
  const summary = await inspectFolder(dir);
  const { bytes } = new ReadProgress(terminal, `repairing ${dir}`, summary);
  const { before, after, aside, dropped } = await fileLog({ dir, onRead: bytes }).repair();
  if (json) return await terminal.write(`${JSON.stringify({ before, after, aside, dropped })}\n`);
  const range = after.head < after.floor ? 'no batches' : `batches ${after.floor} to ${after.head}`;
  await terminal.write(
    aside === undefined ? `nothing to repair: ${range}\n` : `kept ${range}. Moved to ${aside}: ${dropped.join(', ')}\n`,
  );
}
