import type { StoreParts } from '../../core/store-parts.js';
import { setUpgradeStatus, upgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import {
  describeRelease,
  digestsOf,
  type ListedRelease,
  type ReleaseSettings,
} from '../../codecs/schema-history/listed-release.js';
import { ReleaseOrder } from './release-order.js';

/** The log of a tenant. The release list is plain data, so the command line can pass it to any copy of memoir. */
export interface LogOfSet {
  readonly listedReleases?: readonly ListedRelease[];
}

export interface ReleaseOrderSettings extends ReleaseSettings {
  /** Defined only if the store is a tenant. */
  readonly releaseOrder?: ReleaseOrder;
}

export function withReleaseOrder<S extends ReleaseOrderSettings>(settings: S, log: object): S {
  const { listedReleases } = log as LogOfSet;
  if (listedReleases === undefined) return settings;
  const releaseOrder = new ReleaseOrder(listedReleases, describeRelease(settings));
  settings.releases!.catchUpBy((found) => {
    const { history, ahead } = releaseOrder.catchUp(found);
    return {
      history,
      ahead,
      awaited: releaseOrder.awaitedIn(ahead ?? history),
      rollbacks: releaseOrder.rollbacksIn(history),
    };
  });
  return { ...settings, releaseOrder };
}

/** The first batch of a store also records the upgrades of earlier releases, so that none counts as missed. */
export function addReleaseOrder({ transactions, settings }: StoreParts & { readonly settings: ReleaseOrderSettings }) {
  const order = settings.releaseOrder;
  if (order === undefined) return;
  transactions.hooks.add('stamp', (tx) => {
    if (tx.offset !== 1) return;
    for (const name of new Set(order.listed.flatMap(({ upgrades }) => upgrades))) {
      if (order.own.upgrades.includes(name)) continue;
      const release = order.listed.find(({ upgrades }) => upgrades.includes(name))!;
      if (release.number <= order.number) setUpgradeStatus(tx, name, 'done');
      else if (differsOnlyInCode(release, order)) setUpgradeStatus(tx, name, 'notMissed');
    }
  });
}

/** Call before writing to a non-empty store. @throws `SchemaIncompatible` if it needs an upgrade that was removed */
export function checkMissedUpgrades(
  { releases, releaseOrder: order, warn }: ReleaseOrderSettings & { readonly warn: Warn },
  sequences: ReadonlyMap<string, number>,
): void {
  if (order === undefined) return;
  const isLacking = (name: string): boolean =>
    !order.own.upgrades.includes(name) && [undefined, 'running'].includes(upgradeStatus(sequences, name));
  const describe = (name: string): string =>
    `the store has not run the upgrade ${show(name)} of release ${order.releaseOf(name)}, which this release lacks`;
  const advice = 'Keep it in `upgrades` until all stores have run it. If none needs it, let its `run` do nothing';
  const { missed, waitsFor } = order.catchUp(releases!.found);
  const older = missed.filter(({ number }) => number <= order.number);
  const reasons = [...new Set(older.flatMap(({ upgrades }) => upgrades))].filter(isLacking).map(describe);
  if (reasons.length > 0)
    throw new MemoirError('SchemaIncompatible', `${reasons.join('; ')}. ${advice}`, {
      reason: 'UpgradeMissed',
      reasons,
    });
  if (waitsFor === undefined || !differsOnlyInCode(waitsFor, order)) return;
  for (const name of waitsFor.upgrades.filter(isLacking))
    warn('UpgradeMissed', { path: name }, () => `${describe(name)}. That is right if you have gone back. ${advice}`);
}

/** If an upgrade was the only change in its release, removing the upgrade looks exactly like a rollback. */
function differsOnlyInCode(newer: ListedRelease, { own }: ReleaseOrder): boolean {
  return digestsOf(newer)[0] === digestsOf(own)[0];
}
