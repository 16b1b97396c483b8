// The file names of a log. Offsets are padded to 16 digits, enough for any offset, so that names sort by offset.

const DIGITS = 16;

/** The final names of memoir's temporary files. Matching them protects other programs' files with the same suffix. */
const FINAL_NAME = [
  /(?:log|snapshot|cut)-\d{16}\.avro|index-\d{16}(?:\.migrated)?|begin-[0-9a-f]{32}\.avro/.source,
  'clean|consumers|memoir-node|memoir-erased|memoir-agreement|backup-of|restored-from',
  /claim|set-releases|floor-\d{16}-[0-9a-f]{8}/.source,
].join('|');
const TEMPORARY_NAME = new RegExp(String.raw`^(?:(?:${FINAL_NAME})(?:\.[0-9a-f]{8})?|lock-[0-9a-f]{32})\.tmp$`);
const REPLACED_NAME = new RegExp(String.raw`^(${FINAL_NAME})\.replaced$`);

/** The suffix of a file that is still being written. */
export const TEMPORARY_SUFFIX = '.tmp';
/** On Windows, the suffix given to the old file while a rename replaces it. */
export const REPLACED_SUFFIX = '.replaced';
/** On Windows, a file gets a temporary name that begins with this before it is removed. */
export const REMOVED = 'removed';
/** The file that records a clean shutdown and the last entry. */
export const SHUTDOWN_MARKER = 'clean';
/** The file with the positions of named consumers. */
export const CONSUMERS = 'consumers';
/** A file that marks the folder of a node. */
export const NODE_MARK = 'memoir-node';
/** In the folder of a node, a file with a number that grows with each erasure. */
export const ERASURE_MARK = 'memoir-erased';
/** In the folder of a node, the file that says which members have diverged. */
export const AGREEMENT = 'memoir-agreement';
/** The names of a subfolder with another node's history: while old files are removed, then while new ones move in. */
export const REPLACING_HISTORY = 'history-replacing';
export const NEXT_HISTORY = 'history-next';
/** The file that says of which log a folder is a backup. */
export const BACKUP_RECORD = 'backup-of';
/** The file that says from which backup in S3 a folder was restored. */
export const RESTORE_RECORD = 'restored-from';
/** The file that stores the state of the folder's claim on a backup in S3. */
export const CLAIM_FILE = 'claim';
/** In a tenant's backup, the file that lists the releases of the tenant's set of stores. */
export const SET_RELEASES = 'set-releases';
/** A folder with a whole copy, which is replacing the files of a backup. */
export const NEXT_BACKUP = 'backup-next';
/** Marks an unfinished copy. The empty file looks like a damaged segment, so the folder cannot be opened as a log. */
export const UNFINISHED = segmentName(0);

export function segmentName(base: number): string {
  return `log-${padded(base)}.avro`;
}

/** @param isMigrated true for the index of the keys that migration steps give to rows */
export function indexName(base: number, isMigrated: boolean): string {
  return `index-${padded(base)}${isMigrated ? '.migrated' : ''}`;
}

export function snapshotName(offset: number): string {
  return `snapshot-${padded(offset)}.avro`;
}

/** The name of a reset's snapshot until all old files have been removed. `digest` identifies the reset. */
export function resetSnapshotName(digest: string): string {
  return `begin-${digest}.avro`;
}

/** The temporary name of a segment whose first entries were cut off, used until all older files are removed. */
export function cutName(base: number): string {
  return `cut-${padded(base)}.avro`;
}

/** The name of the empty file that records the oldest retained batch. */
export function floorName(offset: number, checksum: number): string {
  return `floor-${padded(offset)}-${(checksum >>> 0).toString(16).padStart(8, '0')}`;
}

export function floorsIn(names: readonly string[]): readonly (readonly [offset: number, name: string])[] {
  return numbered(names, /^floor-(\d{16})-[0-9a-f]{8}$/);
}

export function cutsIn(names: readonly string[]): readonly (readonly [offset: number, name: string])[] {
  return numbered(names, /^cut-(\d{16})\.avro$/);
}

export function resetSnapshotsIn(names: readonly string[]): readonly string[] {
  return names.filter((name) => /^begin-[0-9a-f]{32}\.avro$/.test(name));
}

export function temporaryFilesIn(names: readonly string[]): readonly string[] {
  return names.filter((name) => TEMPORARY_NAME.test(name) || isRemovedFile(name));
}

/** True if the file names show that a copy into the folder is in progress, or was interrupted. */
export function isUnfinishedCopy(names: readonly string[]): boolean {
  return names.includes(UNFINISHED) && !names.includes(NEXT_BACKUP);
}

/** Whether a folder with these files has batches or a snapshot, not counting an interrupted restore. */
export function hasLogFiles(names: readonly string[]): boolean {
  return !isUnfinishedCopy(names) && segmentsIn(names).length + snapshotsIn(names).length > 0;
}

export function isRemovedFile(name: string): boolean {
  return /^removed\.[0-9a-f]{8}\.tmp$/.test(name);
}

/** The files that are being replaced, by their names without the suffix. */
export function replacedFilesIn(names: readonly string[]): readonly string[] {
  return names.flatMap((name) => REPLACED_NAME.exec(name)?.[1] ?? []);
}

/** The names of segments with their first offsets, oldest first. */
export function segmentsIn(names: readonly string[]): readonly (readonly [offset: number, name: string])[] {
  return numbered(names, /^log-(\d{16})\.avro$/);
}

/** The names of snapshots with their offsets, oldest first. */
export function snapshotsIn(names: readonly string[]): readonly (readonly [offset: number, name: string])[] {
  return numbered(names, /^snapshot-(\d{16})\.avro$/);
}

/** The names of indexes with the first offsets of their segments, oldest first. */
export function indexesIn(names: readonly string[]): readonly (readonly [offset: number, name: string])[] {
  return numbered(names, /^index-(\d{16})(?:\.migrated)?$/);
}

function padded(offset: number): string {
  return String(offset).padStart(DIGITS, '0');
}

function numbered(names: readonly string[], pattern: RegExp): (readonly [number, string])[] {
  return names
    .flatMap((name): (readonly [number, string])[] => {
      const digits = pattern.exec(name)?.[1];
      return digits === undefined ? [] : [[Number(digits), name]];
    })
    .sort(([a], [b]) => a - b);
}
