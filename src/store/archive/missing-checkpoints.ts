import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { TablesWithUnknownFields } from '../../codecs/evolution/unknown-fields.js';
import { snapshotLayoutFor } from '../../snapshots/encoding/encoding-feature.js';
import type { ByteLog, LogEntry, ReadableLog } from '../../log/byte-log.js';
import { binarySearch } from '../../platform/collections/binary-search.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { platform } from '../../platform/platform.js';
import { PinnedView } from '../../engine/views/view.js';
import { Snapshot } from '../../snapshots/snapshot.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { FullParts } from '../full-parts.js';
import { readState } from '../../snapshots/read-state.js';
import { bytesBetween, spacingFor, type LogSizes, type SizedSnapshot } from '../../log/retention/kept-snapshots.js';
import { runSteps } from '../../platform/async/steps.js';

/**
 * A gap between checkpoints is filled if its batches take this multiple of the minimum spacing in the log. The
 * snapshots that a store saves automatically are closer than that.
 */
const GAP_FACTOR = 4;
/** New checkpoints use this multiple of the minimum spacing, so that they are kept if the state grows a little. */
const SPACING_FACTOR = 2;

export interface CheckpointBuilderParts {
  readonly parts: FullParts;
  readonly log: ByteLog;
  readonly sizes: LogSizes;
  /** True once the store is closed, or the content of the log has been replaced. */
  readonly isOver: () => boolean;
  /** Saves a snapshot, unless `isOver`. */
  readonly save: (offset: number, bytes: Uint8Array) => Promise<void>;
}

/**
 * Adds checkpoints in the background where the log has none, as in folders whose older snapshots were removed.
 *
 * @param snapshots oldest first
 */
export async function buildMissingCheckpoints(
  builder: CheckpointBuilderParts,
  snapshots: readonly SizedSnapshot[],
): Promise<void> {
  const { sizes, isOver } = builder;
  const check = (): void => {
    if (isOver()) throw new MemoirError('WaitAborted', 'the checkpoint is no longer needed');
  };
  const pacer = new TimeSlice({ elapsed: platform.elapsed, pause: platform.idle }, { check });
  // Each checkpoint is built from the preceding snapshot, or from the empty state.
  const states = [...(sizes.start === 0 ? [{ offset: 0, bytes: 0 }] : []), ...snapshots];
  for (const [i, next] of states.entries()) {
    const previous = states[i - 1];
    if (previous === undefined || previous.offset < sizes.start) continue;
    await fillGap(builder, previous, next, pacer).catch((error: unknown) => {
      // Skip a gap with unreadable batches or snapshots. A later read that needs them reports the error.
      if (!(error instanceof MemoirError) || error.code === 'LogRefused') throw error;
    });
    if (isOver()) return;
  }
}

async function fillGap(
  builder: CheckpointBuilderParts,
  previous: SizedSnapshot,
  next: SizedSnapshot,
  pacer: Pacer,
): Promise<void> {
  const { sizes, save } = builder;
  let spacing = spacingFor(Math.max(previous.bytes, next.bytes), sizes);
  for (let { offset } = previous; bytesBetween(offset, next.offset, sizes) >= GAP_FACTOR * spacing;) {
    await pacer.pause();
    const start = offset;
    const distance = SPACING_FACTOR * spacing;
    const target = binarySearch(start + 1, next.offset, (end) => bytesBetween(start, end, sizes) >= distance);
    if (bytesBetween(target, next.offset, sizes) < spacing) return;
    // Such a checkpoint would store wrong rows of a projection.
    if ((await runSteps(builder.parts.projectionPast.replays.obstacles([start, target], pacer))).length > 0) return;
    const bytes = await encodeStateAt(builder, target, pacer);
    const needed = spacingFor(bytes.length, sizes);
    spacing = Math.max(spacing, needed);
    if (bytesBetween(offset, target, sizes) < needed) continue;
    await save(target, bytes);
    offset = target;
  }
}

/** Encodes a checkpoint as a complete snapshot, since recovery falls back on it if newer ones are damaged. */
async function encodeStateAt(
  { parts, log }: CheckpointBuilderParts,
  offset: number,
  pacer: Pacer,
): Promise<Uint8Array> {
  // Omit the indexes: old rows may violate the current ones, and snapshots do not store indexes.
  const definitions = new Map(
    [...definitionsOf(parts.engine)].map(([name, table]) => [name, { ...table, indexes: [] }]),
  );
  const settings = {
    ...parts.settings,
    definitions,
    unknownFields: new TablesWithUnknownFields(),
    stateHash: false,
    rules: { ...parts.settings.rules, freezeRows: false },
    onError: () => undefined,
  };
  const state = await readState({ settings, engine: new Engine(definitions) }, logUpTo(log, offset, pacer));
  const { version, tables } = state.engine;
  const view = new PinnedView(state.engine, { version, offset, tables, release: () => {} }, log.lineage);
  const layout = snapshotLayoutFor(settings, currentSchema(settings), state);
  return await new Snapshot(
    layout,
    { ...state, view },
    { elapsed: platform.elapsed, pause: () => pacer.pause() },
  ).toBytes();
}

function logUpTo(log: ByteLog, head: number, pacer: Pacer): ReadableLog {
  const { lineage, floor, shelf } = log;
  async function* read(from: number): AsyncGenerator<LogEntry> {
    for await (const entry of log.read(from, head)) {
      yield entry;
      if (pacer.isDue()) await pacer.pause();
    }
  }
  return { lineage, floor, head, read, shelf: { list: () => shelf.list(), open: (offset) => shelf.open(offset) } };
}
