import { freezePlain } from '../../../codecs/values/plain-data.js';
import type { AnyBatch } from '../../../log/batch.js';
import { guardBatch } from '../../../log/batches/defensive-copies.js';
import { erasesOf } from '../../../log/erasure/erasure-batch.js';
import { streamIndexOf } from '../../events/stream-index.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { ErasurePlan, StoreErasure } from '../targets/erasure-plan.js';
import { Redactor } from '../redacting/redactor.js';
import { refuseMissedErasure } from './missed-erasure.js';

/** One erasure that does what the redactors do, in their order. */
export function erasureOf(redactors: readonly Redactor[]): StoreErasure {
  return {
    batch: (batch) => redactors.reduce((left, redactor) => redactor.batch(left), batch),
    meta: (meta) => redactors.reduce((left, redactor) => redactor.meta(left), meta),
    text: (text) => redactors.reduce((left, redactor) => redactor.text(left), text),
    plans: () => redactors.map(({ committed }) => committed),
  };
}

/**
 * Erases values from the batches and states that a store has in memory, step by step. Past states are rebuilt from the
 * batches when they are read again. Open views keep what they show.
 *
 * @param offset the batch that has erased them from the present state
 */
export function* eraseFromMemory(parts: ErasureParts, redactor: Redactor, offset: number): Generator<undefined> {
  const { log, retention, reconstruction, allMetadata, settings } = parts;
  const batch = (old: AnyBatch): AnyBatch => {
    const changed = redactor.batch(old);
    if (changed === old) return old;
    if (settings.development) freezePlain(changed, settings.rules.readOnlyDates);
    else guardBatch(changed, settings.rules);
    return changed;
  };
  yield* log.erase(batch, redactor.mayChange);
  const isGone = (name: string): boolean => redactor.places.losesStream(name);
  streamIndexOf(log).remove(isGone);
  settings.skippedEvents.forget(isGone);
  for (const metadata of allMetadata) metadata.erase(batch, isGone, (id) => redactor.places.id(id));
  retention.eraseBefore(offset);
  reconstruction.forget();
  parts.deciderStates.clear();
  while (retention.needsMaintenance) {
    retention.maintain();
    yield undefined;
  }
}

/** Applies a batch to a replica. If it is that of an erasure, erases the same values there. @throws `LineageChanged` */
export function applyToReplica(parts: ErasureParts, batch: AnyBatch, apply: () => void): void {
  const plan = erasesOf(batch)?.old as ErasurePlan | undefined;
  // A plan without `eraseIn` has replaced texts in ways that this code cannot repeat.
  if (plan?.eraseIn === undefined) {
    refuseMissedErasure(parts, batch);
    return apply();
  }
  const redactor = Redactor.of({ plan, offset: batch.offset }, parts);
  const end = parts.erasures.begin(erasureOf([redactor]));
  try {
    apply();
    for (const _ of eraseFromMemory(parts, redactor, batch.offset));
  } finally {
    end(parts.log.head >= batch.offset);
  }
}
