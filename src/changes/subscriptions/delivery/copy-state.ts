import { digestOf } from '../../../codecs/schema-history/digests.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import { removesRowsOf, type Erases } from '../../../log/erasure/erasure-batch.js';
import type { BatchFilter } from '../../../log/streams/change-filter.js';
import { rebuiltBy } from '../../../projections/building/projection-versions.js';
import type { Mark } from './ack-window.js';
import {
  checkpointWriter,
  UNFINISHED,
  type Checkpoint,
  type CheckpointWriter,
  type Load,
} from '../positions/checkpoint.js';
import { tablesOutdatedBy, tableVersions } from '../positions/copy-validity.js';
import type { SubscriptionParts } from '../subscription-parts.js';
import { updateDigests, type KeyDigests } from './key-digests.js';
import { changedAfter, parentsFirst, parentsOf, withChildren } from './related-tables.js';
import type { Selection } from '../selection.js';
import type { SubscriptionSettings } from '../subscription-settings.js';

/** Tracks the subscriber's copy as it will be after all emitted messages, and filters batches for it. */
export class CopyState {
  offset: number;
  /** The tables that must be loaded before the next batch, parents first. */
  outdated: readonly string[] = [];
  readonly ignored: readonly string[];
  /** The keys that the copy has. Undefined unless `where` selects its rows. */
  readonly keys: KeyDigests | undefined;
  readonly #parts: SubscriptionParts;
  readonly #settings: SubscriptionSettings;
  readonly #selection: Selection;
  readonly #loads: Map<string, Load>;
  readonly #versions: ReadonlyMap<string, string>;
  /** A new late ack invalidates all loads, because the previous subscriber may have overwritten newer rows. */
  #lateAcks: number;
  #newest: number;
  #at: number | undefined;
  #filter!: BatchFilter;
  /** The number of tables that the store had when `#filter` was made. */
  #tableCount = 0;
  #writer: { readonly lineage: string; readonly write: CheckpointWriter } | undefined;

