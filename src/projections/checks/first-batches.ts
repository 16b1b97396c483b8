import type { AnyBatch } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';
import { CheckFold } from './check-fold.js';
import { hasInput, type ProjectionDefinition } from '../definition/projection.js';
import type { ProjectionParts } from '../projections-feature.js';

/** A pipeline is checked after these numbers of batches with input for it. Each check starts at the first batch. */
const CHECKED_AFTER = [2, 4, 8, 16];

/** These bound the time that a check adds to a commit. Items are row changes and events. */
const OFFSET_MAX = 1000;
const ITEMS_MAX = 5000;

/** In development, warns of pipelines whose operators keep state, if the first batches of a new log reveal that. */
export function checkFirstBatches(parts: ProjectionParts): void {
  const { settings, log, feed, projector } = parts;
  if (!settings.development || log.head > 0 || !settings.projections.some(isPipeline)) return;
  const counts = new Map<string, number>();
  let items = 0;
  const deliver = (batch: AnyBatch): void => {
    items += batch.changes.length + batch.events.length;
    if (batch.offset > OFFSET_MAX || items > ITEMS_MAX || log.floor > 1) return stop();
    for (const definition of projector!.definitionsAt(batch.offset)) {
      if (!isPipeline(definition) || !hasInput(definition, batch)) continue;
      const count = (counts.get(definition.name) ?? 0) + 1;
      counts.set(definition.name, count);
      if (CHECKED_AFTER.includes(count)) warnOfHiddenState(parts, definition, batch.offset);
    }
  };
  const stop = feed.add({ deliver, reset: () => counts.clear(), end: () => {} });
}

function isPipeline({ pipeline }: ProjectionDefinition): boolean {
  return pipeline?.scope === 'batch';
}

function warnOfHiddenState(parts: ProjectionParts, definition: ProjectionDefinition, last: number): void {
  const { transactions, log, settings } = parts;
  try {
    using fold = new CheckFold(definition, parts, { copiesSources: true, findsHiddenState: true });
    transactions.forbidDuring(() => fold.add(log.read(1, last)));
  } catch (error) {
    if (!(error instanceof MemoirError)) throw error;
    // Other errors do not indicate hidden state: an erasure may have removed a row that the operators read.
    if (error.reason !== 'HiddenState') return;
    settings.warn('HiddenState', { projection: definition.name, offset: error.offset! }, () => error.message);
  }
}
