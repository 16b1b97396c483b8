// A replica applies batches as they are, and gets the rows of projections from them. This check warns if it cannot.

import type { AnyBatch } from '../../log/batch.js';
import type { FullParts } from '../full-parts.js';

const ADVICE = 'A replica neither folds nor migrates. To keep a log for later releases, use `openStore`';

/**
 * Call after the batch is applied.
 *
 * @param known an offset that the writer has reached. The versions before it may be those of an earlier release
 */
export function warnOfStaleRows(parts: FullParts, batch: AnyBatch, known: number): void {
  const { projector, settings, metadata, log } = parts;
  const { offset, sequences } = batch;
  // Only a batch with sequences can change the recorded versions.
  const isDue = offset >= known && (sequences !== undefined || offset <= Math.max(known, log.origin + 1));
  if (projector === undefined || !isDue) return;
  for (const { name: projection } of projector.stale(metadata.sequences))
    settings.warn('VersionDiffers', { projection, offset }, () => otherWriterMessage(projection, offset));
}

function otherWriterMessage(projection: string, offset: number): string {
  return (
    `as of batch ${offset}, the log lacks the projection ${projection}, or has another version, so this replica ` +
    'does not have the rows of its own version. If the writer has that version by now, the batch of its rebuild ' +
    `brings them. Otherwise, give both the same definitions. ${ADVICE}`
  );
}
