import { checkRuntime, checkStoreName } from 'memoir/internal';

import { EXIT, Failure, ManyStores } from '../failure.js';
import { printable } from '../output/terminal.js';
import { isPostgresUrl, resemblesAddress } from '../postgres/connection-url.js';
import { PostgresLog, type PostgresLogOptions } from '../postgres/postgres-log.js';
import { storesInPostgres } from '../stores/postgres-stores.js';
import { createRootIfEmpty, isRoot, storeAt, storesInFolder } from '../stores/root-folder.js';
import { SetReader, type StoreSet } from '../stores/store-set.js';
import { Folder } from './folder.js';
import type { SetPart } from './stored-log.js';

/** The options of all commands that say where the data are. */
export interface DataOptions extends PostgresLogOptions {
  readonly store?: string;
  /** The module with the program's definitions. */
  readonly definitions?: string;
}

/** The log that the argument `data` stands for. It need not exist, but a store must. */
export async function locate(data: string, options: DataOptions): Promise<Folder | PostgresLog> {
  checkRuntime();
  if (options.store !== undefined) {
    const stores = await locateStores(data, options);
    const found = await stores.find(options.store, await partOf(stores, options));
    if (found === undefined) throw missingStore(stores, options.store);
    return found;
  }
  if (isPostgresUrl(data)) return PostgresLog.find(data, options);
  const folder = folderAt(data);
  checkFolderOptions(options);
  const root = storeAt(data)?.root;
  return root === undefined ? folder : new Folder(data, await partOf(storesInFolder(root), options));
}

/** With definitions, a store is opened as its program would open it. Without them, it is shown as it is stored. */
async function partOf(stores: StoreSet, { definitions }: DataOptions): Promise<SetPart> {
  if (definitions === undefined) return {};
  await using reader = await SetReader.open(stores);
  return { listedReleases: await reader.releases() };
}

export async function locateStores(data: string, options: DataOptions): Promise<StoreSet> {
  if (options.store !== undefined) checkStoreName(options.store);
  if (isPostgresUrl(data)) return storesInPostgres(data, options);
  checkPath(data);
  checkFolderOptions(options);
  return storesInFolder(data);
}

/** As `locateStores`, but a folder need not have stores yet. */
export async function locateTargetStores(data: string, options: DataOptions): Promise<StoreSet> {
  if (!isPostgresUrl(data)) {
    checkPath(data);
    await createRootIfEmpty(data);
  }
  return locateStores(data, options);
}

export function missingStore({ label }: StoreSet, name: string): Failure {
  return new Failure(EXIT.unreadable, printable(`${label} has no store ${name}: "memoir stores" lists them`));
}

export function folderAt(path: string): Folder {
  checkPath(path);
  if (!isRoot(path)) return new Folder(path);
  throw new ManyStores(`${path} has many stores: --store must say which. "memoir stores" lists them`);
}

/** A folder to copy a log to. Among many stores, the copy would be one that never wakes up. */
export function targetFolderAt(path: string): Folder {
  if (storeAt(path) === undefined) return folderAt(path);
  throw new Failure(EXIT.usage, `${path} would be one of many stores: restore to their root folder, with --store`);
}

function checkFolderOptions(options: DataOptions): void {
  const misplaced = (['log', 'schema', 'control'] as const).find((name) => options[name] !== undefined);
  if (misplaced === undefined) return;
  throw new Failure(EXIT.usage, `--${misplaced} needs a URL that begins with postgres:// in the place of the folder`);
}

/** Refuses a mistyped URL, which would otherwise become the name of a folder. */
function checkPath(path: string): void {
  if (!resemblesAddress(path)) return;
  throw new Failure(
    EXIT.usage,
    'give a folder, or a URL such as postgres://user@host/database: other addresses are not supported. ' +
      'If this is the name of a folder, put ./ in front',
  );
}
