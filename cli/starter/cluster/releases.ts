// All nodes must switch to new handlers at the same entry of Raft's log, and memoir cannot see that a function has
// changed. So deployed nodes run numbered copies of `definitions`, which "npm run freeze" writes into `releases`.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join, sep } from 'node:path';
import { pathToFileURL } from 'node:url';

import type * as Access from './definitions/access.js';
import type * as Commands from './definitions/commands.js';
import type * as Schema from './definitions/schema.js';

export const DEFINITIONS = join(import.meta.dirname, 'definitions');
export const MANIFEST = join(import.meta.dirname, 'releases/manifest.json');
export const folderOf = (release: number) => join(import.meta.dirname, 'releases', String(release));

export interface FrozenRelease {
  readonly number: number;
  readonly checksum: string;
}

export type Release = Awaited<ReturnType<typeof load>>;
export type Releases = readonly [newest: Release, previous?: Release | undefined];

/** The texts of a folder's files, by relative path. */
export type Files = ReadonlyMap<string, string>;

/** Loads the definitions as you edit them, for development and tests. */
export async function loadDraft(): Promise<Releases> {
  return [await load(1, DEFINITIONS)];
}

export async function loadFrozen(): Promise<Releases> {
  const [newest, previous] = frozenReleases();
  if (newest?.checksum !== checksumOf(DEFINITIONS))
    throw new Error('The definitions have changes that are in no release. Run "npm run freeze".');
  return [await load(newest.number), previous && (await load(previous.number))];
}

async function load(release: number, folder = folderOf(release)) {
  const module = (name: string): Promise<unknown> => import(pathToFileURL(join(folder, name)).href);
  const schema = (await module('schema.ts')) as typeof Schema;
  const { commands } = (await module('commands.ts')) as typeof Commands;
  const { access } = (await module('access.ts')) as typeof Access;
  return { definitions: { ...schema, commands, release }, served: { commands, access } };
}

/** Lists the releases, newest first. Throws if one was edited, for example by a project-wide search and replace. */
export function frozenReleases(): readonly FrozenRelease[] {
  const releases = existsSync(MANIFEST) ? (JSON.parse(readFileSync(MANIFEST, 'utf8')) as FrozenRelease[]) : [];
  const edited = releases.find(({ number, checksum }) => checksumOf(folderOf(number)) !== checksum);
  if (edited) throw new Error(`${folderOf(edited.number)} was edited. Restore it from version control.`);
  return releases;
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
