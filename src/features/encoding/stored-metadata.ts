import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableSchema } from '../../codecs/schema/store-schema.js';
import { tableLabel } from '../../codecs/values/state-hash.js';
import type { AnyBatch } from '../../log/batch.js';
import { SETTING_PREFIX } from '../../log/format/snapshot-layout.js';
import { currentProjections, streamPrefixesIn } from '../../txn/metadata/reserved-sequences.js';
import { StoreMetadata, type CoreContent, type CoreStart } from '../../txn/metadata/store-metadata.js';
import { StateHashHistory } from '../state-hashes/state-hash-history.js';
import { UnknownTables } from './unknown-tables.js';

/** The metadata at one offset. */
export interface MetadataContent extends CoreContent {
  /** The rows of tables that the definitions lack. */
  readonly unknown: UnknownTables;
}

/** The metadata to begin with, for example that of a snapshot. */
export type MetadataStart = CoreStart & MetadataContent;

/** The metadata of a store that reads snapshots and logs, which can have tables that its definitions lack. */
export class StoredMetadata extends StoreMetadata {
  declare readonly hash: StateHashHistory | undefined;
  #unknown = new UnknownTables();
  #unknownCaptured = false;
  /** The batch that was decoded last of those that changed tables which the definitions lack. */
  lastPartial = 0;
  /** The readable batches that did so: their changes are incomplete. */
  readonly partial = new Set<number>();
  /** The projections in the state that this began with, with their versions. */
  storedProjections: readonly (readonly [string, number])[] = [];
  /** The sequences that are settings. The map is replaced when one of them changes. */
  settings: ReadonlyMap<string, number> = new Map();
  /** The prefixes of the streams that are part of the state. */
  streamPrefixes: readonly string[] = [];
  readonly #durable: StoredMetadata | undefined;

  /** @param durable as in `StoreMetadata` */
  constructor(idWindow: number, hasHash = false, durable?: StoredMetadata) {
    super(idWindow, hasHash ? new StateHashHistory() : undefined, durable);
    this.#durable = durable;
  }

  override reset(start: MetadataStart): void {
    this.partial.clear();
    this.#unknown = start.unknown;
    this.#unknownCaptured = true;
    this.storedProjections = currentProjections(start.sequences);
    this.#useSettings([...start.sequences].filter(([name]) => name.startsWith(SETTING_PREFIX)));
    super.reset(start);
  }

  override revert(batches: readonly AnyBatch[], pending: Iterable<AnyBatch>): void {
    this.#useSettings(this.#durable!.settings);
    super.revert(batches, pending);
  }

  override setSequence(name: string, last: number): void {
    super.setSequence(name, last);
    if (name.startsWith(SETTING_PREFIX)) this.#useSettings([...this.settings, [name, last]]);
  }

  #useSettings(settings: Iterable<readonly [string, number]>): void {
    this.settings = new Map(settings);
    this.streamPrefixes = streamPrefixesIn(this.settings);
  }

  override capture(): MetadataContent {
    this.#unknownCaptured = true;
    return { ...super.capture(), unknown: this.#unknown };
  }

  /** Applies a row change of a table that the definitions lack, unless its batch was applied before. */
  changeUnknown(table: TableSchema, key: unknown, after: Row | undefined, offset: number): void {
    this.lastPartial = offset;
    if (offset <= this.head) return;
    if (this.#unknownCaptured) this.#unknown = this.#unknown.copy();
    this.#unknownCaptured = false;
    const before = this.#unknown.put(table, key, after);
    this.hash?.replace(tableLabel(table.name), before, after);
  }

  /** Removes the rows of a table that has got a definition. */
  forgetUnknown(table: string): void {
    const rows = this.#unknown.rowsOf(table);
    if (rows === undefined) return;
    this.#unknown = this.#unknown.copy();
    this.#unknown.delete(table);
    this.#unknownCaptured = false;
    for (const row of rows) this.hash?.replace(tableLabel(table), row, undefined);
  }
}
