import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import { definitionsOf } from '../../../engine/tables/engine-definitions.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import { applyChange } from '../../../engine/tables/apply-batch.js';
import { Engine } from '../../../engine/tables/engine.js';
import { insertBatches, transactionFor } from '../../../projections/building/standalone-projection.js';
import { replaceRows } from '../../../projections/building/table-replacement.js';
import { Projector } from '../../../projections/projector.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { lossSequences } from '../../../log/system-catalog/incomplete-ranges.js';
import { catalogChanges } from '../../../log/system-catalog/kinds.js';
import { withReaders } from '../../../projections/building/projection-versions.js';
import type { BatchSequences } from '../../../log/system-catalog/sequences.js';
import type { ErasureReceipt } from '../erasure-types.js';
import { forEachInSlices, type History, type RowsByTable } from '../storage/history.js';
import { VersionComparison, type VersionComparisonParts } from './version-comparison.js';

export interface RefoldParts extends VersionComparisonParts {
  /** Sorted so that each comes after those whose tables it reads. */
  readonly definitions: readonly ProjectionDefinition[];
  /** Removes the erased values from a row of a source. */
  readonly redactRow: (table: string, key: unknown, row: Row, offset: number) => Row | undefined;
}

/**
 * Folds projections again, from a history without the erased values, and compares the results with the rows that were
 * stored.
 */
export class Refold {
  readonly #parts: RefoldParts;
  /** The tables of the projections, and copies of their sources. */
  readonly #engine: Engine;
  readonly #projector: Projector;
  /** The projection that owns each table. */
  readonly #owners = new Map<string, string>();
  /** By the name of the projection. */
  readonly #comparisons = new Map<string, VersionComparison>();

  constructor(refold: RefoldParts) {
    const { parts, definitions } = refold;
    const present = definitionsOf(parts.engine);
    const names = definitions.flatMap(({ sources, tables }) => [...sources.keys(), ...tables.keys()]);
    this.#parts = refold;
    this.#engine = new Engine(new Map(names.map((name) => [name, present.get(name)!])), parts.settings.filterRows);
    this.#projector = new Projector(definitions, { ...parts.settings, purityCheckEvery: 0 });
    for (const { name, tables } of definitions) for (const table of tables.keys()) this.#owners.set(table, name);
  }

