// What the log knows of an upgrade that has run, also when the program no longer has it. These sequences are outside
// the state hash, and versions of memoir that do not know them carry them along in their snapshots.

import { DEPENDENCY_PREFIX } from '../../log/format/dependency-sequences.js';

export const UPGRADE_FACT_PREFIX = `${DEPENDENCY_PREFIX}upgrade.`;

const READ_PREFIX = `${UPGRADE_FACT_PREFIX}read.`;

/** A table that an upgrade has read. */
export interface UpgradedTable {
  readonly upgrade: string;
  /** Its name in `from`. */
  readonly table: string;
  /** That of the upgrade's last batch. */
  readonly offset: number;
}

/**
 * `read`: the offset of the last batch of an upgrade that has read the table. `firstLate` and `lastLate`: the range of
 * the batches in which older releases have changed the table since.
 */
export function upgradedTableSequence(kind: 'read' | 'firstLate' | 'lastLate', upgrade: string, table: string): string {
  return `${UPGRADE_FACT_PREFIX}${kind}.${JSON.stringify([upgrade, table])}`;
}

/** `release`: the index of the release that has run an upgrade. `known`: how many releases the log had then. */
export function upgradeReleaseSequence(kind: 'release' | 'known', upgrade: string): string {
  return `${UPGRADE_FACT_PREFIX}${kind}.${upgrade}`;
}

/** Each table that upgrades have read, with the last one that has. */
export function upgradedTables(sequences: ReadonlyMap<string, number>): UpgradedTable[] {
  const byTable = new Map<string, UpgradedTable>();
  for (const [name, offset] of sequences) {
    if (!name.startsWith(READ_PREFIX)) continue;
    const [upgrade, table] = JSON.parse(name.slice(READ_PREFIX.length)) as [string, string];
    if (offset > (byTable.get(table)?.offset ?? 0)) byTable.set(table, { upgrade, table, offset });
  }
  return [...byTable.values()];
}
