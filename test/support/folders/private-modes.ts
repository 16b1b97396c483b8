import { chmodSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { expect, onTestFinished } from 'vitest';

import { testFolder } from './temporary-folders.js';

/** A folder that all users can read. Until the test ends, the umask lets them read new files, too. */
export function publicFolder(): string {
  const before = process.umask(0o022);
  onTestFinished(() => void process.umask(before));
  const dir = testFolder();
  chmodSync(dir, 0o755);
  return dir;
}

export const modeOf = (path: string): string => (lstatSync(path).mode & 0o777).toString(8);

/** Expects exactly these entries in a folder, and the mode 700 or 600 on everything below it. */
export function expectPrivate(dir: string, names: readonly string[]): void {
  expect(readdirSync(dir).toSorted()).toEqual(names.toSorted());
  const paths = readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((name) => join(dir, name));
  const wrong = paths.filter((path) => modeOf(path) !== (lstatSync(path).isDirectory() ? '700' : '600'));
  expect(wrong.map((path) => `${modeOf(path)} ${path}`)).toEqual([]);
}
