import type { Releases } from '../../codecs/schema-history/releases.js';
import type { StoreParts } from '../../core/store-parts.js';
import { recordUpgradeFacts } from '../../log/system-catalog/upgrade-facts.js';
import { setUpgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import type { RebuilderParts } from '../../projections/projection-rebuilder.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { ExpiryParts } from '../../constraints/expiry/expiry-feature.js';
import type { ReferenceParts } from '../../constraints/references/references-feature.js';
import type { ReleaseOrderSettings } from '../release-order/release-order-feature.js';
import type { UpgradeDefinition } from './upgrade.js';
import type { PastStateParts } from '../../history/past-states-feature.js';

export interface UpgradeSettings extends Pick<ReleaseOrderSettings, 'releaseOrder'> {
  readonly upgrades: readonly UpgradeDefinition[];
  readonly isStored: boolean;
  /** Undefined only in a state machine, which has no upgrades. */
  readonly releases: Releases | undefined;
}

type Needed = StoreParts & { readonly settings: UpgradeSettings };
export type UpgradeParts = PastStateParts & RebuilderParts & ReferenceParts & ExpiryParts & Needed;

/** A new store has nothing to upgrade, so its first batch records the upgrades as done. */
export function addUpgrades({ transactions, settings: { upgrades, releases } }: Needed): void {
  if (upgrades.length === 0) return;
  transactions.hooks.add('stamp', (tx) => {
    if (tx.offset !== 1) return;
    const hasEarlierReleases = (releases!.toStore()?.release ?? 0) > 0;
    for (const upgrade of upgrades) {
      setUpgradeStatus(tx, upgrade.name, 'done');
      if (hasEarlierReleases) recordUpgrade(tx, upgrade, releases!);
    }
  });
}

/** Records in an upgrade's last batch which tables it has read, and which releases may lack the upgrade. */
export function recordUpgrade(tx: OpenTransaction, { name, from }: UpgradeDefinition, releases: Releases): void {
  const release = releases.toStore()?.release ?? 0;
  // The releases that the log has missed come before this release, but are not stored yet.
  recordUpgradeFacts(tx, name, [...from.keys()], { release, known: Math.max(release, releases.storedCount) });
}
