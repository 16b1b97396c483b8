// A tenant that was closed during some releases can catch up only in a catalog that lists them.
// See src/tenants/README.md#the-order-of-releases.
import { digestsOf, type ListedRelease } from '../codecs/schema-history/listed-release.js';
import type { RestoreBackupOptions } from '../storage/file/backup/folder-backups.js';
import { contentsFolder } from '../storage/file/backup/contents-id.js';
import { missedInFolder, recordsOf } from '../storage/file/backup/missed-releases.js';
import { readSetReleases } from '../storage/file/backup/set-releases.js';
import { nodeHost } from '../storage/file/host/node-host.js';
import { MemoirError } from '../platform/errors.js';
import { createWarning } from '../platform/warnings.js';
import type { ReleaseRecords } from './catalog.js';
import { loadReleases } from './release-list.js';

/**
 * Copies a backup's release records to the catalog, before the backup is restored as a store. It does so if the catalog
 * has no records, or has only a prefix of the backup's and the store needs the rest.
 *
 * @throws (rejects) `SchemaIncompatible` if the store needs releases, and the set has had different ones
 */
export async function adoptReleases(set: ReleaseRecords, backup: string, moment: RestoreBackupOptions): Promise<void> {
  const records = await recordsIn(backup, moment);
  const present = await set.load(1);
  const unlisted = await unlistedReleases(set, backup, records);
  if (present.size > 0 && unlisted.length === 0) return;
  if (![...present].every(([position, text]) => records.get(position) === text))
    throw new MemoirError('SchemaIncompatible', describe(unlisted), { reason: 'ReleasesMissed' });
  for (const [position, text] of records) await set.add(position, text);
}

/** Warns of missed releases in an import. The running program's release is already listed, so none can precede it. */
export async function warningOfReleases(
  set: ReleaseRecords,
  backup: string,
  moment: RestoreBackupOptions,
): Promise<MemoirError | undefined> {
  const unlisted = await unlistedReleases(set, backup, await recordsIn(backup, moment));
  return unlisted.length === 0 ? undefined : createWarning('ReleasesMissed', { path: backup }, describe(unlisted));
}

async function recordsIn(backup: string, moment: RestoreBackupOptions): Promise<ReadonlyMap<number, string>> {
  if (moment.laterReleases === 'forget') return new Map();
  const { disk } = nodeHost();
  return recordsOf(await readSetReleases(disk, await contentsFolder(disk, backup)));
}

/** The releases that the store in a backup has missed, and whose definitions neither it nor the set knows. */
async function unlistedReleases(
  set: ReleaseRecords,
  backup: string,
  records: ReadonlyMap<number, string>,
): Promise<readonly ListedRelease[]> {
  if (records.size === 0) return [];
  const known = new Set((await loadReleases(set)).flatMap(digestsOf));
  const missed = await missedInFolder(nodeHost(), backup);
  return missed.filter((one) => !known.has(digestsOf(one)[0]));
}

function describe(unlisted: readonly ListedRelease[]): string {
  return (
    `the store was closed during release ${unlisted.map(({ number }) => number).join(' and ')} of its set, which ` +
    'this set does not list, so its rows miss those defaults and renames. Run "memoir restore --store" into a new ' +
    'root folder, and start the program there. `stores.export` then makes a copy that any set can import'
  );
}
