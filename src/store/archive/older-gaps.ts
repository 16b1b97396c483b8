import type { SchemaRange } from '../../log/stored/indexed-log.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullParts } from '../full-parts.js';
import { EntryDecoders } from './entry-decoders.js';
import type { ArchivedLog } from './log-archive.js';
import { SEARCHED_BATCHES_MAX } from './older-discontinuities.js';

/**
 * Records where the batches that recovery does not load were written without a projection. Only their schemas are read,
 * and the first batches after such a gap.
 */
export async function addOlderGaps(
  parts: Pick<FullParts, 'projectionPast' | 'settings' | 'engine'>,
  log: ArchivedLog,
  firstLoaded: number,
): Promise<void> {
  const { projectionPast, settings } = parts;
  if (settings.projections.length === 0) return;
  const decoders = new EntryDecoders(parts);
  const findRebuilds = async ({ from, to }: SchemaRange): Promise<void> => {
    for await (const entry of log.read(from, Math.min(to, firstLoaded - 1, from + SEARCHED_BATCHES_MAX))) {
      projectionPast.addBatch(decoders.decodeAsWritten(entry));
      if (!projectionPast.needsBatches) return;
    }
  };
  for (const range of log.schemas?.() ?? []) {
    if (range.from >= firstLoaded) return;
    projectionPast.addSchema(decoders.schemaOf(range.schema).written, decoders.current, range.from);
    if (!projectionPast.needsBatches) continue;
    await findRebuilds(range).catch((error: unknown) => {
      // Unreadable batches must not prevent opening. A later read of them reports the error.
      if (!(error instanceof MemoirError)) throw error;
    });
  }
}
