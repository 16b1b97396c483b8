import { hasName, type Identity } from '../../codecs/schema-history/schema-history.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import type { UpgradeDefinition } from '../../releases/data-upgrades/upgrade.js';
import { upgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullParts } from '../full-parts.js';

/**
 * Checks the upgrades that a fork reruns because it starts before them. The parent may have dropped data since.
 *
 * @throws `SchemaIncompatible` if one of these upgrades reads such data
 */
export function checkRepeatedUpgrades({ settings, metadata }: FullParts, missing: readonly UpgradeDefinition[]): void {
  for (const { name, from } of missing) {
    if (upgradeStatus(metadata.sequences, name) !== 'done') continue;
    const recorded = settings.releases?.of().history.tables ?? [];
    for (const [table, { shape }] of from) {
      if (!recorded.some((one) => hasName(one, table) && lacksPartOf(one, shape))) continue;
      const reason = `the upgrade ${name} would run again in the fork, but data of ${table} that it reads are dropped`;
      const advice = 'fork after the upgrade, or restore that moment with `--later-releases forget`';
      throw new MemoirError('SchemaIncompatible', `${reason}: ${advice}`, { table, reasons: [reason] });
    }
  }
}

function lacksPartOf({ dropped, fields = [] }: Identity, shape: Shape): boolean {
  const isRead = (field: Identity) => shape.kind !== 'record' || shape.fields.some(({ name }) => hasName(field, name));
  return dropped !== undefined || fields.filter(isRead).some((field) => lacksPartOf(field, { kind: 'plain' }));
}
