import type { AnyEvent } from '../../log/batch.js';
import { missedSequence } from '../../txn/metadata/reserved-sequences.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { EventDefinition } from '../events/event.js';
import type { EffectDefinition } from './effect.js';

// An older release cannot store a delivery for a handler that it lacks: it may have no outbox at all. So each of its
// batches with such an event has a `missedSequence`, and the newer release adds the deliveries from the log.

/** By effect, the event types that only newer releases handle. */
export type NewerEffects = ReadonlyMap<string, ReadonlySet<string>>;

/** A sequence by which older releases mark the events of a type that an effect has missed. */
export interface MissedMark {
  readonly sequence: string;
  /** The name of the type in this release. */
  readonly type: string;
}

/** Marks a batch whose events only newer releases handle. */
export function markMissedEvents(tx: OpenTransaction, events: readonly AnyEvent[], newer: NewerEffects): void {
  for (const [effect, types] of newer) {
    for (const { type } of events) {
      if (!types.has(type)) continue;
      const sequence = missedSequence(effect, type);
      const first = tx.storedSequences.get(sequence) ?? 0;
      tx.recordSequence(sequence, first > 0 ? first : tx.offset);
    }
  }
}

/** The marks that older releases can have left for an effect. They may know a type by one of its aliases. */
export function marksOf(
  { name, handlers }: EffectDefinition,
  events: ReadonlyMap<string, EventDefinition>,
): readonly MissedMark[] {
  return [...handlers.keys()].flatMap((type) =>
    [type, ...events.get(type)!.aliases].map((known) => ({ sequence: missedSequence(name, known), type })),
  );
}
