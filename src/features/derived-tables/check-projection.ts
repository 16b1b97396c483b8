import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { AnyBatch } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { ProjectionDefinition } from './definition/projection.js';
import { UntypedTableReader } from '../../projections/views/table-reader.js';
import type { TableState } from '../../projections/tables/table-state.js';
import { ERASURE_SEQUENCE } from '../../log/erasure-batch.js';
import { insertBatches, tablesForRebuild } from './build/standalone-projection.js';
import { HEAD_SCOPE } from './build/table-replacement.js';
import { emptyState } from './new-build.js';
import type { ProjectionParts } from './projections-feature.js';

/** Sums of fractions depend on the order of their terms, which differs between the log and the rows. */
const RELATIVE_ERROR_MAX = 1e-9;

/** A row that the store and a new fold disagree on. */
interface Difference {
  readonly table: TableState;
  readonly stored: Row | undefined;
  readonly folded: Row | undefined;
}

/**
 * Folds a projection again and compares the result with its tables. One that is built from the log is left out if the
 * log is incomplete, or has been changed by an erasure.
 *
 * @param owner the store that has the tables
 * @param source the store whose batches are folded
 * @throws `Defect`; `ProjectionFailed`, `ImpureFold`
 */
export function checkProjection(definition: ProjectionDefinition, owner: ProjectionParts, source = owner): void {
  const { head } = owner.log;
  const { retained: log, metadata } = source;
  const inputs = definition.from === 'rows' ? [insertsOf(definition, owner)] : [];
  // Folds from rows may depend on the order of their input, so agreeing with the log is enough.
  if (log.windowFloor === 1 && !metadata.sequences.has(ERASURE_SEQUENCE)) inputs.push(log.read(1, head));
  let first: Difference | undefined;
  for (const batches of inputs) {
    const difference = source.transactions.forbidDuring(() => compareWithFold(definition, owner, batches));
    if (difference === undefined) return;
    first ??= difference;
  }
  if (first !== undefined) throw differenceError(definition.name, first);
}

/** The rows at the head of the log: the tables also have those of pending batches. */
function rowsOf(table: TableState, { retention, log }: ProjectionParts): Iterable<Row> {
  const version = retention.versions.at(log.head);
  return new UntypedTableReader(table, { ...HEAD_SCOPE, version, snapshotVersion: () => version }).scan();
}

function* insertsOf({ sources }: ProjectionDefinition, owner: ProjectionParts): Iterable<AnyBatch> {
  const { engine, log } = owner;
  for (const name of sources.keys()) {
    const table = engine.tables.get(name)!;
    yield* insertBatches(table, rowsOf(table, owner), { offset: log.head, at: log.lastAt });
  }
}

function compareWithFold(
  definition: ProjectionDefinition,
  owner: ProjectionParts,
  batches: Iterable<AnyBatch>,
): Difference | undefined {
  const { engine, retention, log } = owner;
  const state = emptyState(owner, definition, tablesForRebuild(definition, engine));
  for (const batch of batches) state.buildFold(batch);
  const version = retention.versions.at(log.head);
  for (const name of definition.tables.keys()) {
    const table = engine.tables.get(name)!;
    const again = state.engine.tables.get(name)!;
    for (const stored of rowsOf(table, owner)) {
      const folded = again.rowByKey(table.keyOf(stored));
      if (!isClose(stored, folded)) return { table, stored, folded };
    }
    for (const folded of new UntypedTableReader(again, HEAD_SCOPE).scan())
      if (table.rowByKey(table.keyOf(folded), version) === undefined) return { table, stored: undefined, folded };
  }
  return undefined;
}

/** True if two values are equal except for rounding errors. */
export function isClose(a: unknown, b: unknown): boolean {
  if (equalPlain(a, b)) return true;
  if (typeof a === 'number' && typeof b === 'number') {
    if (Number.isSafeInteger(a) && Number.isSafeInteger(b)) return a === b;
    return Math.abs(a - b) <= RELATIVE_ERROR_MAX * Math.max(1, Math.min(Math.abs(a), Math.abs(b)));
  }
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => isClose(item, b[i]));
  return isPlainObject(a) && isPlainObject(b) && Object.keys({ ...a, ...b }).every((name) => isClose(a[name], b[name]));
}

function differenceError(projection: string, { table, stored, folded }: Difference): MemoirError {
  const key = table.keyOf((stored ?? folded)!);
  return new MemoirError(
    'Defect',
    `the projection ${projection} differs from a new fold of its input: ${table.name} ${key.map(show).join(', ')} is ` +
      `${show(stored)}, and would be ${show(folded)}. Raise its version or call \`rebuild\`; if it differs again, ` +
      "its folds are not pure, or need `from: 'log'`",
    { reason: 'ProjectionDiffers', projection, table: table.name, key },
  );
}
