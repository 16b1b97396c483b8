import { rootIdentityOf, rootIdOf } from '../../codecs/schema-history/resolved-definition.js';
import type { SchemaRecord } from '../../codecs/schema-history/schema-history.js';
import type { AnyEvent } from '../../log/batch.js';
import { missedKey, recordMissedEvent, type MissedKey } from '../../log/system-catalog/missed-events.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { EffectDefinition } from './effect.js';

// An older release cannot store a delivery for a handler that it lacks: it may have no outbox at all. So each of its
// batches with such an event has a mark in the system catalog, and the newer release adds the deliveries from the log.

/** By effect, the event types that only newer releases handle. */
export type NewerEffects = ReadonlyMap<string, ReadonlySet<string>>;

/** What effects need to know about the history of a log. */
export interface EffectReleases {
  of(): SchemaRecord;
  newerEffects(): NewerEffects;
}

/** Identifies the system catalog entry in which older releases record that an effect missed events of a type. */
export interface MissedMark {
  readonly key: MissedKey;
  /** The name of the type in this release. */
  readonly type: string;
}

/** Marks a batch whose events only newer releases handle. */
export function markMissedEvents(tx: OpenTransaction, events: readonly AnyEvent[], releases: EffectReleases): void {
  for (const [effect, types] of releases.newerEffects()) {
    for (const { type } of events)
      if (types.has(type)) recordMissedEvent(tx, missedKey(effect, rootIdOf(type, 'events', releases.of().ids)));
  }
}

/** The missed-event marks that older releases may have set for an effect: one per id of each handled event type. */
export function marksOf({ name, handlers }: EffectDefinition, record: SchemaRecord | undefined): readonly MissedMark[] {
  return [...handlers.keys()].flatMap((type) => {
    const ids = (record && rootIdentityOf(type, 'events', record))?.ids ?? [];
    return ids.map((id) => ({ key: missedKey(name, id), type }));
  });
}
