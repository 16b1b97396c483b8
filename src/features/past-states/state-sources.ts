import type { Discontinuity } from '../../log/history/archive.js';
import type { RowGuards } from '../../codecs/values/row-guards.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { rebuildsIn } from '../../log/system-catalog/projection-dependencies.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { definitionsOf, type EngineDefinitions } from '../../engine/tables/engine-definitions.js';
import { mergedRows } from '../snapshots/merge/merged-rows.js';
import type { NetRows } from '../snapshots/merge/net-rows.js';
import { decodedRows, rowsInMemory, type RowSource } from '../snapshots/row-sources.js';
import { LoadedState } from '../snapshots/snapshot-loader.js';
import type { Engine } from '../../engine/tables/engine.js';
import { Checkpoint } from './checkpoints.js';
import { LoadedRows } from './loaded-rows.js';
import type { ReplayedRange } from './replayed-range.js';
import type { Retention } from '../../engine/history/retention.js';
import { copyRowsInSteps } from '../../engine/tables/copy-rows.js';
import type { PinnedState } from '../../engine/views/view.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { ProjectionPast } from '../../projections/past/projection-past.js';

export interface StateSourceParts {
  readonly retained: RetainedLog;
  readonly projectionPast: ProjectionPast;
  readonly engine: Engine;
  readonly retention: Retention;
  readonly metadata: { readonly sequences: ReadonlyMap<string, number> };
  readonly codec: ByteCodec;
  /** The schema to which the rows of checkpoints are converted. */
  readonly schema: (definitions: EngineDefinitions) => CurrentSchema;
  readonly guards: RowGuards;
}

/** A state from which others can be reached by replaying batches. */
export interface StateSource {
  readonly offset: number;
  /** True for a snapshot beside the log, which may be damaged, gone, or of an incompatible schema. */
  readonly isStored?: boolean;
  /** True if its rows come from the row versions of the store's own tables. */
  readonly isFromMemory?: boolean;
  /** Writes the rows of the state into an empty engine, merged with the changes that `changesAfter` returns. */
  readonly load: (engine: Engine, changesAfter?: ChangesAfter) => Steps<void>;
}

/** Collects changes that begin at the state of a source. Called once that state is pinned or read. */
export type ChangesAfter = (offset: number) => Steps<NetRows | undefined>;

type TablesAt = Pick<PinnedState, 'tables' | 'version' | 'offset'>;

const EMPTY: TablesAt = { tables: new Map(), version: 0, offset: 0 };

/** For rows that are in memory, and so are guarded already. */
const NO_GUARDS: RowGuards = { version: 1, freezeRows: false, readOnlyDates: false };

/** What is in memory besides the store's own tables. */
export interface CachedStates {
  readonly ranges: readonly ReplayedRange[];
  readonly checkpoints: readonly Checkpoint[];
}

/** The states from which work with this pacer can reach an offset, nearest first. */
export function* stateSources(
  parts: StateSourceParts,
  { ranges, checkpoints }: CachedStates,
  offset: number,
  pacer: Pacer,
): Steps<StateSource[]> {
  const { retained } = parts;
  const encoded = yield* encodedStates(parts, checkpoints, pacer);
  const oldest = oldestSource(parts, offset, pacer);
  // Sources that load faster come first, which breaks ties in distance.
  const sources: StateSource[] = [
    { offset: 0, load: (to, changes) => copy(parts, EMPTY, to, changes, pacer) },
    oldestInMemory(parts, pacer),
    ...ranges
      .filter(({ obstacles }) => obstacles.length === 0)
      .map((range): StateSource => {
        const at = Math.max(range.oldest, Math.min(range.newest, offset));
        return { offset: at, load: (to, changes) => copy(parts, range.stateAt(at), to, changes, pacer) };
      }),
    ...encoded.map((state): StateSource => ({
      ...state,
      *load(to, changes) {
        yield* decode(parts, yield* state.read(), to, changes, pacer);
      },
    })),
  ];
  return sources
    .filter((source) => source.offset >= oldest && source.offset <= retained.head)
    .sort((a, b) => Math.abs(a.offset - offset) - Math.abs(b.offset - offset));
}

