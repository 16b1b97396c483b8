import type { Row } from '../../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import { definitionsOf } from '../../../engine/tables/engine-definitions.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import { applyChange } from '../../../engine/tables/apply-batch.js';
import { Engine } from '../../../engine/tables/engine.js';
import { insertBatches, transactionFor } from '../../../projections/building/standalone-projection.js';
import { replaceRows } from '../../../projections/building/table-replacement.js';
import { Projector } from '../../../projections/projector.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { ErasureParts } from '../erasure-parts.js';
import { rowId, type RowPatch } from '../targets/erasure-plan.js';
import { forEachInSlices, type History, type RowsByTable } from '../storage/history.js';
import type { Scrubber } from '../scrubbing/scrubber.js';

export interface RefoldParts {
  /** The store that has the tables of the projections. */
  readonly parts: ErasureParts;
  /** Sorted so that each comes after those whose tables it reads. */
  readonly definitions: readonly ProjectionDefinition[];
  /** Gets the patches that remove the affected rows. */
  readonly scrubber: Scrubber;
  /** Removes the erased values from a row of a source. */
  readonly scrubRow: (table: string, key: unknown, row: Row, offset: number) => Row | undefined;
  /** The batch that corrects the tables, if it is not that of the erasure. */
  readonly correctedAt?: number;
}

/**
 * Folds projections again, from a history without the erased values, and compares the results with the rows that were
 * stored. A stored row that differs was made from erased values: it is removed from that state on.
 */
export class Refold {
  /** The projections whose past states are incomplete, with the first such state. */
  readonly incomplete = new Map<string, number>();
  /** The stored rows to remove. */
  readonly removed: RowPatch[] = [];
  readonly #parts: RefoldParts;
  /** The tables of the projections, and copies of their sources. */
  readonly #engine: Engine;
  readonly #projector: Projector;
  /** The projection that owns each table. */
  readonly #owners = new Map<string, string>();
  /** By projection, the first state that is compared. Earlier ones have no erased values. */
  readonly #since = new Map<string, number>();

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
      const rows = this.#scrubbed(name, oldest.get(name)!.values(), offset);
      await forEachInSlices(insertBatches(table, rows, labels), (batch) => this.#fold(batch));
    }
    this.startComparing(history);
    await this.compareOldest(history, oldest);
  }

  /** The tables of the projections and their sources. */
  get tables(): readonly string[] {
    return [...this.#engine.tables.keys()];
  }

  /** Sets the offset from which each projection is compared. Call after the scrubber has scanned the history. */
  startComparing({ head }: History): void {
    const { definitions, scrubber } = this.#parts;
    for (const definition of definitions) {
      const upstream = [...definition.sources.keys()].map(
        (name) => this.#since.get(this.#owners.get(name)!) ?? Infinity,
      );
      this.#since.set(definition.name, Math.min(head + 1, scrubber.findings.firstTouched(definition), ...upstream));
    }
  }

  /** Compares the stored and refolded rows as of the start of the history. A differing row may be of any age. */
  async compareOldest(history: History, known?: RowsByTable): Promise<void> {
    const { floor } = history;
    const oldest = known ?? (await history.oldestRows([...this.#owners.keys()]));
    for (const [name, projection] of this.#owners) {
      if (this.#since.get(projection)! >= floor) continue;
      const table = this.#engine.tables.get(name)!;
      let count = 0;
      await forEachInSlices(oldest.get(name)!.values(), (row) => {
        if (row === undefined) return;
        count++;
        if (!equalPlain(row, table.rowByKey(table.keyOf(row)))) this.#remove(changeOf(table, undefined, row), 0);
      });
      if (count !== table.rowCountAt(Infinity)) this.#addIncomplete(name, floor - 1);
    }
  }

  /**
   * Folds a batch without the erased values. @throws `ProjectionFailed`, `ImpureFold`; nothing has changed then
   *
   * @param stored the changes that the store has at that offset, if they are known
   */
  fold(batch: AnyBatch, stored: readonly AnyChange[] | undefined): void {
    const made = this.#fold(batch);
    if (stored === undefined) return;
    const { offset } = batch;
    const isCompared = ({ table }: AnyChange): boolean => offset >= this.#since.get(this.#owners.get(table)!)!;
    const ids = new Set<string>();
    for (const change of stored.filter(isCompared)) {
      const { table: name, key, after } = change;
      const table = this.#engine.tables.get(name)!;
      ids.add(rowId(name, key));
      if (equalPlain(after, table.rowByKey(table.toPrimaryKey(key)))) continue;
      if (after === undefined) this.#addIncomplete(name, offset);
      else this.#remove(change, offset);
    }
    for (const { table, key, before, after } of made.filter(isCompared))
      if (!ids.has(rowId(table, key)) && !equalPlain(before, after)) this.#addIncomplete(table, offset);
  }

  /** Applies a batch to the copies of the sources, but does not fold it. */
  skip(batch: AnyBatch): void {
    this.#transact(batch, () => this.#applyToSources(batch));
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
      if (tx.engine.savepoint > savepoint && this.#owners.has(name)) this.#addIncomplete(name, undefined);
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

  *#scrubbed(name: string, rows: Iterable<Row | undefined>, offset: number): Generator<Row> {
    const { scrubber, scrubRow } = this.#parts;
    const table = this.#engine.tables.get(name)!;
    for (const row of rows) {
      const scrubbed = row && scrubRow(name, table.keyOf(row), row, offset);
      if (scrubbed !== row) scrubber.findings.touchTable(name, 0);
      if (scrubbed !== undefined) yield scrubbed;
    }
  }

  #remove({ table, key }: AnyChange, from: number): void {
    const { scrubber, correctedAt } = this.#parts;
    if (scrubber.patches.isGone(table, key, from)) return;
    const patch = correctedAt === undefined ? { table, key, from } : { table, key, from, to: correctedAt };
    scrubber.patches.add(patch);
    scrubber.findings.touchTable(table, from);
    this.removed.push(patch);
    const projection = this.#owners.get(table)!;
    this.incomplete.set(projection, Math.min(from, this.incomplete.get(projection) ?? this.#since.get(projection)!));
  }

  /** Marks a projection's past as incomplete. @param offset a state that lacks a row; ignored if already incomplete */
  #addIncomplete(table: string, offset: number | undefined): void {
    const { parts, scrubber } = this.#parts;
    const projection = this.#owners.get(table)!;
    if (offset !== undefined && parts.projectionPast.isIncomplete(projection, offset)) return;
    const since = this.#since.get(projection)!;
    scrubber.findings.touchTable(table, since);
    if (!this.incomplete.has(projection)) this.incomplete.set(projection, since);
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
