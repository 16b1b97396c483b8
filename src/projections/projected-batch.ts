import { createBatch, type AnyBatch, type AnyChange } from '../log/batch.js';
import { withoutRecording } from '../log/batches/command-record.js';
import { NO_EVENTS } from '../log/format/batch-coder.js';

/** A background projection's batch: the source batch's offset, time, id and `meta`, its own changes, and no events. */
export function projectedBatch(
  source: AnyBatch,
  changes: readonly AnyChange[],
  sequences?: AnyBatch['sequences'],
): AnyBatch {
  const { offset, at, id, hasGeneratedId } = source;
  const meta = withoutRecording(source.meta);
  return createBatch({ offset, at, id, hasGeneratedId, meta, changes, events: NO_EVENTS, sequences });
}
