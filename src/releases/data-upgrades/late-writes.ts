// Two kinds of older release write to a table after its upgrade, in spite of `guardUpgradedTables`: one whose memoir
// lacks that guard, and one that differs from the newer release only in the upgrade. Only the program knows whether an
// upgrade may run twice, so the newer release then refuses the log until it has another upgrade that reads the table.

import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import type { LogEntry, ReadableLog } from '../../log/byte-log.js';
import { BatchDecoder } from '../../log/format/batch-coder.js';
import { codecOf, schemaInNotes } from '../../log/format/schema-notes.js';
import {
  firstLateWrite,
  isGuarded,
  noteLateWrite,
  upgradedTables,
  upgradeRelease,
  type UpgradedTable,
} from '../../log/system-catalog/upgrade-facts.js';
import { MemoirError } from '../../platform/errors.js';
import type { RecoveredSchema } from '../../snapshots/stored-schemas.js';
import { pendingUpgrades } from './pending-upgrades.js';
import { isSameTable } from './upgraded-tables.js';
import type { UpgradeParts } from './upgrades-feature.js';

/** Finds the batches in which older releases have changed what the upgrades of a store have read. */
export class LateWrites {
  readonly #parts: UpgradeParts;
  /** The decoders, by schema fingerprint. They convert nothing, so they also show tables that are no longer defined. */
  readonly #decoders = new Map<string, BatchDecoder>();
  readonly #reported = new Set<string>();

  constructor(parts: UpgradeParts) {
    this.#parts = parts;
  }

  /**
   * Call before the upgrades run. Reads the log only if recovery has met an older release after an upgrade.
   *
   * @throws (rejects) `SchemaIncompatible` for late writes that no pending upgrade reads
   */
  async checkLog(log: ReadableLog, recovered: readonly RecoveredSchema[]): Promise<void> {
    const { metadata, settings } = this.#parts;
    const pending = pendingUpgrades(this.#parts);
    const watched = this.#watched().filter(({ table }) => !pending.some(({ from }) => from.has(table)));
    const suspects = watched.filter((one) => recovered.some((found) => this.#isLate(found, one)));
    const first = Math.max(log.floor, Math.min(...suspects.map(({ offset }) => offset + 1)));
    try {
      if (first <= log.head) for await (const entry of log.read(first)) this.#checkEntry(entry, suspects);
    } catch (error) {
      // Only report the error: the store can open without these batches.
      settings.onError(error);
    }
    const late = watched.find((one) => firstLateWrite(metadata.sequences, one) !== undefined);
    if (late !== undefined) throw this.#errorFor(late);
    for (const one of suspects)
      if (one.offset + 1 < log.floor && recovered.some((found) => found.isSnapshot && this.#isLate(found, one)))
        this.#warnOfDeletedBatches(one, log.floor);
  }

  /** Call with the entries of one block of another process, when they are applied. They can only be reported. */
  checkReceived(entries: readonly LogEntry[]): void {
    const { settings, written } = this.#parts;
    if (settings.upgrades.length === 0 || entries[0]?.schema.fingerprint === written().schema.fingerprint) return;
    for (const entry of entries) {
      const watched = this.#watched().filter(({ table }) => !this.#reported.has(table));
      for (const one of this.#checkEntry(entry, watched)) {
        this.#reported.add(one.table);
        settings.onError(this.#errorFor(one));
      }
    }
  }

  #watched(): UpgradedTable[] {
    const { settings, metadata } = this.#parts;
    if (settings.upgrades.length === 0) return [];
    const names = new Set(settings.upgrades.map(({ name }) => name));
    return upgradedTables(metadata.sequences).filter(({ upgrade }) => names.has(upgrade));
  }

  #isLate({ schema, offset, isSnapshot }: RecoveredSchema, { upgrade, offset: upgradedAt }: UpgradedTable): boolean {
    const { sequences } = this.#parts.metadata;
    const release = schema.record?.release ?? 0;
    // Releases with the same definitions differ only in their lists of upgrades, and a snapshot has none.
    if (isSnapshot && release === upgradeRelease(sequences, upgrade, 'release')) return false;
    const isOlder = release < upgradeRelease(sequences, upgrade, 'known')!;
    return offset > upgradedAt && isOlder && schema.writer?.upgrades.includes(upgrade) !== true;
  }

  /** Returns the watched tables that an older release changed in this entry, after their upgrade. */
  #checkEntry({ offset, body, schema: { notes, fingerprint } }: LogEntry, watched: readonly UpgradedTable[]) {
    const schema = schemaInNotes(notes);
    const suspects = watched.filter((one) => this.#isLate({ schema, offset, isSnapshot: false }, one));
    if (suspects.length === 0) return suspects;
    const create = () => new BatchDecoder(unconvertedReaders(codecOf(notes, this.#parts.settings.codec), schema));
    const { changes, sequences } = this.#decoders.getOrInsertComputed(fingerprint, create).decode(body);
    if (isGuarded(sequences)) return [];
    const changed = [...new Set(changes.map(({ table }) => table))];
    const late = suspects.filter(({ table }) => changed.some((name) => isSameTable(schema.record, name, table)));
    // The metadata remember them when a snapshot covers their batches.
    for (const one of late) for (const metadata of this.#parts.allMetadata) noteLateWrite(metadata, one, offset);
    return late;
  }

  #errorFor(upgraded: UpgradedTable): MemoirError {
    const { upgrade, table } = upgraded;
    const offset = firstLateWrite(this.#parts.metadata.sequences, upgraded)!;
    const message =
      `an older release has written to ${table} after the upgrade ${upgrade}, first in batch ${offset}, and those ` +
      `rows are not upgraded. Stop that release, and add an upgrade with a new name that reads ${table} and moves ` +
      'them. If they need nothing, let its `run` do nothing';
    return new MemoirError('SchemaIncompatible', message, { reason: 'RowsNotUpgraded', table, offset });
  }

  #warnOfDeletedBatches({ upgrade, table }: UpgradedTable, floor: number): void {
    const message = (): string =>
      `an older release has run after the upgrade ${upgrade}, and the batches before ${floor} are deleted. If it ran ` +
      `on memoir 0.12, it may have written to ${table}: move such rows by an upgrade with a new name`;
    this.#parts.settings.warn('HistoryIncomplete', { table }, message);
  }
}
