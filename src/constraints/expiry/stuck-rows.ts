import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareBounds, FULL_RANGE, type KeyInterval } from '../../codecs/keys/key-range.js';
import type { Key } from '../../codecs/keys/key.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import { ReadSet } from '../../engine/views/read-set.js';
import type { ScanIterator, ScanPlan } from '../../engine/views/scan-iterator.js';
import type { TableState } from '../../engine/tables/table-state.js';

/** A row that has expired, but whose deletion was refused. */
export interface StuckRow {
  readonly table: TableState;
  readonly key: Key;
  readonly row: Row;
  /** What the deletion has thrown. */
  readonly cause: unknown;
}

export function stuckRowError({ table, key, cause }: StuckRow, row?: Row): MemoirError {
  const message =
    `${table.name} ${key.map(show).join(', ')} has expired, but cannot be deleted: ${messageOf(cause)}. ` +
    'Transactions that read it fail until you change or delete the rows that refer to it; a unique index on fields ' +
    "that `setNull` clears needs `sparse: 'null'`";
  const fields = { reason: 'ExpiredRowStuck', table: table.name, key, cause } as const;
  return new MemoirError('RowInvalid', message, row === undefined ? fields : { ...fields, row });
}

/** Records reads, and refuses those whose range has a stuck row: no transaction may find a row that has expired. */
export class StuckRowGuard extends ReadSet {
  readonly #stuck: readonly StuckRow[];
  readonly #version: number;

  /** @param version the engine version that the transaction reads */
  constructor(stuck: readonly StuckRow[], version: number) {
    super();
    this.#stuck = stuck;
    this.#version = version;
  }

  override add(index: TableIndex, interval = FULL_RANGE): void {
    this.#check(index, interval);
    super.add(index, interval);
  }

  override addScan(plan: ScanPlan, rows: ScanIterator): void {
    this.#check(plan.index, plan.interval);
    super.addScan(plan, rows);
  }

  #check(index: TableIndex, { low, high }: KeyInterval): void {
    const isInRange = (parts: Key): boolean => {
      const key = { parts, side: 0, isPrefix: false } as const;
      return compareBounds(low, key) <= 0 && compareBounds(high, key) >= 0;
    };
    for (const stuck of this.#stuck) {
      const { table, key, row } = stuck;
      if (table.name !== index.place.table || table.rowByKey(key, this.#version) !== row) continue;
      if (!index.keysOf(row).some(isInRange)) continue;
      // Record the read before throwing: a body can catch the error, and then depends on this range.
      super.add(index, { low, high });
      throw stuckRowError(stuck);
    }
  }
}