  /** Builds the projections from the rows of their sources before the oldest batch of a history, and compares them. */
  async load(history: History): Promise<void> {
    const oldest = await history.oldestRows(this.tables);
    const offset = history.floor - 1;
    const labels = { offset, at: Math.max(0, this.#parts.parts.log.timeOf(offset)) };
    for (const [name, table] of this.#engine.tables) {
      if (this.#owners.has(name)) continue;
      const rows = this.#redacted(name, oldest.get(name)!.values(), offset);
      await forEachInSlices(insertBatches(table, rows, labels), (batch) => this.#fold(batch));
    }
    this.startComparing(history);
    await this.compareOldest(history, oldest);
  }

  /** The tables of the projections and their sources. */
  get tables(): readonly string[] {
    return [...this.#engine.tables.keys()];
  }

  /** Sets the offset from which each projection is compared. Call after the redactor has scanned the history. */
  startComparing({ head }: History): void {
    const { definitions, redactor } = this.#parts;
    for (const definition of definitions) {
      const upstream = [...definition.sources.keys()].map((name) => this.#comparisonOf(name)?.since ?? Infinity);
      const since = Math.min(head + 1, redactor.findings.firstTouched(definition), ...upstream);
      this.#comparisons.set(definition.name, new VersionComparison(this.#parts, definition, this.#engine, since));
    }
  }

  /** Compares the stored and refolded rows as of the start of the history. A differing row may be of any age. */
  async compareOldest(history: History, known?: RowsByTable): Promise<void> {
    const oldest = known ?? (await history.oldestRows([...this.#owners.keys()]));
    for (const comparison of this.#comparisons.values())
      await forEachInSlices(comparison.addState(history.floor - 1, oldest, 0));
  }

  /** Compares the rows that a node has built at a batch without logging them. Call after `fold`. */
  async compareConverted(batch: AnyBatch, history: History): Promise<void> {
    const { offset } = batch;
    for (const comparison of this.#comparisons.values()) {
      const { definition } = comparison;
      const isConversion = (one: AnyBatch): boolean => this.#convertedBy(one).includes(definition.name);
      if (!isConversion(batch)) continue;
      const rows = await history.convertedRows([...definition.tables.keys()], offset, isConversion);
      await forEachInSlices(comparison.addState(offset, rows, offset));
    }
  }

  #convertedBy({ sequences }: AnyBatch): readonly string[] {
    if (sequences === undefined) return [];
    const { converted } = catalogChanges(Object.entries(sequences));
    const all = this.#parts.parts.settings.projections;
    return withReaders(all, ({ name }) => converted.includes(name)).map(({ name }) => name);
  }

  /**
   * Folds a batch without the erased values. @throws `ProjectionFailed`, `ImpureFold`; nothing has changed then
   *
   * @param stored the changes that the store has at that offset, if they are known
   */
  fold(batch: AnyBatch, stored: readonly AnyChange[] | undefined): void {
    const made = this.#fold(batch);
    if (stored === undefined) return;
    for (const comparison of this.#comparisons.values()) comparison.addBatch(batch.offset, stored, made);
  }

  /** Grows whenever the patches of the redactor change. */
  get revisions(): number {
    return [...this.#comparisons.values()].reduce((sum, { revisions }) => sum + revisions, 0);
  }

  get lostHistory(): ErasureReceipt['lostHistory'] {
    return [...this.#comparisons].flatMap(([projection, { removedVersions: versions, incomplete }]) =>
      incomplete.length === 0 ? [] : { projection, versions, states: incomplete.map(({ from, to }) => ({ from, to })) },
    );
  }

  /** The sequences by which the correcting batch records what the history has lost. */
  sequences(offset: number): BatchSequences {
    const all = [...this.#comparisons.values()];
    const loss = { incomplete: all.flatMap((one) => one.incomplete), removals: all.flatMap((one) => one.removals) };
    return lossSequences(loss, this.#parts.parts.pending.sequences, offset);
  }

  /** Applies a batch to the copies of the sources, but does not fold it. */
  skip(batch: AnyBatch): void {
    this.#transact(batch, () => this.#applyToSources(batch));
    for (const comparison of this.#comparisons.values()) comparison.addBatch(batch.offset, [], []);
  }

  /** Ends the subscription of a pipeline. The tables stay readable. */
  unsubscribe(): void {
    this.#projector.pipeline?.unsubscribe();
  }

  /** Overwrites tables of the store with the refolded rows. Default: the tables of the projections. */
  replaceTables(tx: OpenTransaction, tables: Iterable<string> = this.#owners.keys()): void {
    for (const name of tables) {
      const { savepoint } = tx.engine;
      replaceRows(tx, tx.engine.tables.get(name)!, this.#engine.tables.get(name)!);
      const since = this.#comparisonOf(name)?.since;
      if (tx.engine.savepoint > savepoint && since !== undefined) this.#parts.redactor.findings.touchTable(name, since);
    }
  }

  /** What folding a batch would change in the tables of the projections. */
  preview(batch: AnyBatch): readonly AnyChange[] {
    return this.#transact(batch, (tx) => {
      const changes = this.#projector.fold(tx, this.#applyToSources(batch), batch.events);
      this.#engine.rollback(0);
      return changes.filter(({ table }) => this.#owners.has(table));
    });
  }

  *#redacted(name: string, rows: Iterable<Row | undefined>, offset: number): Generator<Row> {
    const { redactor, redactRow } = this.#parts;
    const table = this.#engine.tables.get(name)!;
    for (const row of rows) {
      const redacted = row && redactRow(name, table.keyOf(row), row, offset);
      if (redacted !== row) redactor.findings.touchTable(name, 0);
      if (redacted !== undefined) yield redacted;
    }
  }

  #comparisonOf(table: string): VersionComparison | undefined {
    return this.#comparisons.get(this.#owners.get(table)!);
  }

  #fold(batch: AnyBatch): readonly AnyChange[] {
    return this.#transact(batch, (tx) => this.#projector.fold(tx, this.#applyToSources(batch), batch.events));
  }

  #applyToSources({ offset, changes }: AnyBatch): readonly AnyChange[] {
    const own = changes.filter(({ table }) => this.#engine.tables.has(table) && !this.#owners.has(table));
    for (const change of own) applyChange(this.#engine, offset, change);
    return own;
  }

  #transact<A>(batch: AnyBatch, work: (tx: OpenTransaction) => A): A {
    const engine = this.#engine;
    const { settings, transactions } = this.#parts.parts;
    const tx = transactionFor(batch, engine, settings);
    engine.beginAtSameVersion();
    try {
      // Folds must not write to the store.
      return transactions.isRunning ? work(tx) : transactions.forbidDuring(() => work(tx));
    } catch (error) {
      engine.rollback(0);
      throw error;
    } finally {
      tx.end();
      engine.endTransaction();
      engine.trim(engine.version, Infinity);
    }
  }
}
