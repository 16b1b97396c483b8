import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** A running node can delete a file at any time. */
function bytesOf(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return Buffer.of();
    throw error;
  }
}

export function filesWith(text: string, folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((file) => file.isFile())
    .map((file) => join(file.parentPath, file.name))
    .filter((path) => bytesOf(path).includes(text))
    .map((path) => relative(folder, path));
}
