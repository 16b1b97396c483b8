// With the option `skipBackfill` of a node, a new or changed projection of the log is not built. It keeps the rows that
// it has, and applies from the moment at which its release first leads.

import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { newestStoredSchema } from '../../snapshots/encoding/log-history.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { keepReaders, markSkipped, refuseLostRows } from '../../projections/building/skip-backfill.js';
import { endRebuild } from '../../projections/projection-rebuilder.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';

/** @throws (rejects) `ProjectionStale` if the stored rows of such a projection do not fit its new definition */
export async function checkSkippedBackfills(settings: FullSettings, log: ReadableLog): Promise<void> {
  const written = settings.skipBackfill.length === 0 ? undefined : await newestStoredSchema(log);
  if (written === undefined) return;
  for (const definition of settings.projections)
    if (settings.skipBackfill.includes(definition.name) && definition.from === 'log')
      refuseLostRows(definition, { written, current: currentSchema(settings) });
}

/** Records each such projection as up to date, in a batch of its own, which readers take for its rebuild. */
export async function skipBackfills(parts: FullParts, writer: Pick<StoreWriter, 'commit'>): Promise<void> {
  const { settings, pending, transactions, log } = parts;
  if (log.head === 0) return;
  for (const definition of settings.projections.filter(({ name }) => settings.skipBackfill.includes(name))) {
    const { name, version } = definition;
    const state = { head: log.head + 1, sequences: pending.sequences };
    keepReaders(state, settings, [name], true);
    markSkipped(state, definition, settings);
    const changed = [...state.sequences].filter(([sequence, value]) => pending.sequences.get(sequence) !== value);
    if (changed.length === 0) continue;
    const record = (tx: OpenTransaction): readonly [] => {
      for (const entry of changed) tx.recordSequence(...entry);
      return [];
    };
    await writer.commit(() => endRebuild(parts, name, transactions.append(record, { projection: name, version })));
  }
}
