import { equalPlain } from '../../codecs/values/equality.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, type Key } from '../../codecs/keys/key.js';
import { getOwn, setOwn, sizeOf } from '../../codecs/values/plain-data.js';
import { equalRows, unknownFieldsOf } from '../../codecs/values/unknown-fields.js';
import { offsetsIn, type OffsetRange } from '../../log/history/archive.js';
import { kindOf, type AnyBatch, type AnyChange, type ChangeKind, type Meta } from '../../log/batch.js';
import type { Log } from '../../log/log.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { ResultLimit } from '../../log/history/result-limit.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Retention } from './retention.js';
import type { TableState } from '../tables/table-state.js';

/** An untyped change of a row, with the metadata of its batch. */
export interface AnyRowChange {
  readonly offset: number;
  readonly at: number;
  readonly id: string | undefined;
  readonly meta: Meta;
  readonly kind: ChangeKind;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

export interface RowHistoryParts {
  readonly retained: RetainedLog;
  readonly retention: Retention;
}

export interface RowRef {
  readonly table: TableState;
  readonly key: Key;
}

interface HistoryRead extends OffsetRange {
  readonly limit?: ResultLimit | undefined;
  /** True if the caller needs only the last change. */
  readonly isLastEnough?: boolean;
}

/** The changes of a row in the batches between two offsets, which must be readable, oldest first. */
export function* historyOf(
  { retained, retention }: RowHistoryParts,
  { table, key }: RowRef,
  { from, to, limit, isLastEnough = false }: HistoryRead,
  pacer: Pacer,
): Steps<AnyRowChange[]> {
  // Read the in-memory row versions first, because they can be trimmed while this generator is paused.
  const inMemory = Math.max(retention.oldestInMemory, retention.oldestState);
  const newer = changesInRows(table, key, retained.memory, retention, {
    from: Math.max(inMemory + 1, from),
    to,
    limit,
  });
  const range = { from, to: Math.min(to, inMemory) };
  const indexed =
    from <= range.to && retained.archive
      ? yield* retained.archive.batchesOfRow(table.name, key, range, pacer)
      : undefined;
  const batches = retained.reader(pacer, indexed?.reader, { tables: [table.name], events: [], key });
  const older: AnyRowChange[] = [];
  for (const offset of indexed?.offsets ?? offsetsIn(range)) {
    const batch = yield* batches.at(offset);
    const change = changeIn(batch, table, key);
    if (change === undefined) continue;
    const previous = (isLastEnough ? older.pop() : older.at(-1))?.after;
    // A change's `before` usually equals the previous `after`. Share that object to save memory.
    const before = equalRows(previous, change.before) ? previous : change.before;
    const { after, bytes } = shareLargeValues(before, change.after);
    older.push(rowChangeOf(batch, before, after));
    limit?.add(bytes + sizeOf(batch.meta));
  }
  return older.concat(newer);
}

/** A smaller value is not worth a copy of its row. */
const SHARED_BYTES_MIN = 512;

/**
 * Each decoded version of a row has its own copy of a large value, even if the update has not changed it. Returns
 * a row that has the values of `before` in their place, and the size of the rest.
 */
function shareLargeValues(before: Row | undefined, after: Row | undefined): { after: Row | undefined; bytes: number } {
  let bytes = sizeOf(after);
  if (bytes < SHARED_BYTES_MIN || before === undefined || after === undefined || unknownFieldsOf(after) !== undefined)
    return { after, bytes };
  const shared = { ...after };
  for (const [name, value] of Object.entries(after)) {
    const size = sizeOf(value);
    if (size < SHARED_BYTES_MIN || !equalPlain(getOwn(before, name), value)) continue;
    setOwn(shared, name, before[name]);
    bytes -= size;
  }
  return { after: Object.isFrozen(after) ? Object.freeze(shared) : shared, bytes };
}

/** Finds a row's changes in a range of offsets, using its in-memory versions instead of scanning batches. */
function changesInRows(
  table: TableState,
  key: Key,
  log: Log,
  { versions }: Retention,
  read: HistoryRead,
): AnyRowChange[] {
  const slot = table.slotOf(key);
  if (slot < 0) return [];
  // A transaction may write a row at several versions, of which only the last one is in its batch.
  const byOffset = new Map<number, Row | undefined>();
  let before: Row | undefined;
  const newest = versions.at(log.head);
  for (const [version, row] of table.versionsOf(slot)) {
    // Written by the running transaction, which is not committed yet.
    if (version > newest) break;
    const offset = versions.offsetOf(version);
    if (offset > read.to) break;
    if (offset < read.from) before = row;
    else byOffset.set(offset, row);
  }
  const changes: AnyRowChange[] = [];
  for (const [offset, row] of byOffset) {
    // Skip an unchanged row, unless the batch lists the change: an erasure can make `before` and `after` equal.
    if (equalPlain(before, row) && changeIn(log.at(offset), table, key) === undefined) continue;
    changes.push(rowChangeOf(log.at(offset), before, row));
    read.limit?.add();
    before = row;
  }
  return changes;
}

export function changeIn({ changes }: AnyBatch, table: TableState, key: Key): AnyChange | undefined {
  return changes.find((one) => one.table === table.name && compareKeys(table.toPrimaryKey(one.key), key) === 0);
}

export function rowChangeOf(
  { offset, at, id, meta }: AnyBatch,
  before: Row | undefined,
  after: Row | undefined,
): AnyRowChange {
  return { offset, at, id, meta, kind: kindOf(before, after), before, after };
}
