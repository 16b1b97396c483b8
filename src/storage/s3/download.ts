import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { avro } from '../../codecs/avro/avro-codec.js';
import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { MemoirError } from '../../platform/errors.js';
import { createWarning } from '../../platform/warnings.js';
import { completeBackup } from '../file/backup/backup-record.js';
import { checkMissedReleases } from '../file/backup/missed-releases.js';
import { refuseRoot } from '../file/backup/set-releases.js';
import { stageCopy } from '../file/backup/staged-copy.js';
import { fillFolder, type CopyKind } from '../file/backup/write-folder.js';
import { toMemoirError } from '../file/files/file-errors.js';
import { hasLogFiles } from '../file/files/file-names.js';
import { listIfExists, type Disk } from '../file/host/disk.js';
import type { Host } from '../file/host/host.js';
import { nodeHost } from '../file/host/node-host.js';
import { summarizeLog } from '../file/log-summary.js';
import { isDamage } from '../file/node/node-snapshots.js';
import type { LogReport } from '../file/repair/verify.js';
import { decodePositions } from '../../log/format/consumer-positions.js';
import type { BackupState } from './backup-state.js';
import { sequenceOf } from './blobs.js';
import { keysOf, readBackup } from './head.js';
import type { ObjectStore } from './object-store.js';
import { markRestored, type RestoreRecord } from './restore-record.js';
import { StoredGeneration, type GenerationChoice } from './stored-generation.js';

interface DownloadChoice extends GenerationChoice {
  /** Called if a tenant that is restored as a single store has missed releases. It can throw to cancel the restore. */
  readonly onMissedReleases?: ((warning: Error) => void) | undefined;
  /** Called if the generation has the data of a node that has diverged from its cluster. */
  readonly onDiverged?: ((warning: MemoirError) => void) | undefined;
}

export interface Download {
  readonly report: LogReport;
  readonly record: RestoreRecord;
}

/**
 * Restores a generation into an empty folder, which opens only once it is complete and verified. Returns undefined if
 * the prefix has no backup.
 *
 * @param kind `backup` also records the source log in the folder, which a repair needs
 * @throws (rejects) `LogNotEmpty`, `LogLocked`, `LogRefused`, `Damaged`, `FormatUnknown`, `OptionInvalid`
 */
export async function downloadBackup(
  host: Host,
  store: ObjectStore,
  dir: string,
  choice: DownloadChoice = {},
  kind: CopyKind = 'restore',
): Promise<Download | undefined> {
  let commit = await readBackup(store);
  if (commit === undefined) return undefined;
  for (;;) {
    try {
      const log = new StoredGeneration(store, commit.state, choice);
      if (choice.onMissedReleases !== undefined) await checkMissedReleases(log, log.releases, choice.onMissedReleases);
      const { divergedAt } = log.generation;
      if (divergedAt !== undefined) choice.onDiverged?.(divergedWarning(store, divergedAt));
      return await writeGeneration(host, commit.state, log, { dir, kind, codecs: [avro, json] });
    } catch (error) {
      const key = (isDamage(error) ? error.file?.replace(`${store.url}/`, '') : undefined) ?? '';
      if (sequenceOf(key) === undefined) throw toMemoirError(error, `cannot copy ${store.url} to ${dir}`);
      // Retry from the newer commit if retention or an erasure has deleted the object during the download.
      const newer = await readBackup(store);
      if (newer === undefined || keysOf(newer).has(key)) throw error;
      commit = newer;
    }
  }
}

function divergedWarning({ url }: ObjectStore, index: number): MemoirError {
  const message = `${url} has the data of a node that has diverged from its cluster at entry ${index}`;
  return createWarning('NodeDiverged', {}, message);
}

interface Target {
  readonly dir: string;
  /** After a `handover`, the folder is the same log, not a copy. */
  readonly kind: CopyKind | 'handover';
  readonly codecs: readonly ByteCodec[];
  /** Gets the verified copy. If it rejects, the folder stays empty. */
  readonly beforePublishing?: (staged: string) => Promise<void>;
}

export async function writeGeneration(
  host: Host,
  { id }: BackupState,
  log: StoredGeneration,
  { dir, kind, codecs, beforePublishing }: Target,
): Promise<Download> {
  const { number, consumers } = log.generation;
  const positions = decodePositions(new TextEncoder().encode(consumers))!;
  // Create the folder first. The copy is then staged inside it, where the next attempt cleans up after a crash.
  await host.disk.makeDir(dir);
  return stageCopy(host, dir, async (staged) => {
    const settings = { host, codecs, isSuccessor: kind === 'handover' };
    const report = await fillFolder(settings, { log, positions, releases: log.releases }, staged);
    const record = { backup: id, generation: number, head: report.head, lineage: report.lineage };
    if (kind === 'backup') await completeBackup(host.disk, staged, log.generation);
    if (kind === 'restore') await markRestored(host.disk, staged, record);
    await beforePublishing?.(staged);
    return { report: { ...report, dir }, record };
  });
}

/**
 * Downloads a backup into a temporary folder, for a restore that reads one. Undefined if the prefix has no backup.
 *
 * @param restore returns the folder that it has created, unless it restores to a database
 */
export async function restoreThroughFolder<A extends { readonly dir: string | undefined }>(
  store: ObjectStore,
  choice: DownloadChoice,
  restore: (copy: string) => Promise<A>,
): Promise<A | undefined> {
  const host = nodeHost();
  return withTemporaryFolder(async (copy) => {
    const download = await downloadBackup(host, store, copy, choice);
    if (download === undefined) return undefined;
    const restored = await restore(copy);
    if (restored.dir === undefined) return restored;
    // After a crash at this point, the folder is complete, but can only be backed up as a new generation.
    const { head, lineage } = await summarizeLog(host, restored.dir);
    await markRestored(host.disk, restored.dir, { ...download.record, head, lineage });
    return restored;
  });
}

/** Runs `use` with a temporary folder that only the current OS user can read, and removes the folder afterwards. */
export async function withTemporaryFolder<A>(use: (dir: string) => Promise<A>): Promise<A> {
  const dir = await mkdtemp(join(tmpdir(), 'memoir-download-'));
  try {
    return await use(dir);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Whether a folder has a log, not counting an interrupted restore. Rejects for an unreadable or multi-store folder. */
export async function hasData(disk: Disk, dir: string): Promise<boolean> {
  const names = await listIfExists(disk, dir);
  refuseRoot(dir, names);
  return hasLogFiles(names);
}
