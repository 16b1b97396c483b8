import { cpSync, type CopySyncOptions } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

/**
 * Copies a data folder so that memoir can tell. It knows a copy by the birth time of the lock file, to within 10 ms,
 * and a test can open, write and close a store in less.
 */
export async function copyFolder(from: string, to: string, options: CopySyncOptions = {}): Promise<void> {
  await setTimeout(30);
  cpSync(from, to, { recursive: true, ...options });
}
