import { valueIn, type AnySequences, type CatalogWriter, type Sequences } from './sequences.js';

export const UPGRADE_FACT_PREFIX = 'memoir.dependency.upgrade.';
const READ_PREFIX = `${UPGRADE_FACT_PREFIX}read.`;
const GUARDED = `${UPGRADE_FACT_PREFIX}guarded`;

/** A table that an upgrade has read. */
export interface UpgradedTable {
  readonly upgrade: string;
  /** Its name in `from`. */
  readonly table: string;
  /** The offset of the upgrade's last batch. */
  readonly offset: number;
}

export interface UpgradeReleases {
  /** The index of the release that has run an upgrade. */
  readonly release: number;
  /** How many releases the log had then. */
  readonly known: number;
}

type Metadata = Pick<CatalogWriter, 'setSequence'> & { readonly sequences: Sequences };

/** Call in the last batch of an upgrade, with the tables that it has read. */
export function recordUpgradeFacts(tx: CatalogWriter, upgrade: string, tables: string[], by: UpgradeReleases): void {
  for (const table of tables) tx.recordSequence(tableFact('read', upgrade, table), tx.offset);
  tx.recordSequence(fact('release', upgrade), by.release);
  tx.recordSequence(fact('known', upgrade), by.known);
}

export function upgradeRelease(sequences: Sequences, upgrade: string, kind: keyof UpgradeReleases): number | undefined {
  return sequences.get(fact(kind, upgrade));
}

/** The offset of an upgrade's last batch; undefined unless it has read the table. */
export function upgradeOffset(sequences: Sequences, upgrade: string, table: string): number | undefined {
  return sequences.get(tableFact('read', upgrade, table));
}

/** Each table that upgrades have read, with the last upgrade that read it. */
export function upgradedTables(sequences: Sequences): UpgradedTable[] {
  const byTable = new Map<string, UpgradedTable>();
  for (const [name, offset] of sequences) {
    if (!name.startsWith(READ_PREFIX)) continue;
    const [upgrade, table] = JSON.parse(name.slice(READ_PREFIX.length)) as [string, string];
    if (offset > (byTable.get(table)?.offset ?? 0)) byTable.set(table, { upgrade, table, offset });
  }
  return [...byTable.values()];
}

/** The first batch in which an older release has changed a table since its upgrade. */
export function firstLateWrite(sequences: Sequences, { upgrade, table }: UpgradedTable): number | undefined {
  return sequences.get(tableFact('firstLate', upgrade, table));
}

/** Marks a batch of an older release that refuses to write to upgraded tables. Only expiry or erasure changes them. */
export function recordGuarded(tx: CatalogWriter): void {
  tx.recordSequence(GUARDED, 1);
}

export function isGuarded(sequences: AnySequences): boolean {
  return valueIn(sequences, GUARDED) !== undefined;
}

/** Records `firstLateWrite` in a batch, unless there is one. */
export function recordLateWrite(tx: CatalogWriter, upgraded: UpgradedTable): void {
  if (firstLateWrite(tx.storedSequences, upgraded) !== undefined) return;
  for (const name of lateFacts(upgraded)) tx.recordSequence(name, tx.offset);
}

/** Like `recordLateWrite`, but only in the metadata of a store, and so in its snapshots. */
export function noteLateWrite(metadata: Metadata, upgraded: UpgradedTable, offset: number): void {
  if (firstLateWrite(metadata.sequences, upgraded) !== undefined) return;
  for (const name of lateFacts(upgraded)) metadata.setSequence(name, offset);
}

/** The format has both facts or neither, and some of its readers rely on that. */
function lateFacts({ upgrade, table }: UpgradedTable): readonly string[] {
  return [tableFact('firstLate', upgrade, table), tableFact('lastLate', upgrade, table)];
}

function tableFact(kind: 'read' | 'firstLate' | 'lastLate', upgrade: string, table: string): string {
  return fact(kind, JSON.stringify([upgrade, table]));
}

function fact(kind: string, subject: string): string {
  return `${UPGRADE_FACT_PREFIX}${kind}.${subject}`;
}

export const isUpgradeFact = (sequence: string): boolean => sequence.startsWith(UPGRADE_FACT_PREFIX);
