import type { Releases } from '../../codecs/schema-history/releases.js';
import type { StoreParts } from '../../core/store-parts.js';
import { UPGRADED, upgradeSequence } from '../../txn/metadata/reserved-sequences.js';
import { upgradedTableSequence, upgradeReleaseSequence } from '../../txn/metadata/upgrade-sequences.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { ExpiryParts } from '../expiry/expiry-feature.js';
import type { ProjectionParts } from '../derived-tables/projections-feature.js';
import type { ReferenceParts } from '../references/references-feature.js';
import type { ReleaseOrderSettings } from '../release-order/release-order-feature.js';
import type { UpgradeDefinition } from './upgrade.js';

export interface UpgradeSettings extends Pick<ReleaseOrderSettings, 'releaseOrder'> {
  readonly upgrades: readonly UpgradeDefinition[];
  /** Undefined only in a state machine, which has no upgrades. */
  readonly releases: Releases | undefined;
}

type Needed = StoreParts & { readonly settings: UpgradeSettings };
export type UpgradeParts = ProjectionParts & ReferenceParts & ExpiryParts & Needed;

/** A new store has nothing to upgrade, so its first batch records the upgrades as done. */
export function addUpgrades({ transactions, settings: { upgrades, releases } }: Needed): void {
  if (upgrades.length === 0) return;
  transactions.hooks.add('stamp', (tx) => {
    if (tx.offset !== 1) return;
    const earlier = releases!.toStore()?.release ?? 0;
    for (const upgrade of upgrades) {
      tx.setSequence(upgradeSequence(upgrade.name), UPGRADED);
      if (earlier > 0) recordUpgrade(tx, upgrade, releases!, earlier);
    }
  });
}

/** Adds to the last batch of an upgrade what it has read. @param known the releases that may lack it */
export function recordUpgrade(
  tx: OpenTransaction,
  { name, from }: UpgradeDefinition,
  releases: Releases,
  known: number,
): void {
  for (const table of from.keys()) tx.recordSequence(upgradedTableSequence('read', name, table), tx.offset);
  tx.recordSequence(upgradeReleaseSequence('release', name), releases.toStore()?.release ?? 0);
  tx.recordSequence(upgradeReleaseSequence('known', name), known);
}
