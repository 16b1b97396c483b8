import { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';

import { FOLDER } from './places.js';

/** Linux file systems in memory, where a sync has no effect. */
const TMPFS = 0x01021994;

/** Gives the processes that `body` starts a folder on the disk to measure, and removes it afterwards. */
export async function inFolder(dir: string, body: (folder: string) => void | Promise<void>): Promise<void> {
  mkdirSync(dir, { recursive: true });
  if (statfsSync(dir).type === TMPFS)
    console.error(`${dir} is in memory, where syncs have no effect: choose a folder on a disk with --dir`);
  const folder = mkdtempSync(join(dir, 'durable-'));
  process.env[FOLDER] = folder;
  try {
    await body(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Gives the processes that are started next a thread for each commit in flight. LevelDB blocks one thread of Node's
 * pool per batch, so the default of four threads would limit its groups to four.
 */
export function useThreads(writers: number): void {
  process.env['UV_THREADPOOL_SIZE'] = String(Math.max(4, writers));
}
