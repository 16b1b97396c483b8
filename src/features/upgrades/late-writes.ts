// An older release can write after an upgrade has run: after a rollback, or beside the newer one on a shared log. Its
// rows are reported and not upgraded, since only the program knows whether an upgrade may run twice.

import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import { rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import { hasName } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { LogEntry, ReadableLog } from '../../log/byte-log.js';
import { BatchDecoder } from '../../log/format/batch-coder.js';
import { codecOf, schemaInNotes } from '../../log/format/schema-notes.js';
import {
  addLateWrites,
  lateWritesIn,
  upgradedTables,
  upgradeRelease,
  type UpgradedTable,
} from '../../log/system-catalog/upgrade-facts.js';
import { getOrInsert } from '../../platform/collections/maps.js';
import type { RecoveredSchema } from '../snapshots/stored-schemas.js';
import type { UpgradeParts } from './upgrades-feature.js';

/** Finds and reports the batches in which older releases have changed what the upgrades of a store have read. */
export class LateWrites {
  readonly #parts: UpgradeParts;
  /** The decoders, by schema fingerprint. They convert nothing, so they also show tables that are no longer defined. */
  readonly #decoders = new Map<string, BatchDecoder>();

  constructor(parts: UpgradeParts) {
    this.#parts = parts;
  }

  /** Call when the upgrades have run. Reads the log only if recovery has met an older release after an upgrade. */
  async checkLog(log: ReadableLog, recovered: readonly RecoveredSchema[]): Promise<void> {
    const watched = this.#watched();
    const suspects = watched.filter((one) => recovered.some((found) => this.#isLate(found, one)));
    const first = Math.max(log.floor, Math.min(...suspects.map(({ offset }) => offset + 1)));
    // An older release that has saved a snapshot may also have deleted its batches.
    for (const one of suspects)
      if (one.offset + 1 < log.floor && recovered.some((found) => found.isSnapshot && this.#isLate(found, one)))
        this.#note(one, one.offset + 1, log.floor - 1);
    try {
      if (first <= log.head) for await (const entry of log.read(first)) this.#checkEntry(entry, suspects);
    } catch (error) {
      // Only report the error: the store can open without these batches.
      this.#parts.settings.onError(error);
    }
    for (const one of watched) this.#report(one);
  }

  /** Call with the entries of one block of another process, when they are applied. */
  checkReceived(entries: readonly LogEntry[]): void {
    const { settings, written } = this.#parts;
    if (settings.upgrades.length === 0 || entries[0]?.schema.fingerprint === written().schema.fingerprint) return;
    const watched = this.#watched();
    for (const entry of entries) for (const one of this.#checkEntry(entry, watched)) this.#report(one);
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
    const { changes } = getOrInsert(this.#decoders, fingerprint, create).decode(body);
    const changed = [...new Set(changes.map(({ table }) => table))];
    const late = suspects.filter(({ table }) => changed.some((name) => isSameTable(schema, name, table)));
    for (const one of late) this.#note(one, offset, offset);
    return late;
  }

  /** Records late writes in the metadata, so that they are still reported once a snapshot covers their batches. */
  #note(upgraded: UpgradedTable, from: number, to: number): void {
    for (const metadata of this.#parts.allMetadata) addLateWrites(metadata, upgraded, from, to);
  }

  #report({ upgrade, table }: UpgradedTable): void {
    const { settings, metadata } = this.#parts;
    const { first, last } = lateWritesIn(metadata.sequences, upgrade, table);
    if (first === undefined) return;
    const batches = first === last ? `batch ${first}` : `batches ${first} to ${last}`;
    const message =
      `an older release has written after the upgrade ${upgrade}, so its changes of ${table} are not upgraded ` +
      `(so far in ${batches}). When it no longer runs, add an upgrade with a new name that reads ${table} and moves ` +
      `these rows. If they need nothing, take ${upgrade} out of \`upgrades\``;
    settings.warn('RowsNotUpgraded', { table, offset: first }, () => message);
  }
}

/** True if a table of a stored schema has, or has had, a name. */
function isSameTable({ record }: StoreSchema, stored: string, name: string): boolean {
  const identity = record && rootIdentityOf(stored, 'tables', record);
  return identity === undefined ? stored === name : hasName(identity, name);
}
