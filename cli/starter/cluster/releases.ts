// All nodes must switch to new handlers at the same entry of Raft's log, and memoir cannot see that a function has
// changed. So deployed nodes run numbered copies of `definitions`, which "npm run freeze" writes into `releases`.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type * as Access from './definitions/access.ts';
import type * as Commands from './definitions/commands.ts';
import type * as Effects from './definitions/effects.ts';
import type * as Schema from './definitions/schema.ts';
import { checksumOf, importFile } from './files.ts';

export const DEFINITIONS = join(import.meta.dirname, 'definitions');
export const MANIFEST = join(import.meta.dirname, 'releases/manifest.json');
export const folderOf = (release: number) => join(import.meta.dirname, 'releases', String(release));

export interface FrozenRelease {
  readonly number: number;
  /** The release that a cluster must be on, to upgrade to this one. */
  readonly after?: number;
  /** The release whose folder holds the schema: this one, or an earlier one. */
  readonly schemaFrom: number;
  /** The checksum of `definitions` at the freeze, by which a cluster refuses another branch's release. */
  readonly source: string;
  readonly checksum: string;
}

export type Release = Awaited<ReturnType<typeof load>>;
export type Releases = readonly [newest: Release, previous?: Release | undefined];

/** Loads the definitions as you edit them, for development and tests. */
export async function loadDraft(): Promise<Releases> {
  return [await load(1, DEFINITIONS)];
}

export async function loadFrozen(): Promise<Releases> {
  const [newest] = frozenReleases();
  if (!newest || verified(newest.number).source !== checksumOf(DEFINITIONS))
    throw new Error('The definitions have changes that are in no release. Run "npm run freeze".');
  const loadOne = ({ number, source }: FrozenRelease) => load(number, folderOf(number), source);
  return [await loadOne(newest), newest.after ? await loadOne(verified(newest.after)) : undefined];
}

export async function load(release: number, folder = folderOf(release), checksum?: string) {
  const schema = (await importFile(folder, 'schema.ts')) as typeof Schema;
  const { commands } = (await importFile(folder, 'commands.ts')) as typeof Commands;
  const { access } = (await importFile(folder, 'access.ts')) as typeof Access;
  const { createEffects } = (await importFile(folder, 'effects.ts')) as typeof Effects;
  if ('effects' in schema) throw new Error('Move the effects from schema.ts to effects.ts.');
  return { definitions: { ...schema, commands, release, checksum }, createEffects, served: { commands, access } };
}

/** Lists the releases, newest first. */
export function frozenReleases(): readonly FrozenRelease[] {
  return existsSync(MANIFEST) ? (JSON.parse(readFileSync(MANIFEST, 'utf8')) as FrozenRelease[]) : [];
}

/** Finds a release. Throws if it was edited, for example by a project-wide search and replace. */
export function verified(number: number): FrozenRelease {
  const release = frozenReleases().find((one) => one.number === number);
  if (!release) throw new Error(`There is no release ${number}.`);
  if (checksumOf(folderOf(number)) !== release.checksum)
    throw new Error(`${folderOf(number)} was edited. Restore it from version control.`);
  if (release.schemaFrom !== number) verified(release.schemaFrom);
  return release;
}
