import { firstNeededBatch, laggingConsumers } from 'memoir/internal/avro';
import { fileLog, type CompactedLog } from 'memoir/log/file';

import { formatBytes } from '../output/byte-size.js';
import { loadDefinitions } from '../data/definitions.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import type { Folder } from '../data/folder.js';
import { locate, type DataOptions } from '../data/locate.js';
import type { WritingStore } from '../data/stored-log.js';
import { rangeText } from '../output/log-facts.js';
import { printable, type Terminal } from '../output/terminal.js';
import { PostgresLog } from '../postgres/postgres-log.js';
import { claimStore } from '../stores/claim-store.js';

interface Options extends DataOptions {
  readonly keep: number;
  readonly ignoreConsumers?: boolean;
  readonly json?: boolean;
}

/** A log keeps two snapshots, in case that one is damaged. */
const SNAPSHOTS_KEPT = 2;

export async function runCompact(terminal: Terminal, data: string, options: Options): Promise<void> {
  const { json = false } = options;
  const stored = await locate(data, options);
  const before = await sizeOf(stored);
  const compacting =
    stored instanceof PostgresLog ? compactPostgres(data, stored, options) : compactFolder(data, stored, options);
  const heldBy = await compacting.catch((error: unknown) => {
    if (!isMemoirError(error) || error.reason !== 'SnapshotMissing') throw error;
    const advice =
      options.definitions === undefined
        ? 'pass --definitions, and one is saved first'
        : 'make room on the disk for one';
    throw new Failure(EXIT.usage, `${stored.label} has no intact snapshot, so every batch is needed: ${advice}`);
  });
  const remedy = stored instanceof PostgresLog ? '"memoir consumers" removes it' : '--ignore-consumers deletes it';
  for (const name of heldBy) terminal.warn(printable(`memoir: kept what the consumer ${name} has not read. ${remedy}`));
  const { floor, head } = await stored.inspect();
  const bytes = await sizeOf(stored);
  const reason = whyNothingIsFreed(stored, { floor, head, heldBy }, options);
  if (bytes >= before) terminal.warn(`memoir: nothing was freed, because ${reason}`);
  if (json) return await terminal.write(`${JSON.stringify({ floor, head, before, bytes })}\n`);
  const sizes = `${formatBytes(bytes)} instead of ${formatBytes(before)}`;
  await terminal.write(`${stored.label} has ${rangeText({ floor, head })}, and ${sizes}\n`);
}

function whyNothingIsFreed(
  stored: Folder | PostgresLog,
  { floor, head, heldBy }: Required<CompactedLog>,
  { keep, definitions }: Options,
): string {
  if (heldBy.length > 0) return 'consumers have not read the old batches';
  if (floor <= head - keep) {
    const advice =
      definitions === undefined ? 'With --definitions, a new one is saved first' : 'They go after the next one';
    return `the batches from ${floor} on are needed in case the newest snapshot gets damaged. ${advice}`;
  }
  if (floor === 1) return `there are only ${head} batches, and --keep is ${keep}`;
  return stored instanceof PostgresLog
    ? 'the old batches were deleted already, or PostgreSQL has yet to reuse their space'
    : 'the old batches were deleted already, or share a file with batches that stay';
}

async function sizeOf(stored: Folder | PostgresLog): Promise<number> {
  return stored instanceof PostgresLog ? stored.existing.size() : (await stored.inspect()).bytes!;
}

/** Returns the names of the consumers that need more batches than `keep`. */
async function compactPostgres(data: string, stored: PostgresLog, options: Options): Promise<readonly string[]> {
  const { keep, definitions } = options;
  if (options.ignoreConsumers === true)
    throw new Failure(EXIT.usage, '--ignore-consumers is for folders: use "memoir consumers" to remove one');
  await using _claim = await claimStore(data, options);
  if (definitions !== undefined) await saveSnapshot(await stored.openToWrite(await loadDefinitions(definitions)));
  const log = await stored.join();
  try {
    const positions = (await log.positions?.load()) ?? [];
    await log.compact(await firstNeededBatch(log, positions, keep));
    // Later ones are checkpoints of the batches that are left.
    await log.shelf.prune(log.floor - 1, SNAPSHOTS_KEPT);
    return laggingConsumers(log, positions, keep);
  } finally {
    await log.close();
  }
}

/** Returns the same as `compactPostgres`. */
async function compactFolder(data: string, folder: Folder, options: Options): Promise<readonly string[]> {
  const { keep, definitions, ignoreConsumers } = options;
  const removeFiles = async (): Promise<readonly string[]> =>
    (await fileLog({ dir: folder.dir }).compact({ keep, ignoreConsumers })).heldBy ?? [];
  const claimAndCompact = async (): Promise<readonly string[]> => {
    await using _claim = await claimStore(data, options);
    if (definitions !== undefined) await compactWith(definitions, folder, keep);
    // This follows the store's own work, too, since a store leaves obsolete files for a minute.
    return await removeFiles();
  };
  try {
    return await claimAndCompact();
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    // A claim and a snapshot need space. This step needs none, and frees some.
    const heldBy = await removeFiles();
    return definitions === undefined ? heldBy : await claimAndCompact();
  }
}

function isDiskFull(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || code === 'EDQUOT' || isDiskFull(error.cause);
}

/** Saves a snapshot, after which the store itself deletes what it does not need. */
async function compactWith(module: string, { dir, ofSet }: Folder, keep: number): Promise<void> {
  const { library, toWrite } = await loadDefinitions(module);
  // The limit applies this once.
  const log = { ...library.files.fileLog({ dir }), runsEffects: false, recordsRetention: false };
  const opened = await log.open();
  await opened.close();
  // `retain` keeps the checkpoints of what is left, but would lift the bound of a folder that has one.
  const limit = opened.history === 'all' ? { retain: { batches: keep } } : { keep: { batches: keep } };
  await saveSnapshot(await library.memoir.openStore({ ...toWrite, log: { ...log, ...ofSet }, ...limit }));
}

/** Also closes the store. */
async function saveSnapshot(store: WritingStore): Promise<void> {
  try {
    await store.saveSnapshot();
  } finally {
    await store.close();
  }
}
