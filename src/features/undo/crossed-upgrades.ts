import { rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import { hasName } from '../../codecs/schema-history/schema-history.js';
import type { AnyBatch } from '../../log/batch.js';
import { upgradedTables } from '../../log/system-catalog/upgrade-facts.js';
import { upgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import { MemoirError } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';

/**
 * An undo restores rows, but would not update the data that an upgrade has derived from them.
 *
 * @throws `Conflict` if an upgrade has written a batch, or has later read a table that the batch changed
 */
export function refuseCrossedUpgrade(
  { settings }: EncodingParts,
  tx: OpenTransaction,
  { offset, changes, meta }: AnyBatch,
): void {
  refuseUpgradeBatch(tx, offset, meta['upgrade']);
  for (const { upgrade, table, offset: upgradedAt } of upgradedTables(tx.storedSequences)) {
    if (upgradedAt <= offset) continue;
    const record = settings.releases?.of();
    const identities = record?.history.tables.filter((one) => hasName(one, table)) ?? [];
    const isRead = (name: string): boolean =>
      name === table || identities.some((one) => one === rootIdentityOf(name, 'tables', record!));
    // Assume a conflict if the table was dropped, since a decoded batch omits its changes to dropped tables.
    const isHidden = identities.some(({ dropped }) => dropped !== undefined);
    if (!isHidden && !changes.some((change) => isRead(change.table))) continue;
    const message =
      `batch ${offset} cannot be undone, because the upgrade ${upgrade} has read ${table} since, in batch ` +
      `${upgradedAt}: write the rows that you want back in a transaction`;
    throw new MemoirError('Conflict', message, { reason: 'UpgradeCrossed', offset, table });
  }
}

/**
 * Refuses to undo an upgrade's batch, since the upgrade would still count as done. Ignores a `meta.upgrade` that names
 * no recorded upgrade, because applications can use that property too.
 */
function refuseUpgradeBatch(tx: OpenTransaction, offset: number, upgrade: unknown): void {
  if (typeof upgrade !== 'string' || upgradeStatus(tx.storedSequences, upgrade) === undefined) return;
  const message =
    `batch ${offset} cannot be undone, because the upgrade ${upgrade} wrote it, and would not run again: ` +
    'write the rows that you want back in a transaction';
  throw new MemoirError('Conflict', message, { reason: 'UpgradeCrossed', offset });
}
