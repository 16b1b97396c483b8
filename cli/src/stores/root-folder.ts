import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import { fromFileName, toFileName } from 'memoir/internal';
import { fileLogs } from 'memoir/stores';

import { Folder } from '../data/folder.js';
import { EXIT, Failure } from '../failure.js';
import type { StoreSet } from './store-set.js';

/** Whether `fileLogs` keeps stores here: see "Many stores" in src/log/format/format.md. */
export function isRoot(dir: string): boolean {
  return ['stores', 'lock'].map((part) => join(dir, part)).every(isFolder);
}

function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/** The store whose own folder this is, if any. */
export function storeAt(dir: string): { readonly root: string; readonly name: string } | undefined {
  const path = resolve(dir);
  const parent = dirname(path);
  const root = dirname(parent);
  if (!isRoot(root) || !isFolder(parent)) return undefined;
  // Windows and macOS also find the folder as `Stores`.
  if (realpathSync.native(parent) !== realpathSync.native(join(root, 'stores'))) return undefined;
  return { root, name: fromFileName(basename(path)) ?? basename(path) };
}

/** Makes a missing or empty folder a root without stores, as on a new machine. */
export async function createRootIfEmpty(dir: string): Promise<void> {
  const isEmpty = isFolder(dir) ? readdirSync(dir).every((name) => name === 'lost+found') : !existsSync(dir);
  if (isEmpty) await (await fileLogs({ dir }).open()).close();
}

export function storesInFolder(root: string): StoreSet {
  if (!isRoot(root))
    throw new Failure(EXIT.unreadable, `${root} has no stores: give the folder that the program passes to fileLogs`);
  const pathOf = (part: string, name: string): string => join(root, part, toFileName(name));
  const isDeleted = (name: string): boolean => existsSync(pathOf('deleted', name));
  return {
    label: root,
    logs: fileLogs({ dir: root }),
    find(name, ofSet) {
      const dir = pathOf('stores', name);
      return Promise.resolve(existsSync(dir) && !isDeleted(name) ? new Folder(dir, ofSet) : undefined);
    },
  };
}
