// Decides which recorded row versions of a projection survive an erasure.
// See src/corrections/erasure/README.md#recorded-row-versions.
//
// - A version stays if it is older than the first erased input, or equals the fold of the erased log.
// - Any other version may hold erased data. Its row is removed from the log until the next version that stays.
// - A state is incomplete while a row is removed, or differs from the fold after either of them has changed.

import { equalPlain } from '../../../codecs/values/equality.js';
import type { Engine } from '../../../engine/tables/engine.js';
import type { AnyChange } from '../../../log/batch.js';
import type { OffsetRange } from '../../../log/history/archive.js';
import type { IncompleteRange, RemovalRange } from '../../../log/system-catalog/incomplete-ranges.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { Redactor } from '../redacting/redactor.js';
import type { RowsByTable } from '../storage/history.js';
import { rowId } from '../targets/erasure-plan.js';

/** The ranges become part of every later snapshot, so one erasure adds at most this many to each list. */
const RANGES_MAX = 64;

export interface VersionComparisonParts {
  readonly parts: ErasureParts;
  /** Gets the patches that remove versions. */
  readonly redactor: Redactor;
  /** The batch that corrects the tables, if it is not that of the erasure. */
  readonly correctedAt?: number;
}

type RowRef = Pick<AnyChange, 'table' | 'key'>;

/** A recorded version of a row. `after` is undefined if the row does not exist. */
type Version = Pick<AnyChange, 'table' | 'key' | 'after'>;

/** Compares the recorded versions of one projection with a new fold, in the order of the log. */
export class VersionComparison {
  readonly definition: ProjectionDefinition;
  /** The first state that may have erased values. */
  readonly since: number;
  removedVersions = 0;
  /** Counts the patches that were begun or ended. */
  revisions = 0;
  readonly #parts: VersionComparisonParts;
  readonly #folded: Engine;
  /** The recorded versions that differ from the fold, by `rowId`. All other rows equal it. */
  readonly #differing = new Map<string, Version>();
  /** Those of them that have changed from `since` on, in the log or in the fold. */
  readonly #affected = new Set<string>();
  /** The patches of the rows that are removed at the moment, by `rowId`. */
  readonly #removed = new Map<string, RowRef & { readonly from: number; to?: number }>();
  readonly #incomplete = new OffsetRuns();
  /** By table: the batches in which a removal looks like a deletion. A real deletion ends a run. */
  readonly #removals = new Map<string, OffsetRuns>();

  constructor(parts: VersionComparisonParts, definition: ProjectionDefinition, folded: Engine, since: number) {
    this.#parts = parts;
    this.definition = definition;
    this.#folded = folded;
    this.since = since;
  }

  get incomplete(): readonly IncompleteRange[] {
    return this.#incomplete.atMost(RANGES_MAX).map((range) => ({ projection: this.definition.name, ...range }));
  }

