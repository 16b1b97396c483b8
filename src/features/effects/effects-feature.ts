import type { Erasures } from '../../log/erasures.js';
import type { StoreParts } from '../../store/store-parts.js';
import { OutboxReader } from './outbox-reader.js';
import type { Outbox } from './outbox.js';

export interface EffectSettings {
  /** Undefined if the store has no effects. Its tables are among the definitions. */
  readonly outbox: Outbox | undefined;
}

interface Outboxes {
  /** Undefined if the store has no effects. */
  readonly outbox: OutboxReader | undefined;
}

type Needed = StoreParts & { readonly settings: EffectSettings };
export type EffectParts = Needed & Outboxes & { readonly erasures: Erasures };

/** Stores what is due for effects with each batch. */
export function addEffects({ settings: { outbox }, log, feed, views, transactions }: Needed): Outboxes {
  if (outbox !== undefined) transactions.hooks.add('storeEvents', (tx, changes) => outbox.record(tx, changes));
  return { outbox: outbox && new OutboxReader({ outbox, log, feed, views }) };
}
