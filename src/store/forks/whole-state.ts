import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { TablesWithUnknownFields } from '../../codecs/evolution/unknown-fields.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { snapshotLayoutFor } from '../../snapshots/encoding/encoding-feature.js';
import type { MetadataContent } from '../../snapshots/encoding/stored-metadata.js';
import { isUnreadable } from '../../history/loader/state-sources.js';
import { readState } from '../../snapshots/read-state.js';
import { Snapshot } from '../../snapshots/snapshot.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { forgetVersion } from '../../log/system-catalog/projection-versions.js';
import { isCounter } from '../../log/system-catalog/timers.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { platform } from '../../platform/platform.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import type { Engine } from '../../engine/tables/engine.js';
import { PinnedView, type PinnedState } from '../../engine/views/view.js';
import { refusalOf } from '../../projections/past/refusals.js';
import { EntryCursor } from '../archive/entry-cursor.js';
import { LogArchive } from '../archive/log-archive.js';
import type { FullParts } from '../full-parts.js';
import { idsAt, metadataAt } from './past-metadata.js';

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

/** About how many batches can be reverted in the time that loading the rows of a snapshot takes. */
function reachOf({ engine }: FullParts): number {
  return Math.max(1024, engine.rows / 16);
}

/** True if an offset is within `reachOf` the head, and reverting the later batches gives the same state as recovery. */
function* canTakeBack(parts: FullParts, offset: number, pacer: Pacer): Steps<boolean> {
  const { archive, head } = parts.retained;
  if (!(archive instanceof LogArchive) || head > archive.log.head) return false;
  const isNear = offset >= Math.max(archive.log.floor, head - reachOf(parts));
  if (!isNear || !(yield* idsAt(parts, offset, pacer)).isComplete) return false;
  // Require the current schema: under another, the tables, fields and `before` rows of a batch may differ.
  const entries = new EntryCursor(archive, pacer);
  for (let at = offset; at <= head; at++)
    if (!archive.decoders.schemaOf((yield* entries.at(at)).schema).isCurrent) return false;
  return yield* hasSequencesAt(parts, offset, pacer);
}

/** Whether the sequences can be reverted. Batches store only new values, so the old ones must be in nearby batches. */
function* hasSequencesAt(parts: FullParts, offset: number, pacer: Pacer): Steps<boolean> {
  const { retained } = parts;
  const batches = retained.reader(pacer);
  const missing = new Set<string>();
  for (let later = offset + 1; later <= retained.head; later++)
    for (const name of Object.keys((yield* batches.at(later)).sequences ?? {})) missing.add(name);
  // Sequences other than counters mark upgrades, erasures and rebuilds, which do more than their batches show.
  if (![...missing].every(isCounter)) return false;
  const oldest = Math.max(retained.retainedFrom, offset - reachOf(parts));
  for (let earlier = offset; missing.size > 0 && earlier >= oldest; earlier--)
    for (const name of Object.keys((yield* batches.at(earlier)).sequences ?? {})) missing.delete(name);
  return missing.size === 0;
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
  const { retention, reconstruction, projectionPast } = parts;
  if (projectionPast.sourceOf(offset) === 'memory') return { pinned: retention.pinState(offset, 'fork()') };
  return yield* reconstruction.rebuildUnshared(offset, pacer);
}

/** Recovers a state as opening does, since only recovery finds the metadata of an old state. */
function* fromStoredLog(parts: FullParts, log: ReadableLog, pacer: Pacer): Steps<WholeState> {
  const { settings, engine } = parts;
  // Fields that only old rows have must not become part of what the store writes.
  const unknownFields = settings.unknownFields.copy();
  const state = yield* settled(readState({ engine, settings: { ...settings, unknownFields, stateHash: false } }, log));
  const { tables, version } = state.engine;
  const pinned = { tables, version, offset: log.head, release: () => undefined };
  const start = Math.max(0, ...(yield* settled(log.shelf.list())));
  const obstacles = yield* parts.projectionPast.replays.obstacles([start, log.head], pacer);
  if (obstacles.length === 0) return { ...state, engine: state.engine, pinned, unknownFields };
  // Recovery has got the rows of some projections wrong, so only its metadata is used.
  return { ...state, engine: undefined, ...(yield* rowsAt(parts, log.head, pacer)), unknownFields };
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
