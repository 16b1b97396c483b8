import type { NamedConsumers } from '../../changes/consumers/named-consumers.js';
import { inFutureError } from '../../log/position.js';
import type { FullParts } from '../full-parts.js';
import type { DurableWriter } from '../writers/durable-writer.js';
import type { SwappableLog } from './swappable-log.js';

interface DeletionParts {
  readonly parts: FullParts;
  readonly log: SwappableLog;
  readonly writer: DurableWriter;
  readonly consumers: NamedConsumers;
}

export interface Deletion {
  /** Identifies the deletion: it grows with each one. */
  readonly index: number;
  /** The oldest batch that stays. */
  readonly offset: number;
  /** The oldest snapshot that may stay, if earlier ones have results that the deletion has removed from the state. */
  readonly cleanFrom?: number | undefined;
}

/**
 * Deletes the batches and snapshots before an offset, even if consumers have not read them. The state just before it is
 * then reached backwards, from a later snapshot.
 */
export async function deleteHistory(
  { parts, log, writer, consumers }: DeletionParts,
  { index, offset: before, cleanFrom = 0 }: Deletion,
): Promise<void> {
  parts.streams.checkOpen();
  if (before > parts.log.head + 1) throw inFutureError(parts.log, before);
  if (before <= 1) return;
  await writer.runExclusive(async (saveSnapshot) => {
    await log.flush();
    // Save the consumers' positions first, or after a crash they could point into the deleted batches.
    await consumers.save();
    try {
      // Record the deletion before and after, so that a backup updated meanwhile accepts the gap and is redone later.
      await log.files.recordDeletions(2 * index - 1);
      const [newest = -1] = await log.shelf.list();
      const needed = Math.min(Math.max(before, cleanFrom), parts.log.head);
      const isChanged = before > needed && parts.metadata.emptyNewest();
      if (isChanged || newest < needed) await saveSnapshot();
      if (before > parts.retained.retainedFrom) dropFromMemory(parts, before);
      if (cleanFrom > before) evictResults(parts, needed);
      await log.shelf.deleteBefore(needed);
      await log.runExclusive(() => log.folder.deleteBefore(before));
      await log.files.recordDeletions(2 * index);
      parts.retained.archive?.forget();
    } catch (error) {
      // Fail the log: memory and files may disagree on what was deleted, until the next start.
      log.fail(error);
      throw error;
    }
  });
}

function dropFromMemory({ log, retention, reconstruction }: FullParts, before: number): void {
  retention.releaseBefore(before);
  if (before > log.floor) log.truncateBefore(before);
  retention.times.trim();
  retention.eraseBefore(before - 1);
  retention.trim();
  reconstruction.forget();
}

/**
 * Until an offset, the states in memory have the deleted results, and so have the batches that replace them. They are
 * read from the folder from now on.
 */
function evictResults({ log, metadata, retention, reconstruction }: FullParts, offset: number): void {
  const { windowStart, isLogReadable } = retention;
  if (!isLogReadable && offset > windowStart)
    for (const batch of log.read(windowStart, offset - 1)) metadata.rememberEvicted(batch);
  retention.evictedBefore = Math.max(retention.evictedBefore, offset);
  retention.eraseBefore(Math.max(retention.oldestInMemory, offset - 1));
  retention.trim();
  reconstruction.forget();
}
