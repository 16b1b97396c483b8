import type { TableConstraints } from '../../full-store/table-constraints.js';
import type { ProjectionParts } from '../projections/projections-feature.js';
import type { UpgradeDefinition } from './upgrade.js';

export type UpgradeParts = ProjectionParts & {
  readonly settings: {
    readonly upgrades: readonly UpgradeDefinition[];
    readonly constraints: TableConstraints;
  };
};
