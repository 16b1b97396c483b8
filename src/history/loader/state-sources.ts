// The states that a replay can start from, and the rules for choosing one of them.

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
import type { Engine } from '../../engine/tables/engine.js';
import { Checkpoint } from '../checkpoints.js';
import type { Retention } from '../../engine/history/retention.js';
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

/**
 * The oldest offset from which replaying batches gives the state at `offset`. A node rebuilds projections without
 * writing a batch, so the replay must not cross a rebuild.
 */
export function oldestSource({ retained, metadata }: StateSourceParts, offset: number): number {
  const rebuilds = rebuildsIn(metadata.sequences).flatMap(([, since]) => (since <= offset ? since : []));
  return Math.max(retained.retainedFrom - 1, ...rebuilds);
}

/** A state from which others can be reached by replaying batches. */
export interface ReplayStart {
  readonly offset: number;
  /** True for a snapshot beside the log, which may be damaged, gone, or of an incompatible schema. */
  readonly isStored?: boolean;
  /** True if its rows come from the row versions of the store's own tables. */
  readonly isFromMemory?: boolean;
}

/** What makes a replay of some tables from a source to an offset give wrong rows. */
export function* obstaclesFrom(
  { projectionPast }: StateSourceParts,
  { offset: start, isFromMemory }: ReplayStart,
  offset: number,
  pacer: Pacer,
  tables: readonly string[],
): Steps<readonly Discontinuity[]> {
  const inSource = isFromMemory === true ? projectionPast.replays.obstaclesInMemory(start) : [];
  const onTheWay = yield* projectionPast.replays.obstacles([start, offset], pacer, tables);
  return [...inSource.filter(({ table }) => tables.includes(table)), ...onTheWay];
}

/** Puts the source first from which a replay gives the correct rows of the most tables. The others keep their order. */
export function* preferContinuous<S extends ReplayStart>(
  parts: StateSourceParts,
  sources: readonly S[],
  offset: number,
  pacer: Pacer,
  tables: readonly string[],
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
export interface EncodedSource extends ReplayStart {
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
  const isNeeded = wantsAll || retained.retainedFrom < retained.memory.floor;
  const stored = isNeeded && archive !== undefined ? yield* archive.snapshots(pacer) : [];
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
export function* fromFirstUsable<S extends ReplayStart, A>(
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
