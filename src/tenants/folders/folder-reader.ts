import type { Stats } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { FileLogPlan } from '../../storage/file/file-log.js';
import { toMemoirError } from '../../storage/file/files/file-errors.js';
import { hasCode } from '../../storage/file/host/disk.js';
import { nodeHost } from '../../storage/file/host/node-host.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { CatalogReader } from '../catalog.js';
import { FolderCopies } from './folder-copies.js';
import { fromFileName, toFileName } from './folder-names.js';
import { folderReleases } from './folder-releases.js';

export interface RootFolder {
  readonly root: string;
  readonly logIn: (dir: string, takeOver?: boolean) => FileLogPlan;
}

/** Reads the catalog under a root folder while a process may have it open. @throws (rejects) `LogRefused` */
export async function folderReader(folder: RootFolder): Promise<CatalogReader> {
  const { root, logIn } = folder;
  const dirOf = (name: string): string => join(root, 'stores', toFileName(name));
  const has = async (name: string): Promise<boolean> => {
    try {
      return (await isFolder(dirOf(name))) && !(await namesIn(root, 'deleted')).includes(name);
    } catch (error) {
      throw toMemoirError(error, `cannot access the store ${show(name)} in ${root}`);
    }
  };
  if (!(await isFolder(join(root, 'stores'))))
    throw new MemoirError('LogRefused', `${root} has no stores: give the folder that the program passes to fileLogs`);
  return {
    copies: new FolderCopies({ ...folder, has, adopt: () => Promise.resolve(false) }),
    releases: folderReleases(join(root, 'releases'), nodeHost().disk),
    find: async (name) => ((await has(name)) ? { id: name, log: logIn(dirOf(name)) } : undefined),
    async *list(after) {
      yield* await listStores(root, after, new Set(await namesIn(root, 'deleted')));
    },
    close: () => Promise.resolve(),
  };
}

/** The names above `after`, in the order of their UTF-8 bytes. */
export async function listStores(root: string, after: string, deleted: ReadonlySet<string>): Promise<string[]> {
  const names = (await namesIn(root, 'stores')).map((name) => Buffer.from(name));
  const start = Buffer.from(after);
  const sorted = names.filter((name) => name.compare(start) > 0).sort((a, b) => a.compare(b));
  return sorted.map(String).filter((name) => !deleted.has(name));
}

export async function namesIn(root: string, part: string): Promise<readonly string[]> {
  return (await readdir(join(root, part))).flatMap((fileName) => fromFileName(fileName) ?? []);
}

export async function isFolder(path: string): Promise<boolean> {
  return (await statIfExists(path))?.isDirectory() === true;
}

export async function statIfExists(path: string): Promise<Stats | undefined> {
  try {
    return await stat(path);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}
