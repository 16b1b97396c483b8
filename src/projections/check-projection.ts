import type { Row } from '../codecs/definitions/index-definition.js';
import type { AnyBatch } from '../log/batch.js';
import type { BatchSelection } from '../log/history/batch-selection.js';
import type { RetainedLog } from '../log/history/retained-log.js';
import type { Skipped } from '../log/history/skipped.js';
import { erasureOffset } from '../log/system-catalog/erasures.js';
import { keptRowsCause, lacksBackfill } from '../log/system-catalog/projection-dependencies.js';
import { runStepsNow, settled, type Steps } from '../platform/async/steps.js';
import { MemoirError, show } from '../platform/errors.js';
import type { ProjectionDefinition } from './definition/projection.js';
import type { TableState } from '../engine/tables/table-state.js';
import { selectionOf, selectiveReader } from './building/fold-selection.js';
import { insertBatches } from './building/standalone-projection.js';
import { CheckFold } from './check-fold.js';
import type { ProjectionParts } from './projections-feature.js';
import { findUpstreamChange } from './chains/source-batches.js';
import { LoggedRowsNeeded, newUpstream, type Upstream } from './chains/upstream.js';
import { isFoldError } from './building/fold-retry.js';
import { differences, howItDiffers, isClose, rowsAt, type Difference } from './row-differences.js';

/** The most rows that a comparison returns. */
const DIFFERENCES_MAX = 3;

/** Passes batches to `fold` in order, in one call or in several. */
type Input = (fold: (batches: Iterable<AnyBatch>) => void) => Steps<void>;

export interface CheckedLog extends Pick<RetainedLog, 'floor' | 'retainedFrom'> {
  /** The batches from the first one to `last`, with at least the selected data. */
  read(last: number, selection: BatchSelection): Input;
}

interface Check {
  readonly definition: ProjectionDefinition;
  /** The store that has the tables. */
  readonly owner: ProjectionParts;
  /** The store whose batches are folded. */
  readonly source: ProjectionParts;
  readonly log: CheckedLog;
}

/**
 * Runs `compareProjection` synchronously. Returns the reason if the check is skipped or inconclusive.
 *
 * @throws `Defect`; `ProjectionFailed`, `ImpureFold`
 */
export function checkProjection(
  definition: ProjectionDefinition,
  owner: ProjectionParts,
  source = owner,
): Skipped | undefined {
  const { retained } = source;
  const { floor, retainedFrom } = retained;
  const log: CheckedLog = {
    floor,
    retainedFrom,
    read: (last, selection) => inputOf(readSelected(retained, last, selection)),
  };
  const found = runStepsNow(compareProjection({ definition, owner, source, log }));
  if ('reason' in found) return found;
  if (found.length > 0) throw differenceError(definition.name, found[0]!);
  return undefined;
}

function* readSelected(log: RetainedLog, last: number, selection: BatchSelection): Generator<AnyBatch> {
  const read = selectiveReader(log, selection);
  for (let offset = 1; offset <= last; offset++) yield read(offset);
}

/**
 * Folds a projection again and compares the result with its tables. Neither store may change meanwhile.
 *
 * @returns the first rows that differ, or why the check is skipped or inconclusive
 * @throws `Defect` if a pipeline has state outside its tables; `ProjectionFailed`, `ImpureFold`
 */
export function* compareProjection(check: Check): Steps<readonly Difference[] | Skipped> {
  const { definition, owner, source, log } = check;
  const { name } = definition;
  const isErased = erasureOffset(source.metadata.sequences) !== undefined;
  if (definition.from === 'rows') return yield* compareWithRows(check, log.floor === 1 && !isErased);
  if (lacksBackfill(owner.metadata.sequences, name))
    return skippedProjection(name, 'NoBackfill', 'which `skipBackfill` has applied only to later batches');
  if (log.floor > 1) return skippedForBatches(name, log);
  const chain = yield* compareWithUpstream(check);
  if (chain === 'equal') return [];
  const ofChain = source.settings.machine === undefined || owner !== source ? skippedChain(name, chain) : undefined;
  if (isErased) return (yield* checkAfterErasure(check)) ?? ofChain ?? [];
  if (chain === 'unverifiable' && ofChain !== undefined) return ofChain;
  // Version 0.7 builds from the logged rows of upstream projections, so rows that agree with those only get a warning.
  const found = yield* compareWithLog(check);
  return found.length > 0 ? found : (ofChain ?? []);
}

