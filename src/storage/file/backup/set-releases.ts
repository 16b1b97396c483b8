// A tenant does not record releases deployed while it is closed, so its backup includes the release list of its set.
// See "Many stores" and "Backups" in src/log/format/format.md.
import { basename, dirname, resolve } from 'node:path';

import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { MemoirError } from '../../../platform/errors.js';
import { readIfExists, writeAtomically } from '../files/atomic-write.js';
import { SET_RELEASES } from '../files/file-names.js';
import { listIfExists, type Disk } from '../host/disk.js';

/** The records about the releases of a set of stores, by their numbers. A record never changes. */
export type SetReleases = Readonly<Record<string, string>>;

const isRoot = (names: readonly string[]): boolean => names.includes('stores') && names.includes('lock');

/** @param names the file names in the folder @throws `OptionInvalid` for the root folder of many stores */
export function refuseRoot(dir: string, names: readonly string[]): void {
  if (!isRoot(names)) return;
  const message = `${dir} has many stores, and a backup holds one: name it with --store, or the option \`store\``;
  throw new MemoirError('OptionInvalid', message, { file: dir });
}

/**
 * The releases of the set that a folder belongs to, or was copied from; undefined for any other folder.
 *
 * @param known an earlier result, whose records are not read again
 * @throws (rejects) `Damaged`
 */
export async function readSetReleases(disk: Disk, dir: string, known?: SetReleases): Promise<SetReleases | undefined> {
  const parent = dirname(resolve(dir));
  const root = dirname(parent);
  if (basename(parent) !== 'stores' || !isRoot(await listIfExists(disk, root))) return readCopy(disk, dir);
  const releases: Record<string, string> = {};
  for (const name of await listIfExists(disk, `${root}/releases`)) {
    if (!/^[1-9]\d*$/.test(name)) continue;
    releases[name] = known?.[name] ?? new TextDecoder().decode(await readIfExists(disk, `${root}/releases/${name}`));
  }
  return releases;
}

/** Adds the releases to a backup folder, unless it has them. */
export async function writeSetReleases(disk: Disk, dir: string, releases: SetReleases | undefined): Promise<void> {
  if (releases === undefined || isSameList(releases, await readCopy(disk, dir))) return;
  const json = Buffer.from(JSON.stringify(releases));
  await writeAtomically(disk, dir, SET_RELEASES, [json, Buffer.from(`\n${crc32c(json)}\n`)]);
}

export function isSameList(one: SetReleases, other: SetReleases = {}): boolean {
  return Object.keys({ ...one, ...other }).every((number) => one[number] === other[number]);
}

async function readCopy(disk: Disk, dir: string): Promise<SetReleases | undefined> {
  const file = `${dir}/${SET_RELEASES}`;
  const bytes = await readIfExists(disk, file);
  if (bytes === undefined) return undefined;
  const [json = '', crc] = new TextDecoder().decode(bytes).split('\n');
  if (crc === String(crc32c(Buffer.from(json)))) return JSON.parse(json) as SetReleases;
  throw new MemoirError('Damaged', `${file} is damaged: back up to a new folder`, { file, byte: 0 });
}
