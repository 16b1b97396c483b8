import {
  entriesUnder,
  valueIn,
  type AnySequences,
  type BatchSequences,
  type CatalogWriter,
  type Sequences,
} from './sequences.js';

const PREFIX = 'memoir.upgrade.';
const BASE = 'memoir.upgrades-base';

/** Stored status values. A running upgrade instead stores the negated number of rows processed so far. */
const VALUES = { done: 1, notMissed: 0 };

/** `notMissed`: the store was created after the upgrade was removed or rolled back. The upgrade runs if re-added. */
export function upgradeStatus(sequences: AnySequences, upgrade: string): 'done' | 'notMissed' | 'running' | undefined {
  const value = valueIn(sequences, PREFIX + upgrade);
  if (value === VALUES.done) return 'done';
  if (value === VALUES.notMissed) return 'notMissed';
  return value === undefined ? undefined : 'running';
}

export function setUpgradeStatus(tx: CatalogWriter, upgrade: string, status: 'done' | 'notMissed'): void {
  tx.setSequence(PREFIX + upgrade, VALUES[status]);
}

/** @param rows as in `upgradedRows` @param base as in `upgradesBase` */
export function recordPortion(tx: CatalogWriter, upgrade: string, rows: number | 'done', base: number): void {
  tx.recordSequence(PREFIX + upgrade, rows === 'done' ? VALUES.done : -rows);
  tx.recordSequence(BASE, base);
}

/** The number of rows that an unfinished upgrade has processed so far. */
export function upgradedRows(sequences: Sequences, upgrade: string): number {
  return Math.abs(sequences.get(PREFIX + upgrade) ?? 0);
}

/** For a batch of running upgrades, the offset before they began. 0 for their last batch, and for any other batch. */
export function upgradesBase(sequences: BatchSequences | undefined): number {
  return sequences?.[BASE] ?? 0;
}

export function upgradesIn(sequences: AnySequences): readonly string[] {
  return entriesUnder(sequences, PREFIX).map(([upgrade]) => upgrade);
}

export function isUpgradeProgress(name: string): boolean {
  return name.startsWith(PREFIX) || name === BASE;
}
