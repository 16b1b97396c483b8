// An upgrade runs once, so it would miss the rows that an older release writes afterwards: after a rollback, or beside
// the newer one on a shared log. Such a release therefore opens the log, but cannot write to a table that an upgrade
// has read, unless it lists that upgrade.

import { rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import { hasName, type SchemaRecord } from '../../codecs/schema-history/schema-history.js';
import type { Listener } from '../../log/memory/feed.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import {
  recordGuarded,
  recordLateWrite,
  isUpgradeFact,
  upgradedTables,
  upgradeRelease,
  type UpgradedTable,
} from '../../log/system-catalog/upgrade-facts.js';
import { MemoirError } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { UpgradeParts } from './upgrades-feature.js';

/** A table that was read by an upgrade which this release precedes. */
interface GuardedTable {
  /** Its name in this release. */
  readonly name: string;
  readonly upgraded: UpgradedTable;
  /**
   * False if the upgrade was the only change in its release. A rollback then looks exactly like the removal of a
   * finished upgrade, so a write is allowed, and recorded for `LateWrites`.
   */
  readonly isClosed: boolean;
}

export function guardUpgradedTables(parts: UpgradeParts): void {
  const { transactions, feed, settings, pending } = parts;
  if (settings.machine !== undefined || settings.releases === undefined) return;
  let guarded: readonly GuardedTable[] | undefined;
  const forget = (): void => void (guarded = undefined);
  const listener: Listener = { reset: forget };
  feed.add(listener);
  const startGuarding = transactions.hooks.reserve('stamp', (tx) => {
    // The first batch of a log may record upgrades, too.
    if (tx.offset === 1) return;
    guarded ??= guardedTables(parts, tx.storedSequences);
    if (guarded.length > 0) checkWrites(tx, guarded);
  });
  pending.whenStored(isUpgradeFact, () => {
    listener.deliver = ({ meta }) => meta['upgrade'] !== undefined && forget();
    startGuarding();
  });
}

function guardedTables({ settings, engine }: UpgradeParts, sequences: Sequences): readonly GuardedTable[] {
  const { upgrades, releases, derivedTables } = settings;
  return upgradedTables(sequences).flatMap((upgraded) => {
    const { upgrade, table } = upgraded;
    const record = releases!.of();
    const isOlder = record.release < upgradeRelease(sequences, upgrade, 'known')!;
    if (!isOlder || upgrades.some(({ name }) => name === upgrade)) return [];
    const isClosed = record.release !== upgradeRelease(sequences, upgrade, 'release');
    const names = [...engine.tables.keys()].filter((name) => isSameTable(record, name, table));
    return names.filter((name) => !derivedTables.has(name)).map((name) => ({ name, upgraded, isClosed }));
  });
}

function checkWrites(tx: OpenTransaction, guarded: readonly GuardedTable[]): void {
  // Rows must still expire and be erased. Expiry does not count in `tx.changes`.
  const written = tx.changes === 0 || tx.isErasure ? [] : guarded.filter(({ name }) => tx.hasWritten(name));
  const closed = written.find(({ isClosed }) => isClosed);
  if (closed !== undefined) throw closedError(closed);
  for (const { upgraded } of written) recordLateWrite(tx, upgraded);
  if (guarded.some(({ isClosed }) => isClosed)) recordGuarded(tx);
}

function closedError({ name: table, upgraded: { upgrade, offset } }: GuardedTable): MemoirError {
  const message =
    `this release cannot write to ${table}: the upgrade ${upgrade} of a newer release has read that table in batch ` +
    `${offset}, and would miss the change. Write with the newer release. To stay on this one, list an upgrade named ` +
    `${upgrade} whose \`run\` does nothing, and later move the rows by an upgrade with a new name`;
  return new MemoirError('SchemaIncompatible', message, { reason: 'RowsNotUpgraded', table, offset });
}

/** True if a table of a release has, or has had, a name. */
export function isSameTable(record: SchemaRecord | undefined, own: string, name: string): boolean {
  const identity = record && rootIdentityOf(own, 'tables', record);
  return identity === undefined ? own === name : hasName(identity, name);
}