/**
 * The oldest offset from which replaying batches gives the state at `offset`. A node rebuilds projections without
 * writing a batch, so the replay must not cross a rebuild.
 */
export function oldestSource({ retained, metadata }: StateSourceParts, offset: number, pacer: Pacer): number {
  const rebuilds = rebuildsIn(metadata.sequences).flatMap(([, since]) => (since <= offset ? since : []));
  return Math.max(retained.floorFor(pacer) - 1, ...rebuilds);
}

export type ReplayStart = Pick<StateSource, 'offset' | 'isFromMemory'>;

/** What makes a replay from a source to an offset give wrong rows. @param tables default: all */
export function* obstaclesFrom(
  { projectionPast }: StateSourceParts,
  { offset: start, isFromMemory }: ReplayStart,
  offset: number,
  pacer: Pacer,
  tables?: readonly string[],
): Steps<readonly Discontinuity[]> {
  const inSource = isFromMemory === true ? projectionPast.replays.obstaclesInMemory(start) : [];
  const onTheWay = yield* projectionPast.replays.obstacles([start, offset], pacer, tables);
  return [...inSource.filter(({ table }) => tables?.includes(table) !== false), ...onTheWay];
}

/**
 * Puts the source first from which a replay gives the correct rows of the most tables, and otherwise keeps the order.
 *
 * @param tables default: all
 */
export function* preferContinuous<S extends ReplayStart>(
  parts: StateSourceParts,
  sources: readonly S[],
  offset: number,
  pacer: Pacer,
  tables?: readonly string[],
): Steps<readonly S[]> {
  const tried: { readonly source: S; readonly faults: number }[] = [];
  for (const source of sources) {
    // A source beyond one that was tried has at least the same obstacles.
    const isOnTheWay = (other: number): boolean => (other - offset) * (source.offset - other) > 0;
    if (tried.some((one) => isOnTheWay(one.source.offset))) continue;
    const obstacles = yield* obstaclesFrom(parts, source, offset, pacer, tables);
    const ofRows = obstacles.filter(({ fields }) => fields === undefined);
    // Wrong rows count twice, since they are harder to correct than wrong fields.
    tried.push({ source, faults: countTables(obstacles) + countTables(ofRows) });
    if (obstacles.length === 0) break;
  }
  const best = tried.sort((a, b) => a.faults - b.faults)[0]?.source;
  return best === undefined ? sources : [best, ...sources.filter((source) => source !== best)];
}

function countTables(obstacles: readonly Discontinuity[]): number {
  return new Set(obstacles.map(({ table }) => table)).size;
}

/** A checkpoint in memory, or a snapshot beside the log. */
export interface EncodedSource extends Omit<StateSource, 'load'> {
  readonly read: () => Steps<Checkpoint>;
}

/** @param wantsAll true to list the snapshots even if all batches are in memory */
export function* encodedStates(
  parts: StateSourceParts,
  checkpoints: readonly Checkpoint[],
  pacer: Pacer,
  wantsAll = false,
): Steps<EncodedSource[]> {
  const { retained } = parts;
  const { archive } = retained;
  const isNeeded = wantsAll || retained.floorFor(pacer) < retained.memory.floor;
  const isReadable = archive !== undefined && (archive.isSync || !pacer.isSync);
  const stored = isNeeded && isReadable ? yield* archive.snapshots(pacer) : [];
  return [
    ...checkpoints.map((one) => ({ offset: one.offset, isFromMemory: true, read: () => settled(one) })),
    ...stored.map((offset) => ({ offset, isStored: true, read: () => readSnapshot(parts, offset, pacer) })),
  ];
}

/** @throws `ProjectionStale` if a replay must not start from the snapshot */
function* readSnapshot(parts: StateSourceParts, offset: number, pacer: Pacer): Steps<Checkpoint> {
  const { retained, codec, projectionPast, schema, engine } = parts;
  const snapshot = new Checkpoint(offset, yield* retained.archive!.snapshot(offset, pacer), codec);
  const mapping = SchemaMapping.of(snapshot.schema, schema(definitionsOf(engine)));
  if (!(yield* projectionPast.replays.isLossy(mapping, offset, pacer))) return snapshot;
  const message = `the snapshot at offset ${offset} was saved by a release with another table of a projection`;
  throw new MemoirError('ProjectionStale', message, { offset });
}

