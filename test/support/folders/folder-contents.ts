import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/**
 * The bytes of all files in and below a folder, by relative path. An open store or a node renames and removes files in
 * the background, even during synchronous calls. The folder is then listed again, so that no renamed file is missed.
 */
export function filesIn(folder: string): Map<string, Buffer> {
  for (;;) {
    try {
      const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
      const paths = files.map(({ parentPath, name }) => join(parentPath, name));
      return new Map(paths.map((path) => [relative(folder, path), readFileSync(path)]));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || !existsSync(folder)) throw error;
    }
  }
}

/** The relative paths of the files that have a text. */
export function filesWith(text: string, folder: string): string[] {
  return [...filesIn(folder)].filter(([, bytes]) => bytes.includes(text)).map(([path]) => path);
}
