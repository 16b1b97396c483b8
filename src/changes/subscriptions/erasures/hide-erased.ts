// Keeps erased values out of `changes`, `follow` and `consume`.
// See src/corrections/erasure/README.md#streams-and-subscriptions.

import { convertsRowsOf } from '../../../codecs/evolution/converted-tables.js';
import type { AnyBatch } from '../../../log/batch.js';
import { batchForCaller } from '../../../log/batches/defensive-copies.js';
import type { AnyFilter } from '../../../log/streams/change-filter.js';
import type { StreamGuard } from '../../../log/streams/stream-guard.js';
import { detached } from '../../../platform/async/async-context.js';
import { ignoreRejection } from '../../../platform/async/promises.js';
import type { SubscriptionParts } from '../subscription-parts.js';
import { hasErasedRows, withoutOldRow } from './erased-changes.js';
import { LOAD_ADVICE, Selection } from '../selection.js';

export function erasureGuard(parts: () => SubscriptionParts): StreamGuard {
  return {
    hasErasedRows: (batch) => hasErasedRows(parts(), batch),
    hide: (selected, whole) => hide(parts(), selected, whole),
    // The read fails if the store closes or deletes the batch meanwhile, which is no fault of the stream.
    checkMigrations: (...reader) => detached(() => ignoreRejection(warnOfMigrations(parts(), ...reader))),
  };
}

function hide(parts: SubscriptionParts, selected: AnyBatch, whole: AnyBatch): AnyBatch {
  const { erasures, settings } = parts;
  const changes = selected.changes.map((change) => withoutOldRow(parts, change));
  // The `meta` that the caller of `erase` has passed can name the person, too.
  return batchForCaller({ ...selected, meta: erasures.redacted(whole).meta, changes }, settings);
}

async function warnOfMigrations(parts: SubscriptionParts, last: number, filter: AnyFilter, reader: string) {
  const { settings, logKind } = parts;
  const { tables } = new Selection(parts, filter, reader);
  const hasOtherReleases = (settings.releases?.of().history.releases.length ?? 0) > 1;
  // A reader that filters by `kinds` cannot be keeping a copy.
  if (!hasOtherReleases || tables.length === 0 || filter.kinds !== undefined) return;
  const mapping = await logKind.stored?.().schemaOfState(last);
  if (mapping === undefined) return;
  for (const table of tables.filter((name) => convertsRowsOf(mapping, name))) {
    const message = (): string =>
      `${reader} resumes after batch ${last}, and a later release has changed the rows of ${table} without a batch, ` +
      `so an older copy is now wrong. ${LOAD_ADVICE}. If the reader keeps no copy, pass \`erasures: 'handled'\``;
    settings.warn('CopyOutdated', { path: reader, table, offset: last }, message);
  }
}
