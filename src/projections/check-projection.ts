import type { Row } from '../codecs/definitions/index-definition.js';
import type { AnyBatch } from '../log/batch.js';
import type { RetainedLog } from '../log/history/retained-log.js';
import type { Skipped } from '../log/history/skipped.js';
import { erasureOffset } from '../log/system-catalog/erasures.js';
import { keptRowsCause, lacksBackfill } from '../log/system-catalog/projection-dependencies.js';
import { MemoirError, show } from '../platform/errors.js';
import { withScope, type ProjectionDefinition } from './definition/projection.js';
import type { TableState } from '../engine/tables/table-state.js';
import { insertBatches, tablesForRebuild, type StandaloneProjection } from './building/standalone-projection.js';
import { emptyState } from './new-build.js';
import type { ProjectionParts } from './projections-feature.js';
import { findUpstreamChange } from './chains/source-batches.js';
import { LoggedRowsNeeded, newUpstream, type Upstream } from './chains/upstream.js';
import { foldError } from './building/fold-retry.js';
import { differences, firstSignificant, howItDiffers, rowsAt, type Difference } from './row-differences.js';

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
  const compareChain = (): ChainResult => compareWithUpstream(definition, source, owner.log.head, compare);
  const isErased = erasureOffset(metadata.sequences) !== undefined;
  if (definition.from === 'rows') {
    // Also replay the log: inserting each row once cannot reveal state that a pipeline keeps per row.
    if (definition.pipeline !== undefined && log.floor === 1 && !isErased) compareWithLog();
    const difference = compare(insertsOf(definition, owner));
    // Folds from rows may depend on the order of their input, so agreeing with the log is enough.
    if (difference === undefined) return undefined;
    if (log.floor === 1 && !isErased && (compareChain() === 'equal' || compareWithLog() === undefined))
      return undefined;
    throw differenceError(name, difference);
  }
  if (lacksBackfill(owner.metadata.sequences, name))
    return skippedProjection(name, 'NoBackfill', 'which `skipBackfill` has applied only to later batches');
  if (log.floor > 1) return skippedForBatches(name, log);
  const chain = compareChain();
  if (chain === 'equal') return undefined;
  const ofChain = source.settings.machine === undefined || owner !== source ? skippedChain(name, chain) : undefined;
  if (isErased) return checkAfterErasure(name, compareWithLog) ?? ofChain;
  if (chain === 'unverifiable' && ofChain !== undefined) return ofChain;
  // Version 0.7 builds from the logged rows of upstream projections, so rows that agree with those only get a warning.
  const difference = compareWithLog();
  if (difference !== undefined) throw differenceError(name, difference);
  return ofChain;
}

/** Undefined if there is no upstream projection to fold. `unverifiable`: the log does not reproduce the rows of one. */
type ChainResult = 'equal' | 'different' | 'unverifiable' | undefined;

/** Compares a projection with a new fold of itself and of the projections that it reads. */
function compareWithUpstream(
  definition: ProjectionDefinition,
  source: ProjectionParts,
  last: number,
  compare: (batches: Iterable<AnyBatch>) => Difference | undefined,
): ChainResult {
  const { retained: log, metadata, engine, retention, settings } = source;
  if (settings.isFollower === true)
    return [...findUpstreamChange(source, definition)].includes(true) ? 'unverifiable' : undefined;
  const upstream = newUpstream(
    source,
    [definition],
    ({ name }) => keptRowsCause(metadata.sequences, name) !== undefined,
  );
  if (upstream === undefined) return undefined;
  let difference: Difference | undefined;
  try {
    if (foldError(() => (difference = compare(converted(log.read(1, last), upstream)))) !== undefined)
      return 'different';
  } catch (error) {
    if (error instanceof LoggedRowsNeeded) return 'unverifiable';
    throw error;
  }
  if (difference === undefined) return 'equal';
  const stored = { tables: engine.tables, version: retention.versions.at(log.head) };
  return upstream.agreesWith(stored) ? 'different' : 'unverifiable';
}

function* converted(batches: Iterable<AnyBatch>, upstream: Upstream): Generator<AnyBatch> {
  for (const batch of batches) yield upstream.convert(batch);
}

function skippedChain(name: string, chain: Exclude<ChainResult, 'equal'>): Skipped | undefined {
  const why = {
    different: 'which differs from a new fold because a projection that it reads has changed: raise its `version`',
    unverifiable: 'since the log does not reproduce the rows of a projection that it reads',
  };
  return chain && skippedProjection(name, 'Stale', why[chain]);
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
  return rowsAt(table, retention.versions.at(log.head));
}

function* insertsOf({ sources, pipeline }: ProjectionDefinition, owner: ProjectionParts): Iterable<AnyBatch> {
  const { engine, log } = owner;
  for (const name of sources.keys()) {
    const table = engine.tables.get(name)!;
    const last = { offset: log.head, at: log.lastAt };
    // Give a pipeline one batch per row, so that resuming is tested between every two rows.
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
    const found = firstSignificant(differences(engine.tables.get(name)!, version, state.engine.tables.get(name)!));
    if (found !== undefined) return found;
  }
  return undefined;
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
