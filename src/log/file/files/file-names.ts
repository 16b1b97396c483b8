// The file names of a log. Offsets are padded to 16 digits, enough for any offset, so that names sort by offset.

const DIGITS = 16;

/** The names that files get by a rename. Other programs may use the same suffixes as memoir, so these are checked. */
const FINAL_NAME = [
  /(?:log|snapshot|cut)-\d{16}\.avro|index-\d{16}(?:\.migrated)?|begin-[0-9a-f]{32}\.avro/.source,
  'clean|consumers|memoir-node|memoir-erased|backup-of|restored-from',
  'claim|set-releases',
].join('|');
const TEMPORARY_NAME = new RegExp(String.raw`^(?:(?:${FINAL_NAME})(?:\.[0-9a-f]{8})?|lock-[0-9a-f]{32})\.tmp$`);
const REPLACED_NAME = new RegExp(String.raw`^(${FINAL_NAME})\.replaced$`);

/** The suffix of a file that is still being written. */
export const TEMPORARY_SUFFIX = '.tmp';
/** On Windows, the suffix of a file while another one takes its name. */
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
/** A folder with the history of another node, while the old files are removed, and while its own are moved. */
export const REPLACING_HISTORY = 'history-replacing';
export const NEXT_HISTORY = 'history-next';
/** The file that says of which log a folder is a backup. */
export const BACKUP_RECORD = 'backup-of';
/** The file that says from which backup in S3 a folder was restored. */
export const RESTORE_RECORD = 'restored-from';
/** The file with what a folder knows of its claim on a backup in S3. */
export const CLAIM_FILE = 'claim';
/** In the backup of one of many stores, the file with the releases of its set. */
export const SET_RELEASES = 'set-releases';
/** A folder with a whole copy, which is replacing the files of a backup. */
export const NEXT_BACKUP = 'backup-next';
/** An empty file with this name is a damaged segment, so what a killed process leaves does not open as a log. */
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

/** The snapshot of a log that is being reset, until all old files have been removed; `digest` identifies the reset. */
export function resetSnapshotName(digest: string): string {
  return `begin-${digest}.avro`;
}

/** What is left of a segment whose first entries are deleted, until all older files have been removed. */
export function cutName(base: number): string {
  return `cut-${padded(base)}.avro`;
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

/** True for the files of a folder into which a copy is being made, or was when its process ended. */
export function isUnfinishedCopy(names: readonly string[]): boolean {
  return names.includes(UNFINISHED) && !names.includes(NEXT_BACKUP);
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
