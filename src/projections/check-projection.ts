import type { Row } from '../codecs/definitions/index-definition.js';
import { equalPlain } from '../codecs/values/equality.js';
import { isPlainObject } from '../codecs/values/plain-data.js';
import type { AnyBatch } from '../log/batch.js';
import type { RetainedLog } from '../log/retained-log.js';
import type { Skipped } from '../log/skipped.js';
import { erasureOffset } from '../log/system-catalog/erasures.js';
import { lacksBackfill } from '../log/system-catalog/projection-dependencies.js';
import { MemoirError, show } from '../platform/errors.js';
import { withScope, type ProjectionDefinition } from './definition/projection.js';
import { UntypedTableReader } from '../engine/views/table-reader.js';
import type { TableState } from '../engine/tables/table-state.js';
import { insertBatches, tablesForRebuild, type StandaloneProjection } from './building/standalone-projection.js';
import { HEAD_SCOPE } from './building/table-replacement.js';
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
 * Folds a projection again and compares the result with its tables. Returns the reason if the check is skipped or
 * inconclusive.
 *
 * @param owner the store that has the tables
 * @param source the store whose batches are folded
 * @throws `Defect`; `ProjectionFailed`, `ImpureFold`
 */
export function checkProjection(
  definition: ProjectionDefinition,
  owner: ProjectionParts,
  source = owner,
): Skipped | undefined {
  const { name } = definition;
  const { retained: log, metadata } = source;
  const compare = (batches: Iterable<AnyBatch>): Difference | undefined =>
    source.transactions.forbidDuring(() => compareWithFold(definition, owner, batches));
  const compareWithLog = (): Difference | undefined => compare(log.read(1, owner.log.head));
  const isErased = erasureOffset(metadata.sequences) !== undefined;
  if (definition.from === 'rows') {
    // Inserts cannot reveal what a pipeline remembers about a row, since each row occurs once.
    if (definition.pipeline !== undefined && log.floor === 1 && !isErased) compareWithLog();
    const difference = compare(insertsOf(definition, owner));
    // Folds from rows may depend on the order of their input, so agreeing with the log is enough.
    if (difference === undefined || (log.floor === 1 && !isErased && compareWithLog() === undefined)) return undefined;
    throw differenceError(name, difference);
  }
  if (lacksBackfill(owner.metadata.sequences, name))
    return skippedProjection(name, 'NoBackfill', 'which `skipBackfill` has applied only to later batches');
  if (log.floor > 1) return skippedForBatches(name, log);
  if (isErased) return checkAfterErasure(name, compareWithLog);
  const difference = compareWithLog();
  if (difference !== undefined) throw differenceError(name, difference);
  return undefined;
}

/** @param why the clause that follows "the projection <name>, " in the message */
export function skippedProjection(name: string, reason: Skipped['reason'], why: string): Skipped {
  return { reason, message: `the projection ${name}, ${why}`, name };
}

function skippedForBatches(name: string, { floor, retainedFrom }: RetainedLog): Skipped {
  const isRetained = retainedFrom === 1;
  const to = (isRetained ? floor : retainedFrom) - 1;
  const why = isRetained
    ? `since batches 1 to ${to} are not in memory: open the store with \`keep: 'all'\``
    : `since the log no longer has batches 1 to ${to}`;
  return { ...skippedProjection(name, isRetained ? 'NotInMemory' : 'NotRetained', why), from: 1, to };
}

/** An erasure may have edited the rows instead of folding them again, so a difference does not prove a fault. */
function checkAfterErasure(name: string, compare: () => Difference | undefined): Skipped | undefined {
  try {
    const difference = compare();
    if (difference === undefined) return undefined;
    const why = `whose table ${difference.table.name} differs from a new fold, because of an erasure or a fault`;
    return skippedProjection(name, 'Erased', `${why}: \`rebuild\` corrects it`);
  } catch (error) {
    if (!(error instanceof MemoirError) || error.reason === 'HiddenState') throw error;
    return skippedProjection(name, 'Erased', `which cannot be folded again after an erasure (${error.message})`);
  }
}

/** Reads the rows at the head of the log, without the writes of pending batches. */
function rowsOf(table: TableState, { retention, log }: ProjectionParts): Iterable<Row> {
  const version = retention.versions.at(log.head);
  return new UntypedTableReader(table, { ...HEAD_SCOPE, version, snapshotVersion: () => version }).scan();
}

function* insertsOf({ sources, pipeline }: ProjectionDefinition, owner: ProjectionParts): Iterable<AnyBatch> {
  const { engine, log } = owner;
  for (const name of sources.keys()) {
    const table = engine.tables.get(name)!;
    const last = { offset: log.head, at: log.lastAt };
    // A pipeline gets a batch for each row, so that it resumes between any two.
    if (pipeline === undefined) yield* insertBatches(table, rowsOf(table, owner), last);
    else for (const row of rowsOf(table, owner)) yield* insertBatches(table, [row], last);
  }
}

/** Folds batches into empty tables. @throws `Defect` if a pipeline has state outside its tables */
export function foldAgain(
  definition: ProjectionDefinition,
  owner: ProjectionParts,
  batches: Iterable<AnyBatch>,
): StandaloneProjection {
  const tables = tablesForRebuild(definition, owner.engine);
  const state = emptyState(owner, definition, tables);
  if (definition.pipeline === undefined) {
    for (const batch of batches) state.buildFold(batch);
    return state;
  }
  const continuous = emptyState(owner, withScope(definition, 'build'), tables);
  try {
    definition.pipeline.compareRuns(continuous, state, batches);
    return state;
  } finally {
    state.unsubscribe();
    continuous.unsubscribe();
  }
}

function compareWithFold(
  definition: ProjectionDefinition,
  owner: ProjectionParts,
  batches: Iterable<AnyBatch>,
): Difference | undefined {
  const { engine, retention, log } = owner;
  const state = foldAgain(definition, owner, batches);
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

export function howItDiffers(stored: Difference['stored'], folded: Difference['folded']): string {
  if (stored === undefined) return 'is missing';
  if (folded === undefined) return 'should not exist';
  const fields = Object.keys({ ...stored, ...folded }).filter((name) => !isClose(stored[name], folded[name]));
  return `differs in ${fields.join(', ')}`;
}

function differenceError(projection: string, { table, stored, folded }: Difference): MemoirError {
  const key = table.keyOf((stored ?? folded)!);
  return new MemoirError(
    'Defect',
    `the projection ${projection} differs from a new fold of its input: ${table.name} ${key.map(show).join(', ')} ` +
      `${howItDiffers(stored, folded)}. Raise its version or call \`rebuild\`; if it differs again, ` +
      "its folds are not pure, or need `from: 'log'`",
    { reason: 'ProjectionDiffers', projection, table: table.name, key },
  );
}
