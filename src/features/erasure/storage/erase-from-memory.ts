import { freezePlain } from '../../../codecs/values/plain-data.js';
import type { AnyBatch } from '../../../log/batch.js';
import { MemoirError } from '../../../platform/errors.js';
import { erasesOf } from '../../../log/erasure-batch.js';
import { streamIndexOf } from '../../events/stream-index.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { ErasurePlan, StoreErasure } from '../targets/erasure-plan.js';
import { Scrubber } from '../scrubbing/scrubber.js';

const ROWS_ADDED = { insert: 1, update: 0, delete: -1 } as const;

/** One erasure that does what the scrubbers do, in their order. */
export function erasureOf(scrubbers: readonly Scrubber[]): StoreErasure {
  return {
    batch: (batch) => scrubbers.reduce((left, scrubber) => scrubber.batch(left), batch),
    meta: (meta) => scrubbers.reduce((left, scrubber) => scrubber.meta(left), meta),
    text: (text) => scrubbers.reduce((left, scrubber) => scrubber.text(left), text),
    plans: () => scrubbers.map(({ committed }) => committed),
  };
}

/**
 * Erases values from the batches and states that a store has in memory, step by step. Past states are rebuilt from the
 * batches when they are read again. Open views keep what they show.
 *
 * @param offset the batch that has erased them from the present state
 */
export function* eraseFromMemory(parts: ErasureParts, scrubber: Scrubber, offset: number): Generator<undefined> {
  const { log, retention, reconstruction, allMetadata, settings } = parts;
  const batch = (old: AnyBatch): AnyBatch => {
    const changed = scrubber.batch(old);
    if (changed !== old && settings.development) freezePlain(changed);
    return changed;
  };
  yield* log.erase(batch, scrubber.mayChange);
  const isGone = (name: string): boolean => scrubber.hasText(name);
  streamIndexOf(log).remove(isGone);
  settings.skippedEvents.forget(isGone);
  for (const metadata of allMetadata) metadata.erase(batch, isGone);
  retention.eraseBefore(offset);
  reconstruction.forget();
  while (retention.needsMaintenance) {
    retention.maintain();
    yield undefined;
  }
}

/** Applies a batch to a replica. If it is that of an erasure, erases the same values there. @throws `LineageChanged` */
export function applyToReplica(parts: ErasureParts, batch: AnyBatch, apply: () => void): void {
  const plan = erasesOf(batch)?.old as ErasurePlan | undefined;
  if (plan === undefined) {
    refuseMissedErasure(parts, batch);
    return apply();
  }
  const scrubber = Scrubber.of({ plan, offset: batch.offset }, parts);
  const end = parts.erasures.begin(erasureOf([scrubber]));
  try {
    apply();
    for (const _ of eraseFromMemory(parts, scrubber, batch.offset));
  } finally {
    end(parts.log.head >= batch.offset);
  }
}

/**
 * Throws if a replica still has a row that the batch erases. The batch names the row only while it is new, so a replica
 * that gets it later cannot know which one it is.
 */
function refuseMissedErasure({ engine, log }: ErasureParts, batch: AnyBatch): void {
  const erases = erasesOf(batch);
  if (erases === undefined) return;
  for (const [name, rows] of Object.entries({ ...erases.others, [erases.table]: erases.rows })) {
    const changes = batch.changes.filter(({ table }) => table === name);
    const added = changes.reduce((sum, { kind }) => sum + ROWS_ADDED[kind], 0);
    const table = engine.tables.get(name);
    if (rows === undefined || table === undefined || table.rowCountAt(Infinity) + added === rows) continue;
    const message =
      `a row of ${name} was erased before this replica had batch ${batch.offset}, which no longer says which one: ` +
      'restore a snapshot of the source';
    throw new MemoirError('LineageChanged', message, { table: name, offset: batch.offset, lineage: log.lineage });
  }
}
