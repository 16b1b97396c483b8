import type { Row } from '../../codecs/definitions/index-definition.js';
import { prefixInterval } from '../../codecs/keys/key-range.js';
import type { Key } from '../../codecs/keys/key.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { explain, type Explanation } from '../../engine/views/explain.js';
import { MergedIterator } from '../../engine/views/merged-iterator.js';
import type { ReadContext } from '../../engine/views/read-context.js';
import { ScanIterator, type RowIterator, type ScanPlan } from '../../engine/views/scan-iterator.js';
import { INSPECT } from '../../engine/views/summary.js';
import { Scan, scanSummary, UntypedTableReader } from '../../engine/views/table-reader.js';
import type { PastTable } from '../loader/past-table.js';
import { sharedKeyError } from '../loader/shared-keys.js';

/** Loads the parts of a past state that a reader asks for. Both methods throw if loading is asynchronous. */
export interface PastRows {
  row(table: TableState, key: Key): Row | undefined;
  /** Loads a table's past state. @param index the index of `table` that the caller is about to read */
  table(table: TableState, index?: TableIndex): PastTable;
}

type Arguments = readonly [unknown?, unknown?];

/**
 * A table in a view of a partial state. `table` and the version of the context are those of the base: ranges are
 * checked, planned and recorded against the store's own indexes.
 */
export class PastTableReader extends UntypedTableReader {
  readonly #past: PastRows;

  constructor(table: TableState, context: ReadContext, past: PastRows) {
    super(table, context);
    this.#past = past;
  }

  override get countsEntries(): boolean {
    return false;
  }

  override get(key: unknown): Row | undefined {
    const { context, table } = this;
    context.assertOpen();
    const parts = table.toPrimaryKey(key);
    context.readSet?.add(table.primary, prefixInterval(parts));
    return this.#past.row(table, parts);
  }

  override scan(...args: Arguments): Iterable<Row> {
    const plan = this.planFor(args, {});
    return new PastScan(plan, this.context, (isRecorded) => (isRecorded ? this.pass(plan) : this.iterate(plan)));
  }

  override explain(...args: Arguments): Explanation {
    const plan = this.planFor(args, {});
    const inBase = explain(plan, this.context);
    const past = this.#past.table(this.table, plan.index);
    const own = explain(onOwnRows(plan, past), { ...this.context, readSet: undefined });
    if (past.base === undefined) return own;
    const entries = inBase.entries + own.entries;
    const rowsMax = Math.min(entries + inBase.past, past.size, own.filter ? Infinity : plan.limit);
    return { ...inBase, entries, exact: false, tableRows: past.size, rowsMax };
  }

  protected override findIn(index: TableIndex, key: readonly unknown[]): Row | undefined {
    if (index !== this.table.primary) return this.first(index.plan.name, { prefix: key });
    return this.get(this.table.definition.bare ? key[0] : key);
  }

  protected override rowCount(): number {
    const past = this.#past.table(this.table);
    refuseDuplicates(past, (duplicates) => duplicates.rows());
    return past.size;
  }

  protected override pass(plan: ScanPlan): RowIterator {
    const rows = this.iterate(plan);
    this.context.readSet?.addScan(plan, rows);
    return rows;
  }

  protected override iterate(plan: ScanPlan): RowIterator {
    const { table } = this;
    this.context.assertOpen();
    const past = this.#past.table(table, plan.index);
    refuseDuplicates(past, (duplicates) => new ScanIterator(onOwnRows(plan, duplicates)));
    if (past.base === undefined) return new ScanIterator(onOwnRows(plan, past));
    const all = { ...plan, limit: Infinity, filter: undefined };
    return new MergedIterator(plan, new ScanIterator(all), new ScanIterator(onOwnRows(all, past)), (row) => {
      const isReplaced = past.replaces(table.keyOf(row));
      if (isReplaced) past.skipped++;
      return isReplaced;
    });
  }
}

/** @throws `SchemaIncompatible` if a read covers a row that shares its key with another */
function refuseDuplicates(past: PastTable, read: (duplicates: PastTable) => Iterator<Row>): void {
  for (const duplicates of past.duplicates) {
    const first = read(duplicates).next();
    if (first.done !== true) throw sharedKeyError(past.name, past.own.keyOf(first.value), past.offset);
  }
}

function onOwnRows(plan: ScanPlan, { own }: PastTable): ScanPlan {
  return { ...plan, table: own, index: own.registry.named(plan.index.plan.name), version: Infinity };
}

class PastScan extends Scan {
  readonly #plan: ScanPlan;
  readonly #start: (isRecorded: boolean) => RowIterator;

  constructor(plan: ScanPlan, context: ReadContext, start: (isRecorded: boolean) => RowIterator) {
    super(plan, context);
    this.#plan = plan;
    this.#start = start;
  }

  override [Symbol.iterator](): RowIterator {
    return this.#start(true);
  }

  override [INSPECT](): object {
    return scanSummary(
      () => this.#plan,
      () => this.#start(false),
    );
  }
}
