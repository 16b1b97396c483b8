import { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';

/** The environment variable with the folder of the stores. */
export const FOLDER = 'MEMOIR_BENCH_FOLDER';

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

/** Creates an empty folder within that of `inFolder`. */
export function freshFolder(): string {
  return mkdtempSync(join(process.env[FOLDER]!, 'run-'));
}
