import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { TablesWithUnknownFields } from '../../codecs/evolution/unknown-fields.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { snapshotLayoutFor } from '../../features/encoding/encoding-feature.js';
import type { MetadataContent } from '../../features/encoding/stored-metadata.js';
import { readState } from '../../features/snapshots/read-state.js';
import { Snapshot } from '../../features/snapshots/snapshot.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { platform } from '../../platform/platform.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { definitionsOf } from '../../projections/tables/engine-definitions.js';
import { PinnedView, type PinnedState } from '../../projections/views/view.js';
import { versionSequence } from '../../txn/metadata/reserved-sequences.js';
import { LogArchive } from '../archive/log-archive.js';
import type { FullParts } from '../full-parts.js';
import { metadataAt } from './past-metadata.js';

/** The rows and the metadata of a store at one offset. */
export interface WholeState extends MetadataContent {
  /** The caller must release it. */
  readonly pinned: PinnedState;
  /** The time of its batch; −Infinity if that is not known. */
  readonly at: number;
  readonly unknownFields: TablesWithUnknownFields;
}

/** @throws `OffsetCompacted`, `OffsetInFuture` */
export function* wholeStateAt(parts: FullParts, offset: number, pacer: Pacer): Steps<WholeState> {
  const { retained, metadata } = parts;
  retained.checkState(offset, pacer);
  if (retained.archive !== undefined) yield* retained.archive.inspectState(offset, pacer);
  const isInMemory = offset === retained.head || (metadata.jumps.covers(offset + 1) && metadata.lastPartial <= offset);
  const stored = isInMemory ? undefined : yield* storedLogUpTo(parts, offset);
  const state = yield* stored === undefined ? fromPresent(parts, offset, pacer) : fromStoredLog(parts, stored);
  return { ...state, sequences: withoutStaleProjections(parts, state) };
}

export function snapshotOf(
  { settings, engine }: FullParts,
  state: WholeState,
  codec: ByteCodec,
  lineage: string,
): Snapshot {
  const today = currentSchema({ ...settings, definitions: definitionsOf(engine), unknownFields: state.unknownFields });
  const view = new PinnedView(engine, { ...state.pinned, release: () => undefined }, lineage);
  return new Snapshot(snapshotLayoutFor(codec, today, state), { ...state, view }, platform);
}

function* fromPresent(parts: FullParts, offset: number, pacer: Pacer): Steps<WholeState> {
  const { retention, reconstruction, log, settings } = parts;
  // The store goes on, and must not drop batches while they are read.
  const { floor } = log;
  const release = retention.pinBatches('fork()', () => floor);
  try {
    const content = yield* metadataAt(parts, offset, pacer);
    const at = content.newest?.at ?? (offset === log.floor - 1 ? log.timeOf(offset) : -Infinity);
    const isInMemory = offset >= retention.oldestInMemory;
    const pinned = isInMemory ? retention.pinState(offset, 'fork()') : yield* reconstruction.rebuild(offset, pacer);
    return { ...content, pinned, at, unknownFields: settings.unknownFields };
  } finally {
    release();
  }
}

/** Recovers a state as opening does, from the snapshot before it. */
function* fromStoredLog({ settings, engine }: FullParts, log: ReadableLog): Steps<WholeState> {
  // Fields that only old rows have must not become part of what the store writes.
  const unknownFields = settings.unknownFields.copy();
  const state = yield* settled(readState({ engine, settings: { ...settings, unknownFields, stateHash: false } }, log));
  const { version, tables } = state.engine;
  return { ...state, unknownFields, pinned: { version, tables, offset: log.head, release: () => undefined } };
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

/** A projection without a version is rebuilt by the store that begins with the state. */
function withoutStaleProjections({ settings, views }: FullParts, state: WholeState): WholeState['sequences'] {
  const sequences = new Map(state.sequences);
  const check = views.tableCheck!();
  for (const { name, tables } of settings.projections) {
    try {
      for (const table of tables.keys()) check(table, state.pinned.offset);
    } catch (error) {
      if (!(error instanceof MemoirError) || error.code !== 'ProjectionStale') throw error;
      sequences.delete(versionSequence(name));
    }
  }
  return sequences;
}
