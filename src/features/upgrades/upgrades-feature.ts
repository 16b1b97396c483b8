import type { StoreParts } from '../../core/store-parts.js';
import { UPGRADED, upgradeSequence } from '../../txn/metadata/reserved-sequences.js';
import type { ExpiryParts } from '../expiry/expiry-feature.js';
import type { ProjectionParts } from '../derived-tables/projections-feature.js';
import type { ReferenceParts } from '../references/references-feature.js';
import type { ReleaseOrderSettings } from '../release-order/release-order-feature.js';
import type { UpgradeDefinition } from './upgrade.js';

export interface UpgradeSettings extends Pick<ReleaseOrderSettings, 'releaseOrder'> {
  readonly upgrades: readonly UpgradeDefinition[];
}

type Needed = StoreParts & { readonly settings: UpgradeSettings };
export type UpgradeParts = ProjectionParts & ReferenceParts & ExpiryParts & Needed;

/** A new store has nothing to upgrade, so its first batch records the upgrades as done. */
export function addUpgrades({ transactions, settings: { upgrades } }: Needed): void {
  if (upgrades.length === 0) return;
  transactions.hooks.add('stamp', (tx) => {
    if (tx.offset === 1) for (const { name } of upgrades) tx.setSequence(upgradeSequence(name), UPGRADED);
  });
}
