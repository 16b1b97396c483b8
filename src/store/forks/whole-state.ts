import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { TablesWithUnknownFields } from '../../codecs/evolution/unknown-fields.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { snapshotLayoutFor } from '../../features/encoding/encoding-feature.js';
import type { MetadataContent } from '../../features/encoding/stored-metadata.js';
import { isUnreadable, paced } from '../../features/past-states/state-sources.js';
import { readState } from '../../features/snapshots/read-state.js';
import { Snapshot } from '../../features/snapshots/snapshot.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { forgetVersion } from '../../log/system-catalog/projection-versions.js';
import { ResultLimit } from '../../log/history/result-limit.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { platform } from '../../platform/platform.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { loadBatch } from '../../engine/tables/apply-batch.js';
import { diff } from '../../engine/tables/diff.js';
import { trackDuplicates } from '../../engine/tables/duplicates-after-load.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import { PinnedView, type PinnedState } from '../../engine/views/view.js';
import { refusalOf } from '../../projections/past/refusals.js';
import { LogArchive } from '../archive/log-archive.js';
import type { FullParts } from '../full-parts.js';
import { canTakeBack, reachOf } from './near-past.js';
import { metadataAt } from './past-metadata.js';
import { copyRowsInSteps, replaceRowsInSteps, rowsOf } from '../../engine/tables/copy-rows.js';

/** The rows and the metadata of a store at one offset. */
export interface WholeState extends MetadataContent {
  /** The caller must release it. */
  readonly pinned: PinnedState;
  /** The engine of `pinned`, if nothing else uses it. */
  readonly engine?: Engine | undefined;
  /** The time of its batch; −Infinity if that is not known. */
  readonly at: number;
  readonly unknownFields: TablesWithUnknownFields;
}

type Rows = Pick<WholeState, 'pinned' | 'engine'>;

/** @throws `OffsetCompacted`, `OffsetInFuture` */
export function* wholeStateAt(parts: FullParts, offset: number, pacer: Pacer): Steps<WholeState> {
  const { retained, metadata } = parts;
  retained.checkState(offset, pacer);
  if (retained.archive !== undefined) yield* retained.archive.inspectState(offset, pacer);
  const isInMemory = offset === retained.head || (metadata.jumps.covers(offset + 1) && metadata.lastPartial <= offset);
  const stored = isInMemory ? undefined : yield* storedLogUpTo(parts, offset);
  const state = yield* stored === undefined ? fromPresent(parts, offset, pacer) : fromNearest(parts, stored, pacer);
  return { ...state, sequences: withoutStaleProjections(parts, state) };
}

export function snapshotOf(
  { settings, engine }: FullParts,
  state: WholeState,
  codec: ByteCodec,
  lineage: string,
): Snapshot {
  const current = currentSchema({
    ...settings,
    definitions: definitionsOf(engine),
    unknownFields: state.unknownFields,
  });
  const view = new PinnedView(engine, { ...state.pinned, release: () => undefined }, lineage);
  return new Snapshot(snapshotLayoutFor({ codec }, current, state), { ...state, view }, platform);
}

/** The state at the head of `stored`. If later batches are unreadable and cannot be reverted, it uses recovery. */
function* fromNearest(parts: FullParts, stored: ReadableLog, pacer: Pacer): Steps<WholeState> {
  try {
    if (yield* canTakeBack(parts, stored.head, pacer)) return yield* fromPresent(parts, stored.head, pacer);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
  }
  return yield* fromStoredLog(parts, stored, pacer);
}

function* fromPresent(parts: FullParts, offset: number, pacer: Pacer): Steps<WholeState> {
  const { retention, log, settings } = parts;
  // Pin the batches, since the store keeps committing and could drop them while they are read.
  const { floor } = log;
  const release = retention.pinBatches('fork()', () => floor);
  try {
    const content = yield* metadataAt(parts, offset, pacer);
    const at = content.newest?.at ?? (offset === log.floor - 1 ? log.timeOf(offset) : -Infinity);
    return { ...content, ...(yield* rowsAt(parts, offset, pacer)), at, unknownFields: settings.unknownFields };
  } finally {
    release();
  }
}

