// Scans the changes that lead from one past state to the next. Before the boundary of a recomputed table, those are
// not the recorded ones, and a rule that mixed the two could show hidden rows
// (docs/design/the-past.md#the-recomputed-past).

import { checked, type AnyBatch, type RowChange, type Steps } from '../../../core/facade.js';
import { idOfAll } from '../../../query/facade.js';
import { internalsOf, PAST } from '../../../store/facade.js';
import type { Row } from '../access/policy.js';
import type { Requester } from '../resources/state-reader.js';
import type { ServerParts } from '../route.js';
import { BatchReader, bytesOfBatches } from './batch-reader.js';

export type StoredChange = Omit<RowChange<Row>, 'id'>;

/** The offsets of the first and the last batch. */
export interface BatchRange {
  readonly from: number;
  readonly to: number;
}

/** Visits batches in order. The changes of other tables than `tables` stay as recorded. Folds are charged. */
export function* scanBatches(
  parts: ServerParts,
  request: Requester,
  { tables, from, to }: BatchRange & { readonly tables: readonly string[] },
  visit: (batches: readonly AnyBatch[]) => Steps<void>,
): Steps<void> {
  const { reader, scheduler } = parts;
  const past = internalsOf(parts.store)[PAST]?.();
  for (const table of tables) past?.checkChanges(table);
  using recorded = new BatchReader(parts, request);
  using charge = request.charge();
  using converter = reader.states.recomputedPast?.converter(request.signal);
  for (let next = from; next <= to;) {
    let batches = yield* recorded.group(next, to);
    if (converter !== undefined && next <= reader.boundaryOf(tables)) {
      batches = yield* checked(converter.convert(batches, tables), () => charge.resize(converter.bytes));
      charge.resize(converter.bytes + (yield* bytesOfBatches(scheduler, batches, false)));
    }
    yield* visit(batches);
    next = batches.at(-1)!.offset + 1;
  }
}

/** Visits the changes of one row in order. */
export function scanRow(
  parts: ServerParts,
  request: Requester,
  row: BatchRange & { readonly table: string; readonly key: unknown },
  visit: (change: StoredChange) => void,
): Steps<void> {
  const { reader, scheduler } = parts;
  const past = internalsOf(parts.store)[PAST]?.();
  const id = idOfKey(row.key);
  const tables = [row.table];
  return scanBatches(parts, request, { ...row, tables }, function* (batches) {
    const boundary = reader.boundaryOf(tables);
    for (const { offset, at, meta, changes } of batches) {
      for (const { table, key, kind, before, after } of changes) {
        if (scheduler.isDue()) yield;
        if (table !== row.table || idOfKey(key) !== id) continue;
        const change = { offset, at, meta, kind, before, after } as StoredChange;
        if (offset <= boundary || past?.isRemoval(table, change) !== true) visit(change);
      }
    }
  });
}

/** Equal for equal keys, whether they are single values or lists. */
function idOfKey(key: unknown): unknown {
  return idOfAll([key].flat());
}