  constructor(parts: SubscriptionParts, settings: SubscriptionSettings, start: Checkpoint, lateAcks: number) {
    const { selection } = settings;
    this.#lateAcks = lateAcks;
    this.#parts = parts;
    this.#settings = settings;
    this.#selection = selection;
    this.offset = start.offset;
    this.#newest = start.newest;
    this.#at = start.at;
    this.ignored = selection.ignoredEvents(start.ignored);
    this.#versions = settings.initial ? new Map() : selection.compareVersions(start, settings.name !== undefined);
    const { tables, hasAllTables } = selection;
    // The copy of a table that the store no longer has is emptied, unless the subscriber names its tables.
    this.#loads = new Map(
      [...start.loads].filter(([name]) => settings.initial && (hasAllTables || tables.includes(name))),
    );
    const hasWhere = settings.initial && settings.stream.where !== undefined;
    this.keys = hasWhere ? new Map([...this.#loads].map(([table, load]) => [table, load[2] ?? 0])) : undefined;
    this.#compareTables();
  }

  get mark(): Mark {
    // A replica learns its lineage with its first batch.
    const { lineage } = this.#parts.log;
    if (this.#writer?.lineage !== lineage) {
      const loads = new Map(this.#loads);
      for (const [table, [definition, offset]] of this.keys === undefined ? [] : this.#loads)
        loads.set(table, [definition, offset, this.keys!.get(table) ?? 0]);
      const lists = { loads, versions: this.#versions, ignored: this.ignored };
      this.#writer = { lineage, write: checkpointWriter({ lineage, ...lists }) };
    }
    return { offset: this.offset, position: this.#writer.write(this.offset, this.#newest, this.#at) };
  }

  get reached(): Pick<Checkpoint, 'offset' | 'newest' | 'at'> {
    return { offset: this.offset, newest: this.#newest, at: this.#at };
  }

  /** Forgets the batches after an offset. The caller must discard the rows. */
  rewindTo(offset: number): void {
    this.#moveTo(offset, offset === this.#newest ? this.#at : undefined);
  }

  noteLateAcks(count: number): void {
    if (count === this.#lateAcks) return;
    this.#lateAcks = count;
    if (this.#settings.initial) this.#compareTables();
    else this.#selection.warnOfLateAck();
  }

  /** Marks tables, and those that refer to them, for reloading. */
  markOutdated(tables: readonly string[]): void {
    const { references } = this.#parts.settings;
    const subscribed = this.#selection.tables;
    const outdated = withChildren(references, [...this.outdated, ...tables], subscribed);
    const inOrder = [...new Set([...subscribed, ...outdated])].filter((table) => outdated.has(table));
    this.outdated = parentsFirst(references, inOrder);
  }

  /** Marks all tables for reloading. Also skips to the head of the log, unless the subscriber needs every batch. */
  discardRows(): void {
    if (!this.#settings.needsBatches) this.#moveTo(this.#parts.log.head, this.#parts.log.lastAt);
    this.markOutdated([...this.#loads.keys()]);
  }

  /**
   * Finds the tables that must be loaded before a batch. Without `initial`, warns if whole rows are erased.
   *
   * @param captured the changes that an erasure has rewritten, from `ErasureCapture`
   */
  inspect(batch: AnyBatch, captured?: readonly AnyChange[]): void {
    this.#findAddedTables();
    if (captured !== undefined) return;
    const tables = tablesOutdatedBy(this.#parts, batch);
    if (tables.length === 0) return;
    if (this.#settings.initial) {
      this.markOutdated(tables.filter((table) => this.#lacks(table, batch.offset)));
    } else if (this.#settings.stream.erasures === undefined) {
      for (const table of tables)
        if (this.#versions.has(table) && removesRows(batch, table)) this.#selection.warnOfErasure(table);
    }
  }

  /** Advances past a batch, and returns the part of it that the subscriber receives. */
  pass(batch: AnyBatch, captured?: readonly AnyChange[]): AnyBatch | undefined {
    const isLoaded = batch.offset <= this.#newest;
    const selected = captured === undefined ? this.#select(batch, isLoaded) : this.#selectCaptured(batch, captured);
    if (selected !== undefined) this.countKeys(selected.changes);
    if (isLoaded) this.offset = batch.offset;
    else this.#moveTo(batch.offset, batch.at);
    return selected;
  }

  /** Call with the changes of every message. */
  countKeys(changes: readonly AnyChange[]): void {
    if (this.keys !== undefined && updateDigests(this.keys, changes)) this.#writer = undefined;
  }

  /** What a batch changes in the copy. */
  changesOf(batch: AnyBatch): readonly AnyChange[] {
    if (!this.#settings.initial) return this.#filter(batch)?.changes ?? [];
    const missing = batch.changes.filter(({ table }) => this.#lacks(table, batch.offset));
    return missing.flatMap((change) => this.#selection.ofSelectedRows(change) ?? []);
  }

  /** Call before emitting a reset. Returns true if the copy may already contain rows of the outdated tables. */
  beginLoad(): boolean {
    const hasRows = this.outdated.some((table) => this.#loads.has(table));
    for (const table of this.outdated) {
      this.#loads.set(table, UNFINISHED);
      this.keys?.delete(table);
    }
    this.#writer = undefined;
    return hasRows;
  }

  /**
   * Adds parent tables that are behind to the load, because the loaded rows are current and may refer to rows that
   * the copy lacks. Returns true if it added any.
   */
  addLaggingParents(): boolean {
    const { log, settings } = this.#parts;
    const parents = this.outdated.flatMap((table) => parentsOf(settings.references, table));
    const kept = parents.filter((table) => this.#loads.has(table) && !this.outdated.includes(table));
    const lagging = changedAfter(log, this.offset, kept);
    this.markOutdated(lagging);
    return lagging.length > 0;
  }

  /** @param definitions the result of `definitions()` at this offset */
  endLoad(offset: number, at: number, definitions: ReadonlyMap<string, string>): void {
    for (const table of this.outdated) {
      const definition = definitions.get(table);
      if (definition === undefined) this.#loads.delete(table);
      else this.#loads.set(table, [definition, offset]);
    }
    this.outdated = [];
    this.#writer = undefined;
    this.#newest = offset;
    this.#at = at;
    if (this.#settings.needsBatches) return;
    const loadedFrom = [...this.#loads.values()].map((load) => load[1]);
    this.offset = Math.max(this.offset, Math.min(offset, ...loadedFrom));
    // The batches that were just skipped may have written to a new table.
    this.#findAddedTables();
  }

  /** A digest per selected table. When a digest changes, the table must be reloaded. */
  definitions(): ReadonlyMap<string, string> {
    const versions = tableVersions(this.#parts);
    const rest = `${this.#lateAcks} ${typeof this.#settings.stream.where}`;
    return new Map(this.#selection.tables.map((table) => [table, digestOf(versions.get(table)!.definition + rest)]));
  }

  #select(batch: AnyBatch, isLoaded: boolean): AnyBatch | undefined {
    const isWhole = !this.#settings.initial || (!isLoaded && this.#settings.stream.where === undefined);
    return this.#filter(isWhole ? batch : { ...batch, changes: this.changesOf(batch), isFiltered: true });
  }

  #selectCaptured(batch: AnyBatch, changes: readonly AnyChange[]): AnyBatch | undefined {
    if (this.#settings.initial)
      return this.#filter({ ...batch, changes: changes.filter(({ table }) => this.#lacks(table, batch.offset)) });
    // `where` has selected these changes already, and must not see them without their old rows.
    const filter = changes.length === 0 ? this.#filter : this.#createFilter({});
    return filter({ ...batch, changes });
  }

  #createFilter(options: SubscriptionSettings['stream']): BatchFilter {
    const { tables, eventTypes: events } = this.#selection;
    return this.#parts.streams.filter({ ...options, tables, events, erasures: 'handled' });
  }

  #findAddedTables(): void {
    if (this.#parts.engine.tables.size !== this.#tableCount) this.#compareTables();
  }

  #compareTables(): void {
    const { initial, stream } = this.#settings;
    const { tables } = this.#selection;
    this.#tableCount = this.#parts.engine.tables.size;
    // With `initial`, `changesOf` applies `where` to rows, so this filter omits it.
    this.#filter = this.#createFilter(initial ? {} : stream);
    if (!initial) return;
    const definitions = this.definitions();
    const all = [...tables, ...this.#loads.keys()];
    this.markOutdated(all.filter((table) => this.#loads.get(table)?.[0] !== definitions.get(table)));
  }

  /** True if the copy has a table, and has loaded it before a batch. */
  #lacks(table: string, offset: number): boolean {
    return offset > (this.#loads.get(table)?.[1] ?? Infinity);
  }

  #moveTo(offset: number, at: number | undefined): void {
    this.offset = this.#newest = offset;
    this.#at = at;
  }
}

/** Whether a batch that outdates a table erases whole rows. Rebuilds and erased fields arrive as normal changes. */
function removesRows(batch: AnyBatch, table: string): boolean {
  const erases = batch.meta['erases'] as Erases | undefined;
  return rebuiltBy(batch) === undefined && (erases === undefined || removesRowsOf(erases, table));
}
