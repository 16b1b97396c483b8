import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join, sep } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The texts of a folder's files, by relative path. */
export type Files = ReadonlyMap<string, string>;

export function importFile(folder: string, path: string): Promise<object> {
  return import(pathToFileURL(join(folder, path)).href);
}

export function checksumOf(folder: string): string {
  const text = JSON.stringify([...readFiles(folder)]);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** Leaves out tests and hidden files, and gives the same result on every operating system. */
export function readFiles(folder: string): Files {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => !/^\.|\.test\.ts$/.test(basename(path)) && statSync(join(folder, path)).isFile())
    .map((path) => path.replaceAll(sep, '/'))
    .toSorted();
  return new Map(paths.map((path) => [path, readFileSync(join(folder, path), 'utf8').replaceAll('\r\n', '\n')]));
}
