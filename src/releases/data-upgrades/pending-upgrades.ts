import { upgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import { MemoirError } from '../../platform/errors.js';
import type { UpgradeParts } from './upgrades-feature.js';
import type { UpgradeDefinition } from './upgrade.js';

/** The upgrades that the data of a store still need, in their order. */
export function pendingUpgrades({
  settings,
  log,
  allMetadata,
}: Pick<UpgradeParts, 'settings' | 'log' | 'allMetadata'>): readonly UpgradeDefinition[] {
  return missingUpgrades(settings.upgrades, { head: log.head, sequences: allMetadata.at(-1)!.sequences });
}

/** The upgrades that have not completed on a state. An empty store needs none. */
export function missingUpgrades(
  upgrades: readonly UpgradeDefinition[],
  { head, sequences }: { readonly head: number; readonly sequences: ReadonlyMap<string, number> },
): readonly UpgradeDefinition[] {
  if (head === 0) return [];
  return upgrades.filter(({ name }) => upgradeStatus(sequences, name) !== 'done');
}

/** @param path the option that prevents the upgrades from running @throws `SchemaIncompatible` if there are any */
export function refuseMissingUpgrades(
  [first]: readonly UpgradeDefinition[],
  what: string,
  advice: string,
  path?: string,
): void {
  if (first === undefined) return;
  const summary = `the upgrade ${first.name} has not run on ${what}`;
  throw new MemoirError('SchemaIncompatible', `${summary}: ${advice}`, {
    summary,
    reasons: [summary],
    ...(path !== undefined && { path }),
  });
}
