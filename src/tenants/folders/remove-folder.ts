import { rm } from 'node:fs/promises';

/** Removes a folder recursively, if it exists. Retries while Windows reports files as in use. */
export function removeFolder(dir: string): Promise<void> {
  return rm(dir, { recursive: true, force: true, maxRetries: 3 });
}
