import { MemoirError, show } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { createWarning } from '../../../platform/warnings.js';
import type { ReadableLog } from '../../../log/byte-log.js';
import { offsetAtTime, sequencesOf, timeOfHead } from '../../../log/format/stored-entries.js';
import { inFutureError } from '../../../log/position.js';
import { incompleteRanges } from '../../../log/system-catalog/incomplete-ranges.js';
import type { FrozenLog } from './copy-contents.js';
import { earlierSnapshot } from './earlier-snapshot.js';
import { isLogOfNode } from '../upgrade/old-node-logs.js';
import { hasLostValues, schemaToKeep, snapshotsUpTo } from './later-releases.js';
import { missingStateError, usableSnapshots } from './verify-contents.js';

/** A log as it was at a past moment, without any later batches. */
export interface LogUntil extends FrozenLog {
  /** The projections that lack rows at the restored offset, because a later erasure removed those rows. */
  readonly staleProjections: readonly string[];
}

/** Where a restored log ends. */
export interface MomentReached {
  /** The offset of the last batch. */
  readonly head: number;
  /** The time of that batch. Absent if the log retains no batch. */
  readonly lastBatchAt?: Date;
}

export async function momentReached(log: Pick<ReadableLog, 'floor' | 'head' | 'read'>): Promise<MomentReached> {
  const time = await timeOfHead(log);
  return { head: log.head, ...(time !== undefined && { lastBatchAt: new Date(time) }) };
}

/** @throws (rejects) `OffsetInvalid`, `OffsetCompacted`, `OffsetInFuture`, `OptionInvalid`, `Damaged` */
export async function logUntil(
  { log, positions }: FrozenLog,
  at: number | Date,
  laterReleases?: 'keep' | 'forget',
  onWarning: (warning: MemoirError) => void = platform.onError,
): Promise<LogUntil> {
  const { lineage, floor, compactedBefore = 0, erasure, retention } = log;
  const usable = await usableSnapshots(log);
  const oldest = floor === 1 ? 0 : usable[0];
  if (oldest === undefined) throw missingStateError(log);
  const head = await offsetOfMoment(log, at);
  const isOfNode = await isLogOfNode(log);
  const choice = laterReleases ?? (isOfNode ? 'forget' : undefined);
  const kept = await schemaToKeep(log, head, choice);
  if (isOfNode && head < oldest && (await snapshotsUpTo(log, head, [oldest])).length === 0) {
    const message =
      `offset ${head} is before the oldest snapshot, and a release was activated in between: the offsets ` +
      `${oldest} to ${log.head} can be restored. Use an older backup, or copy rows from \`readAt\` of the node`;
    throw new MemoirError('OffsetCompacted', message, { requested: head, floor, head: log.head });
  }
  const earlier = head < oldest ? await stateBefore(log, oldest, head, choice) : undefined;
  // Omit the head's snapshot, and with 'forget' all but the oldest: a later release may have written them.
  const before = usable.filter((offset) => offset > oldest && offset < head);
  // Keep an old node's snapshots of releases up to the head: its activations have built projections without a batch.
  const newer = choice !== 'forget' ? before : isOfNode ? await snapshotsUpTo(log, head, before) : [];
  const snapshots = earlier ? [head] : usable.filter((offset) => offset === oldest || newer.includes(offset)).reverse();
  if (at instanceof Date && head === log.head) await warnIfEndsBefore(log, at, onWarning);
  return {
    log: {
      lineage,
      floor,
      // At an earlier moment, the history was not deleted yet.
      compactedBefore: compactedBefore <= head + 1 ? compactedBefore : undefined,
      head,
      erasure,
      retention,
      hasOlderFormat: log.hasOlderFormat,
      read: (from, to = head) => log.read(from, Math.min(to, head)),
      ...(kept !== undefined && { newestSchema: () => Promise.resolve(kept) }),
      shelf: { list: () => Promise.resolve(snapshots), open: async (offset) => earlier ?? log.shelf.open(offset) },
    },
    positions,
    staleProjections: await staleProjectionsAt(log, head),
  };
}

async function offsetOfMoment(log: ReadableLog, at: number | Date): Promise<number> {
  const isTime = at instanceof Date;
  if (isTime ? Number.isNaN(at.getTime()) : !Number.isSafeInteger(at) || at < 0)
    throw new MemoirError('OffsetInvalid', `at must be a whole number from 0 or a valid Date, got ${show(at)}`);
  const { floor, head } = log;
  const offset = isTime ? await offsetAtTime(log, at.getTime()) : at;
  if (offset > head) throw inFutureError(log, offset);
  if (offset >= (isTime ? floor : floor - 1)) return offset;
  const moment = isTime ? at.toISOString() : `offset ${at}`;
  const message = `the history does not reach back to ${moment}: the offsets ${floor - 1} to ${head} can be restored`;
  throw new MemoirError('OffsetCompacted', message, { requested: offset, floor, head });
}

/** Warns if the backup ends before `at`, since the source may have written more batches in between. */
async function warnIfEndsBefore(log: ReadableLog, at: Date, onWarning: (warning: MemoirError) => void): Promise<void> {
  const { head, lastBatchAt } = await momentReached(log);
  if (lastBatchAt === undefined || lastBatchAt >= at) return;
  const message =
    `the backup ends with batch ${head} at ${lastBatchAt.toISOString()}, before ${at.toISOString()}: ` +
    'if anything was written in between, restore a newer backup';
  onWarning(createWarning('MomentNotReached', { head }, message));
}

/** Builds a snapshot for an offset that precedes the oldest stored snapshot. */
async function stateBefore(log: ReadableLog, oldest: number, offset: number, choice: unknown): Promise<Uint8Array> {
  const { floor, head } = log;
  const refusal = (cause: string): MemoirError => {
    const message =
      `offset ${offset} is before the oldest snapshot, and a release in between has ${cause}: the offsets ${oldest} ` +
      `to ${head} can be restored. With the newest program, \`store.fork({ at })\` and its \`save\` reach the ` +
      'others, unless a projection from the log would have to be rebuilt';
    return new MemoirError('OffsetCompacted', message, { requested: offset, floor, head });
  };
  const { bytes, lostProjections } = await earlierSnapshot(log, oldest, offset).catch((error: unknown) => {
    const isMigrated = error instanceof MemoirError && error.code === 'SchemaIncompatible';
    throw isMigrated ? refusal(`a migration step for the table ${error.table}`) : error;
  });
  if (choice !== 'forget') return bytes;
  if (await hasLostValues(log, offset, bytes))
    throw refusal('dropped or migrated values, which cannot be brought back');
  if (lostProjections.length > 0)
    throw refusal(`changed the tables of the projection ${lostProjections[0]}, whose old rows are gone`);
  return bytes;
}

async function staleProjectionsAt(log: ReadableLog, offset: number): Promise<readonly string[]> {
  const names = new Set<string>();
  for await (const entry of log.read(offset + 1)) {
    for (const { projection, from, to } of incompleteRanges(sequencesOf(entry)))
      if (from <= offset && offset <= to) names.add(projection);
  }
  return [...names];
}