function oldestInMemory(parts: StateSourceParts, pacer: Pacer): StateSource {
  const { retention } = parts;
  return {
    isFromMemory: true,
    // A getter, because the oldest offset advances while other sources are tried.
    get offset(): number {
      return retention.oldestInMemory;
    },
    *load(to, changes) {
      const state = retention.pinState(retention.oldestInMemory, 'the rebuild of a past state');
      try {
        yield* copy(parts, state, to, changes, pacer);
      } finally {
        state.release();
      }
    },
  };
}

function* copy(
  parts: StateSourceParts,
  from: TablesAt,
  to: Engine,
  changes: ChangesAfter | undefined,
  pacer: Pacer,
): Steps<void> {
  const net = changes && (yield* changes(from.offset));
  if (net === undefined) return yield* paced(copyRowsInSteps(from.tables, from.version, to), pacer);
  const options = {
    current: parts.schema(definitionsOf(to)),
    guards: NO_GUARDS,
    stateHash: false,
    allowsDuplicates: true,
  };
  const saved = rowsInMemory(from.tables, from.version, [...to.tables.keys()]);
  yield* paced(LoadedState.ofRows(mergedRows(saved, net), to, options), pacer);
}

function* decode(
  parts: StateSourceParts,
  from: Checkpoint,
  to: Engine,
  changes: ChangesAfter | undefined,
  pacer: Pacer,
): Steps<void> {
  const { schema, guards, engine } = parts;
  const net = changes && (yield* changes(from.offset));
  const current = schema(definitionsOf(to));
  const rows = new LoadedRows(engine);
  const saved: RowSource = (put) =>
    decodedRows(from, current)((table, row, isMigrated) => put(table, rows.row(table, row), isMigrated));
  const options = { current, guards, stateHash: false, allowsDuplicates: true };
  yield* paced(LoadedState.ofRows(net === undefined ? saved : mergedRows(saved, net), to, options), pacer);
}

/** After this many snapshots that cannot be loaded, a state is rebuilt without one. */
const FAILED_SNAPSHOTS_MAX = 4;

/** True for a failure to read stored data, which starting from another source may avoid. */
export function isUnreadable(error: unknown): boolean {
  const final = ['WaitAborted', 'LineageChanged', 'NestedTransaction', 'HistoryFull', 'Defect'];
  return error instanceof MemoirError && !final.includes(error.code);
}

/**
 * Reaches the state at an offset from the first source that can be loaded, and whose batches from there can be read.
 *
 * @param sources at least one
 */
export function* fromFirstUsable<S extends Pick<StateSource, 'offset' | 'isStored'>, A>(
  sources: readonly S[],
  offset: number,
  load: (source: S) => Steps<A>,
  replay: (loaded: A) => Steps<void>,
): Steps<A> {
  const failures: unknown[] = [];
  const blockedSides = new Set<number>();
  for (const source of sources) {
    const { offset: start, isStored = false } = source;
    const side = Math.sign(start - offset);
    if (blockedSides.has(side) || (isStored && failures.length >= FAILED_SNAPSHOTS_MAX)) continue;
    let loaded: A | undefined;
    try {
      loaded = yield* load(source);
      yield* replay(loaded);
      return loaded;
    } catch (thrown) {
      const error = toMemoirError(thrown, `the checkpoint at offset ${start}`);
      if (!isUnreadable(error)) throw thrown;
      // Put replay errors first: they are more informative than errors of loading a snapshot.
      failures.splice(loaded === undefined ? failures.length : blockedSides.size, 0, error);
      if (loaded !== undefined) blockedSides.add(side);
    }
  }
  throw failures[0];
}

export function* paced(steps: Iterable<unknown>, pacer: Pacer): Steps<void> {
  for (const _ of steps) if (pacer.isDue()) yield pacer.pause();
}
