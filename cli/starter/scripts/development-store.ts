import { existsSync, readdirSync } from 'node:fs';

import { fileLog } from 'memoir/log/file';

export function hasData(dir: string): boolean {
  return existsSync(dir) && readdirSync(dir).length > 0;
}

/** Ends the script if another process, such as the development server, has the store open. */
export async function exitIfInUse(dir: string): Promise<void> {
  if (!hasData(dir)) return;
  const { writer } = await fileLog({ dir }).inspect();
  if (!writer?.isRunning) return;
  console.error(`Process ${writer.pid} is using ${dir}. Stop it first.`);
  process.exit(1);
}
