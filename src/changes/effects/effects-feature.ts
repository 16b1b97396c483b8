import type { Erasures } from '../../log/erasure/erasures.js';
import type { StoreParts } from '../../core/store-parts.js';
import type { StoredMetadata } from '../../snapshots/encoding/stored-metadata.js';
import type { EventSettings } from '../../commands/events/events-feature.js';
import type { EnvironmentSettings } from './environment.js';
import { markMissedEvents, type EffectReleases, type NewerEffects } from './missed-events.js';
import { OutboxReader } from './outbox-reader.js';
import type { Outbox } from './outbox.js';

export interface EffectSettings {
  /** Undefined if the store has no effects. The outbox's tables are included in the store's table definitions. */
  readonly outbox: Outbox | undefined;
  /** True if the store imports past events: they cause no deliveries, and no effect runs. */
  readonly importing: boolean;
}

interface Outboxes {
  /** Undefined if the store has no effects. */
  readonly outbox: OutboxReader | undefined;
}

interface ReleaseSettings {
  /** Undefined if the store records no history. */
  readonly releases: EffectReleases | undefined;
}

type Needed = StoreParts & {
  readonly settings: EffectSettings & EnvironmentSettings & EventSettings & ReleaseSettings;
};
export type EffectParts = Needed & Outboxes & { readonly erasures: Erasures; readonly metadata: StoredMetadata };

/** Makes each transaction store the deliveries for its events in the outbox. */
export function addEffects({ settings, log, metadata, feed, views, transactions }: Needed): Outboxes {
  const { outbox, releases, environment } = settings;
  if (!settings.importing) {
    if (outbox !== undefined) transactions.hooks.add('storeEvents', (tx, changes) => outbox.record(tx, changes));
    if (settings.events.size > 0 && releases !== undefined)
      transactions.hooks.add('stamp', (tx) => tx.events && markMissedEvents(tx, tx.events, releases));
  }
  const newerEffects = (): NewerEffects => releases?.newerEffects() ?? new Map();
  return { outbox: outbox && new OutboxReader({ outbox, log, metadata, environment, feed, views, newerEffects }) };
}
