import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const site = fileURLToPath(new URL('..', import.meta.url));
export const repository = join(site, '..');

/** The input of VitePress: the documents, the files that they link to, and the API reference, all as Markdown. */
export const pagesFolder = join(site, 'dist/pages');
export const htmlFolder = join(site, 'dist/html');

export const read = (folder: string, path: string): string => readFileSync(join(folder, path), 'utf8');

/** The paths below a folder that have an extension: sorted, relative to the folder, with forward slashes. */
export function filesIn(folder: string, extension: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith(extension))
    .map((path) => path.replaceAll('\\', '/'))
    .toSorted();
}
