import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { prefixInterval } from '../../codecs/keys/key-range.js';
import type { ReadContext } from '../../engine/views/read-context.js';
import type { ReadSet } from '../../engine/views/read-set.js';
import { ScanIterator } from '../../engine/views/scan-iterator.js';
import {
  isSameReference,
  referencedKey,
  referrerRange,
  referrers,
  type References,
} from '../../constraints/references/references.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { OwnTable } from './own-writes.js';

/** The state that an asynchronous transaction reads, and its own writes. */
export interface ReferenceContext extends ReadContext {
  readonly readSet: ReadSet;
  /** The store's table. Read it at `version` to get its state at the start of the transaction. */
  viewedTable(name: string): TableState;
  /** The part of a table that the transaction has written; created if there is none. */
  ownTable(name: string): OwnTable;
}

/** Loads the rows that `row` references into the transaction's overlay. @param before the row that `row` replaces */
export function loadReferenced(
  context: ReferenceContext,
  references: References,
  table: string,
  before: Row | undefined,
  row: Row,
): void {
  for (const reference of references.from(table)) {
    if (reference.deferrable || (before !== undefined && isSameReference(reference, before, row))) continue;
    const key = referencedKey(reference, row);
    if (key === undefined) continue;
    const own = context.ownTable(reference.target);
    const target = context.viewedTable(reference.target);
    context.readSet.add(target.primary, prefixInterval(key));
    const slot = target.slotOf(key);
    const referenced = slot < 0 ? undefined : target.rowAt(slot, context.version);
    if (referenced !== undefined) own.all.load(own, referenced);
  }
}

/** Loads the rows that reference the deleted keys into the transaction's overlay, following cascading deletes. */
export function loadReferrers(
  context: ReferenceContext,
  references: References,
  table: string,
  keys: readonly Key[],
): void {
  const deleted = keys.map((key) => ({ table, key }));
  const seen = new Set<Row>();
  for (let i = 0; i < deleted.length; i++) {
    const { table: target, key } = deleted[i]!;
    for (const reference of references.to(target)) {
      const own = context.ownTable(reference.table);
      const interval = referrerRange(reference, key);
      if (interval === undefined || (reference.onDelete === 'restrict' && reference.deferrable)) continue;
      const viewed = context.viewedTable(reference.table);
      const index = viewed.registry.find(reference.index, context.offset);
      const range = { table: viewed, index, interval, reverse: false, limit: Infinity, filter: undefined };
      const plan = { ...range, version: context.version, context };
      const rows = new ScanIterator(plan);
      context.readSet.addScan(plan, rows);
      for (const row of rows) own.all.load(own, row);
      if (reference.onDelete !== 'cascade') continue;
      for (const slot of referrers(own.all.engine.tables, reference, key)) {
        const row = own.table.rows.at(slot)!;
        if (seen.has(row)) continue;
        seen.add(row);
        deleted.push({ table: reference.table, key: own.table.keyOf(row) });
      }
    }
  }
}
