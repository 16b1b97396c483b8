// A partial backup can consist of valid files only, so a manifest records which files it needs. Incremental updates
// never remove required data, so a manifest stays valid until all files of the backup are replaced.
import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { openIfExists, readRange } from '../files/atomic-write.js';
import { CONSUMERS, segmentsIn, SET_RELEASES, snapshotsIn } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';

/** What a backup had after its last complete update. */
export interface BackupManifest {
  readonly head: number;
  /** The files that cannot be derived from others. */
  readonly files: readonly string[];
  /** Maps each snapshot's file name to a checksum: an erasure changes the content of snapshots, but not their names. */
  readonly snapshots: Readonly<Record<string, number | undefined>>;
}

/** How many bytes to hash at the end of a snapshot. They include the checksum of the rest of the file. */
const TAIL_BYTES = 64;

export async function manifestOf(disk: Disk, dir: string, head: number): Promise<BackupManifest> {
  const names = await disk.list(dir);
  const segments = segmentsIn(names);
  const floor = segments[0]?.[0] ?? head + 1;
  const states = snapshotsIn(names).filter(([offset]) => floor > 1 && offset >= floor - 1);
  const files = [...segments, ...states.slice(0, 1)].map(([, name]) => name);
  files.push(...[CONSUMERS, SET_RELEASES].filter((name) => names.includes(name)));
  const snapshots: Record<string, number | undefined> = {};
  for (const [, name] of snapshotsIn(names)) snapshots[name] = await tailChecksum(disk, `${dir}/${name}`);
  return { head, files, snapshots };
}

/** Describes the files of the manifest that a folder lacks. */
export async function missingFiles(disk: Disk, dir: string, manifest: BackupManifest | undefined): Promise<string[]> {
  if (manifest === undefined) return [];
  const names = new Set(await disk.list(dir));
  const missing = manifest.files.filter((name) => !names.has(name));
  for (const name of await foreignSnapshots(disk, dir, manifest)) missing.push(`the current version of ${name}`);
  return missing;
}

/** Describes the batches that the manifest requires, but that are missing from a log that ends at `head`. */
export function missingBatches(head: number, manifest: BackupManifest | undefined): string[] {
  return manifest !== undefined && head < manifest.head ? [`the batches ${head + 1} to ${manifest.head}`] : [];
}

/** The snapshots that do not match the manifest, and are too old to have been added by a later update. */
async function foreignSnapshots(disk: Disk, dir: string, { snapshots }: BackupManifest): Promise<readonly string[]> {
  const newest = snapshotsIn(Object.keys(snapshots)).at(-1)?.[0] ?? -1;
  const foreign: string[] = [];
  for (const [offset, name] of snapshotsIn(await disk.list(dir))) {
    if (offset > newest) break;
    const checksum = await tailChecksum(disk, `${dir}/${name}`);
    if (checksum !== undefined && checksum !== snapshots[name]) foreign.push(name);
  }
  return foreign;
}

async function tailChecksum(disk: Disk, path: string): Promise<number | undefined> {
  const file = await openIfExists(disk, path);
  if (file === undefined) return undefined;
  try {
    const size = await file.size();
    return crc32c(await readRange(file, Math.max(0, size - TAIL_BYTES), size));
  } finally {
    await file.close();
  }
}