function* rowsAt(parts: FullParts, offset: number, pacer: Pacer): Steps<Rows> {
  const { retention, retained, reconstruction, projectionPast, engine: present } = parts;
  if (projectionPast.sourceOf(offset) === 'memory') return { pinned: retention.pinState(offset, 'fork()') };
  const { replays } = projectionPast;
  const isNear = retention.oldestInMemory - offset <= reachOf(parts) && replays.obstaclesInMemory(offset).length === 0;
  if (!isNear || (yield* replays.obstacles([retention.oldestInMemory, offset], pacer)).length > 0)
    return { pinned: yield* reconstruction.rebuild(offset, pacer) };
  const engine = new Engine(definitionsOf(present, offset), present.filterRows);
  trackDuplicates(engine);
  const later = retention.pinState(retention.oldestInMemory, 'fork()');
  try {
    yield* paced(copyRowsInSteps(later.tables, later.version, engine), pacer);
  } finally {
    later.release();
  }
  for (const change of yield* diff(retained.reader(pacer), later.offset, offset, new ResultLimit('past state'))) {
    loadBatch(engine, { offset, changes: [change] });
    if (pacer.isDue()) yield pacer.pause();
  }
  engine.endTransaction();
  return ownRows(engine, offset);
}

function ownRows(engine: Engine, offset: number): Rows {
  return { engine, pinned: { version: engine.version, tables: engine.tables, offset, release: () => undefined } };
}

/** Recovers a state as opening does, from the snapshot before it. */
function* fromStoredLog(parts: FullParts, log: ReadableLog, pacer: Pacer): Steps<WholeState> {
  const { settings, engine } = parts;
  // Fields that only old rows have must not become part of what the store writes.
  const unknownFields = settings.unknownFields.copy();
  const state = yield* settled(readState({ engine, settings: { ...settings, unknownFields, stateHash: false } }, log));
  const start = Math.max(0, ...(yield* settled(log.shelf.list())));
  const obstacles = yield* parts.projectionPast.replays.obstacles([start, log.head], pacer);
  if (obstacles.length === 0) return { ...state, ...ownRows(state.engine, log.head), unknownFields };
  // Recovery has got the rows of these tables wrong.
  const correct = yield* parts.reconstruction.rebuild(log.head, pacer);
  for (const name of new Set(obstacles.map(({ table }) => table)))
    yield* paced(replaceRowsInSteps(state.engine, name, rowsOf(correct.tables.get(name)!, correct.version)), pacer);
  const { pinned } = ownRows(state.engine, log.head);
  return { ...state, engine: state.engine, pinned: { ...pinned, checkTable: correct.checkTable }, unknownFields };
}

/** The stored log as if it ended at an offset; undefined unless a state can be recovered from that. */
function* storedLogUpTo({ retained: { archive } }: FullParts, head: number): Steps<ReadableLog | undefined> {
  if (!(archive instanceof LogArchive)) return undefined;
  const { log } = archive;
  const { lineage, floor, shelf } = log;
  const snapshots = (yield* settled(shelf.list())).filter((offset) => offset >= floor - 1 && offset <= head);
  if (floor > 1 && snapshots.length === 0) return undefined;
  return {
    lineage,
    floor,
    head,
    shelf: { list: () => Promise.resolve(snapshots), open: (offset) => shelf.open(offset) },
    read: (from, to = head) => log.read(from, to),
  };
}

/** Removes the versions of stale projections from the sequences, so that a store with this state rebuilds them. */
function withoutStaleProjections(parts: FullParts, { pinned, ...state }: WholeState): WholeState['sequences'] {
  const sequences = new Map(state.sequences);
  const isRefused = (table: string): boolean =>
    // The boundary is 0, since the state has the recorded rows.
    typeof parts.projectionPast.sourceOf(pinned.offset, table, 0) !== 'string' ||
    refusalOf((name) => pinned.checkTable?.(name), table, pinned.offset) !== undefined;
  for (const { name, tables } of parts.settings.projections)
    if ([...tables.keys()].some(isRefused)) forgetVersion(sequences, name);
  return sequences;
}