function* compareWithRows(check: Check, canReplay: boolean): Steps<readonly Difference[]> {
  const { definition, owner } = check;
  // Also replay the log: inserting each row once cannot reveal state that a pipeline keeps per row.
  if (definition.pipeline !== undefined && canReplay) yield* compareWithLog(check);
  const found = yield* compareWithFold(check, inputOf(insertsOf(definition, owner)));
  if (found.length === 0 || !canReplay) return found;
  // Folds from rows may depend on the order of their input, so agreeing with the log is enough.
  if ((yield* compareWithUpstream(check)) === 'equal') return [];
  return (yield* compareWithLog(check)).length === 0 ? [] : found;
}

function compareWithLog(check: Check): Steps<readonly Difference[]> {
  return compareWithFold(check, check.log.read(check.owner.log.head, selectionOf([check.definition], true)));
}

function inputOf(batches: Iterable<AnyBatch>): Input {
  return (fold) => settled(fold(batches));
}

/** Undefined if there is no upstream projection to fold. `unverifiable`: the log does not reproduce the rows of one. */
type ChainResult = 'equal' | 'different' | 'unverifiable' | undefined;

/** Compares a projection with a new fold of itself and of the projections that it reads. */
function* compareWithUpstream(check: Check): Steps<ChainResult> {
  const { definition, owner, source, log } = check;
  const { metadata, engine, retention, settings } = source;
  if (settings.isFollower === true)
    return [...findUpstreamChange(source, definition)].includes(true) ? 'unverifiable' : undefined;
  const upstream = newUpstream(
    source,
    [definition],
    ({ name }) => keptRowsCause(metadata.sequences, name) !== undefined,
  );
  if (upstream === undefined) return undefined;
  const logged = log.read(owner.log.head, selectionOf([...upstream.definitions, definition], true));
  const refolded: Input = (fold) => logged((batches) => fold(converted(batches, upstream)));
  try {
    if ((yield* compareWithFold(check, refolded)).length === 0) return 'equal';
  } catch (error) {
    if (error instanceof LoggedRowsNeeded) return 'unverifiable';
    if (isFoldError(error)) return 'different';
    throw error;
  }
  const stored = { tables: engine.tables, version: retention.versions.at(source.log.head) };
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

function skippedForBatches(name: string, { floor, retainedFrom }: CheckedLog): Skipped {
  const isRetained = retainedFrom === 1;
  const to = (isRetained ? floor : retainedFrom) - 1;
  const why = isRetained
    ? `since batches 1 to ${to} are not in memory: open the store with \`keep: 'all'\``
    : `since the log no longer has batches 1 to ${to}`;
  return { ...skippedProjection(name, isRetained ? 'NotInMemory' : 'NotRetained', why), from: 1, to };
}

/** An erasure may have edited the rows instead of folding them again, so a difference does not prove a fault. */
function* checkAfterErasure(check: Check): Steps<Skipped | undefined> {
  const { name } = check.definition;
  try {
    const [difference] = yield* compareWithLog(check);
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

function* compareWithFold({ definition, owner, source }: Check, input: Input): Steps<readonly Difference[]> {
  const { engine, retention, log } = owner;
  using fold = new CheckFold(definition, owner);
  yield* input((batches) => source.transactions.forbidDuring(() => fold.add(batches)));
  const version = retention.versions.at(log.head);
  const found: Difference[] = [];
  for (const name of definition.tables.keys()) {
    for (const one of differences(engine.tables.get(name)!, version, fold.state.engine.tables.get(name)!)) {
      if (one !== undefined && !isClose(one.stored, one.folded)) found.push(one);
      if (found.length === DIFFERENCES_MAX) return found;
    }
  }
  return found;
}

export function differenceText({ table, stored, folded }: Difference): string {
  const key = table.keyOf((stored ?? folded)!);
  return `${table.name} ${key.map(show).join(', ')} ${howItDiffers(stored, folded)}`;
}

function differenceError(projection: string, difference: Difference): MemoirError {
  const { table, stored, folded } = difference;
  const key = table.keyOf((stored ?? folded)!);
  return new MemoirError(
    'Defect',
    `the projection ${projection} differs from a new fold of its input: ${differenceText(difference)}. ` +
      "Raise its version or call `rebuild`; if it differs again, its folds are not pure, or need `from: 'log'`",
    { reason: 'ProjectionDiffers', projection, table: table.name, key },
  );
}
