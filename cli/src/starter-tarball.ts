import { copyFileSync, lstatSync, readFileSync, statSync } from 'node:fs';
import { basename, resolve } from 'node:path';

/**
 * `npm install PATH` records `file:PATH`, but the Dockerfile's `npm ci` sees only the tarballs next to package.json. So
 * this copies memoir's tarballs there, and changes the dependencies. The next `npm install` updates the lock file.
 *
 * @returns what to tell the user; nothing if the Dockerfile already finds them
 */
export function adoptTarballs(project: string, dependencies: Record<string, string> = {}): string[] {
  return ['memoir', 'memoir-raftd'].flatMap((dependency) => adoptTarball(project, dependencies, dependency) ?? []);
}

function adoptTarball(project: string, dependencies: Record<string, string>, dependency: string): string | undefined {
  const path = /^file:(.+)/.exec(dependencies[dependency] ?? '')?.[1];
  if (path === undefined) return undefined;
  const name = basename(path);
  const source = resolve(project, path);
  const copy = resolve(project, name);
  const advice = `The Dockerfile cannot install ${path}: put its .tgz next to package.json, and install that.`;
  if (!name.endsWith('.tgz') || !isFile(source)) return advice;
  if (source === copy) return undefined;

  if (lstatSync(copy, { throwIfNoEntry: false }) === undefined) copyFileSync(source, copy);
  else if (!isFile(copy) || !readFileSync(copy).equals(readFileSync(source))) return advice;
  dependencies[dependency] = `file:${name}`;
  return `The project now depends on its own copy of ${name}, which the Dockerfile needs. Commit that file too.`;
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}
