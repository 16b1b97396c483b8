import type { Row } from '../codecs/definitions/index-definition.js';
import { sizeOf } from '../codecs/values/plain-data.js';
import { changesIn } from '../core/past-reads.js';
import type { DiffQuery } from '../engine/history/past-source.js';
import { PartialState } from './partial/partial-state.js';
import { mayShareKeys, PastChanges, reverted, rowsAfter, sharedKeyError } from './loader/shared-keys.js';
import type { PastStateParts } from './past-states-feature.js';
import { RecomputedBatches } from './recomputed/recomputed-changes.js';
import type { BatchReader, OffsetRange } from '../log/history/archive.js';
import { kindOf, tupleOf, type AnyChange } from '../log/batch.js';
import { NetChanges, rowId } from '../log/streams/net-changes.js';
import { ResultLimit } from '../log/history/result-limit.js';
import type { Steps } from '../platform/async/steps.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import type { RowRef, AnyRowChange } from '../engine/history/row-history.js';
import type { TableState } from '../engine/tables/table-state.js';

/** @throws `SchemaIncompatible` if the changes of a key are those of several rows that had it at the same time */
export function* checkSingleRow(
  parts: PastStateParts,
  row: RowRef,
  from: number,
  changes: readonly AnyRowChange[],
  pacer: Pacer,
): Steps<void> {
  const [first] = changes;
  if (first === undefined || row.table.definition.isMigrated !== true) return;
  // With `from` at 1, skip `isAmbiguous`: the check starts at the empty state, and needs no reads.
  if (from > 1 && !(yield* isAmbiguous(parts, row.table, first.offset, pacer))) return;
  let [present] = yield* rowsAt(parts, [row], from - 1, pacer);
  for (const { offset, before, after } of changes) {
    if (before === undefined && present !== undefined) throw sharedKeyError(row.table.name, row.key, offset);
    present = after;
  }
}

/**
 * Like `diff`, but also correct if migrated rows shared a primary key between the two offsets.
 *
 * @throws `SchemaIncompatible` if rows share a key at `from` or `to`
 */
export function* migratedDiff(parts: PastStateParts, query: DiffQuery, pacer: Pacer): Steps<readonly AnyChange[]> {
  const { from, to } = query;
  if (from > to) return reverted(yield* migratedDiff(parts, { ...query, from: to, to: from }, pacer));
  const batches = new RecomputedBatches(parts, query, pacer);
  try {
    return batches.withoutRefused(yield* netChanges(parts, batches, query, pacer));
  } finally {
    batches.close();
  }
}

function* netChanges(
  parts: PastStateParts,
  batches: BatchReader,
  { from, to, tables }: DiffQuery,
  pacer: Pacer,
): Steps<readonly AnyChange[]> {
  const { engine, projectionPast } = parts;
  const ambiguous = new Set<string>();
  for (const table of engine.tables.values()) {
    if (tables?.has(table.name) === false || projectionPast.boundaries.has(table.name)) continue;
    if (yield* isAmbiguous(parts, table, from + 1, pacer)) ambiguous.add(table.name);
  }
  const net = new NetChanges();
  const migrated = new PastChanges(engine);
  const limit = new ResultLimit('diff');
  for (let offset = from + 1; offset <= to; offset++) {
    const changes = changesIn(tables, (yield* batches.at(offset)).changes);
    net.add(changes);
    limit.merge(changes, net.byRow);
    if (ambiguous.size === 0) continue;
    const chained = changes.filter(({ table }) => ambiguous.has(table));
    migrated.add(chained);
    for (const change of chained) limit.add(sizeOf(change));
  }
  if (ambiguous.size === 0) return net.list();
  const exact = yield* netOfChains(parts, [...migrated.chains.values()], { from, to }, pacer);
  const missing = new Map(exact.map((change) => [rowId(change.table, tupleOf(change.key)), change]));
  // The changes keep their order.
  const corrected = net.list().flatMap((change) => {
    if (!ambiguous.has(change.table)) return change;
    const id = rowId(change.table, tupleOf(change.key));
    const found = missing.get(id);
    missing.delete(id);
    return found ?? [];
  });
  return [...corrected, ...missing.values()];
}

function* netOfChains(
  parts: PastStateParts,
  chains: readonly (readonly AnyChange[])[],
  { from, to }: OffsetRange,
  pacer: Pacer,
): Steps<readonly AnyChange[]> {
  const refs = chains.map(([first]) => {
    const table = parts.engine.tables.get(first!.table)!;
    return { table, key: table.toPrimaryKey(first!.key) };
  });
  const starts = yield* rowsAt(parts, refs, from, pacer);
  const net = new NetChanges();
  for (const [i, chain] of chains.entries()) {
    const { table, key, before = starts[i] } = chain[0]!;
    const [after, other] = rowsAfter([before], chain);
    if (other !== undefined) throw sharedKeyError(table, tupleOf(key), to);
    if ((before ?? after) !== undefined) net.add([{ table, key, kind: kindOf(before, after), before, after }]);
    if (pacer.isDue()) yield pacer.pause();
  }
  return net.list();
}

/** True if migrated rows may share a key before `batch`. The states in the store's own engine have unique keys. */
function* isAmbiguous(
  { retained, retention }: PastStateParts,
  table: TableState,
  batch: number,
  pacer: Pacer,
): Steps<boolean> {
  return batch <= retention.oldestInMemory && (yield* mayShareKeys(retained, table, batch, pacer));
}

/** @throws `SchemaIncompatible` if several rows have one of the keys */
function* rowsAt(
  parts: PastStateParts,
  refs: readonly RowRef[],
  offset: number,
  pacer: Pacer,
): Steps<readonly (Row | undefined)[]> {
  const rows: (Row | undefined)[] = [];
  if (offset === 0) return rows;
  const past = new PartialState(parts.reconstruction, 'a read of migrated rows', pacer);
  try {
    return yield* past.run(offset, function* ({ readerOf, version }) {
      // This function reruns after each asynchronous load, and resumes at the row that needed the load.
      while (rows.length < refs.length) {
        const { table, key } = refs[rows.length]!;
        rows.push(readerOf === undefined ? table.rowByKey(key, version) : past.row(table, key));
        if (pacer.isDue()) yield pacer.pause();
      }
      return rows;
    });
  } finally {
    past.close();
  }
}