  get removals(): readonly RemovalRange[] {
    return [...this.#removals].flatMap(([table, runs]) => runs.atMost(RANGES_MAX).map((one) => ({ table, ...one })));
  }

  /** Compares the changes of a batch. The fold must be at the same offset. */
  addBatch(offset: number, recorded: readonly AnyChange[], folded: readonly AnyChange[]): void {
    const { tables } = this.definition;
    const written = new Set<string>();
    for (const change of recorded) {
      if (!tables.has(change.table)) continue;
      const id = rowId(change.table, change.key);
      const keepsBefore = change.before !== undefined && !this.#removed.has(id);
      written.add(id);
      this.#addVersion(id, change, offset, offset);
      if (keepsBefore) this.#trackDeletion(id, change, offset);
    }
    for (const { table, key, before, after } of folded) {
      if (!tables.has(table)) continue;
      const id = rowId(table, key);
      if (written.has(id) || equalPlain(before, after)) continue;
      this.#compare(id, this.#differing.get(id) ?? { table, key, after: before }, offset);
    }
    this.#endState(offset);
  }

  /**
   * Compares a whole state, whose rows no batch has written. Yields after each row.
   *
   * @param from the first state that may have these versions
   */
  *addState(offset: number, rows: RowsByTable, from: number): Generator<undefined> {
    const missing = new Map<string, RowRef>([...this.#differing, ...this.#removed]);
    for (const name of this.definition.tables.keys()) {
      const table = this.#folded.tables.get(name)!;
      for (const [, row] of table.rows.entries()) {
        const version = row && changeOf(table, undefined, row);
        if (version !== undefined) missing.set(rowId(name, version.key), version);
        yield undefined;
      }
      for (const row of rows.get(name)!.values()) {
        if (row === undefined) continue;
        const version = changeOf(table, undefined, row);
        const id = rowId(name, version.key);
        missing.delete(id);
        this.#addVersion(id, version, offset, from);
        yield undefined;
      }
    }
    for (const [id, { table, key }] of missing) this.#addVersion(id, { table, key, after: undefined }, offset, offset);
    if (this.#isIncomplete) this.#incomplete.add(from);
    this.#endState(offset);
  }

  /** A second call for the same state overrules the first. */
  #endState(offset: number): void {
    if (this.#isIncomplete) this.#incomplete.add(offset);
    else this.#incomplete.endBefore(offset);
  }

  get #isIncomplete(): boolean {
    return this.#removed.size > 0 || this.#affected.size > 0;
  }

  #addVersion(id: string, version: Version, offset: number, from: number): void {
    this.#compare(id, version, offset);
    if (version.after !== undefined && this.#affected.has(id)) this.#remove(id, version, from);
    else this.#endRemoval(id, offset);
  }

  #compare(id: string, version: Version, offset: number): void {
    const { parts, redactor } = this.#parts;
    const table = this.#folded.tables.get(version.table)!;
    if (equalPlain(version.after, table.rowByKey(table.toPrimaryKey(version.key)))) {
      this.#differing.delete(id);
      this.#affected.delete(id);
      return;
    }
    this.#differing.set(id, version);
    if (offset < this.since) return;
    this.#affected.add(id);
    if (!parts.projectionPast.incomplete.has(this.definition.name, offset))
      redactor.findings.touchTable(version.table, this.since);
  }

  #remove(id: string, { table, key }: RowRef, from: number): void {
    const { redactor, correctedAt } = this.#parts;
    this.removedVersions++;
    if (this.#removed.has(id)) return;
    const patch = { table, key, from, ...(correctedAt !== undefined && { to: correctedAt }) };
    redactor.patches.add(patch);
    redactor.findings.touchTable(table, from);
    this.#removed.set(id, patch);
    this.revisions++;
  }

  #endRemoval(id: string, offset: number): void {
    const patch = this.#removed.get(id);
    if (patch === undefined) return;
    patch.to = offset;
    this.#removed.delete(id);
    this.revisions++;
  }

  /** Call for a change whose `before` stays. If its `after` goes, the rewritten log has a deletion in its place. */
  #trackDeletion(id: string, { table, after }: AnyChange, offset: number): void {
    const { projectionPast } = this.#parts.parts;
    if (this.#removed.has(id)) this.#removals.getOrInsertComputed(table, () => new OffsetRuns()).add(offset);
    else if (after === undefined && !projectionPast.incomplete.hasRemovals(table, offset))
      this.#removals.get(table)?.end();
  }
}

/** Collects ascending offsets into ranges. A range grows until it is ended. */
class OffsetRuns {
  readonly #ranges: { from: number; to: number }[] = [];
  #isOpen = false;

  add(offset: number): void {
    const last = this.#ranges.at(-1);
    if (last !== undefined && (this.#isOpen || offset <= last.to + 1)) last.to = offset;
    else this.#ranges.push({ from: offset, to: offset });
    this.#isOpen = true;
  }

  end(): void {
    this.#isOpen = false;
  }

  /** Like `end`, but also takes back `offset` if it was added last. */
  endBefore(offset: number): void {
    const last = this.#ranges.at(-1);
    if (last?.from === offset) this.#ranges.pop();
    else if (last?.to === offset) last.to--;
    this.end();
  }

  /** The ranges. If there are more than `count`, those that lie closest together are joined. */
  atMost(count: number): readonly OffsetRange[] {
    const ranges = this.#ranges;
    const gaps = ranges.map(({ from }, index) => ({ index, length: from - (ranges[index - 1]?.to ?? -Infinity) }));
    const widest = gaps.sort((a, b) => b.length - a.length).slice(0, count);
    const starts = widest.map(({ index }) => index).sort((a, b) => a - b);
    return starts.map((start, i) => {
      const end = starts[i + 1] ?? ranges.length;
      return { from: ranges[start]!.from, to: ranges[end - 1]!.to };
    });
  }
}
