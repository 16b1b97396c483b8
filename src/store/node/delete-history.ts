import { inFutureError } from '../../log/position.js';
import type { FullParts } from '../full-parts.js';
import type { FolderParts } from './open-folder.js';

/**
 * Deletes the batches and snapshots before an offset, even if consumers have not read them. The state just before it is
 * then reached backwards, from a later snapshot.
 *
 * @param index identifies the deletion: it grows with each one
 */
export async function deleteHistory(
  { parts, folder, log, queue, writer, consumers }: FolderParts,
  before: number,
  index: number,
): Promise<void> {
  parts.streams.checkOpen();
  if (before > parts.log.head + 1) throw inFutureError(parts.log, before);
  if (before <= 1) return;
  await writer.runExclusive(async (saveSnapshot) => {
    await queue.flush();
    // Save the consumers' positions first, or after a crash they could point into the deleted batches.
    await consumers.save();
    try {
      // Record the deletion before and after, so that a backup updated meanwhile accepts the gap and is redone later.
      await folder.recordDeletions(2 * index - 1);
      const [newest = -1] = await log.shelf.list();
      const needed = Math.min(before, parts.log.head);
      const isChanged = before > needed && parts.metadata.emptyNewest();
      if (isChanged || newest < needed) await saveSnapshot();
      if (before > parts.retained.retainedFrom) dropFromMemory(parts, before);
      await log.shelf.deleteBefore(needed);
      await queue.runExclusive(() => log.deleteBefore(before));
      await folder.recordDeletions(2 * index);
      parts.retained.archive?.forget();
    } catch (error) {
      // Fail the log: memory and files may disagree on what was deleted, until the next start.
      queue.handleLogFailure(error);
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
