import { concatBytes } from '../../codecs/bytes/byte-arrays.js';
import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { NodeFolder, StagedHistory } from '../../log/stored/node-log.js';
import type { Position } from '../../log/position.js';
import { MemoirError } from '../../platform/errors.js';
import { CHUNK_BYTES, decodePage, type HistoryPart, type HistorySource } from './history-source.js';

/** Entries are appended in groups of this size, in bytes. A read of one entry may load its whole group. */
const GROUP_BYTES = 2 ** 15;

export interface HistoryCopy {
  readonly source: HistorySource;
  readonly stage: NodeFolder['stageHistory'];
  /** The last batch of the copy. */
  readonly end: Position;
  /** The newest batch that the folder has of the same history; 0 if it has none. */
  readonly head: number;
}

/**
 * Stages the batches up to a snapshot, with the checkpoints among them. The caller commits the result.
 *
 * @throws (rejects) `OffsetCompacted` if the source has none of them, or deletes some meanwhile
 */
export async function copyHistory({ source, stage, end, head }: HistoryCopy): Promise<StagedHistory> {
  const { floor, snapshots } = await source.list();
  if (floor > end.offset + 1) throw new MemoirError('OffsetCompacted', 'the leader has no earlier batches', { floor });
  const continues = head > 0 && floor <= head + 1;
  const first = continues ? head + 1 : floor;
  const staged = await stage(end.lineage, continues ? undefined : floor);
  try {
    await copyEntries(source, staged, { first, to: end.offset, snapshots });
    const oldest = continues ? first : first - 1;
    let hasState = continues || floor === 1;
    for (const offset of snapshots)
      if (offset >= oldest && offset <= end.offset && (await copyCheckpoint(source, staged, offset))) hasState = true;
    if (!hasState) throw new MemoirError('OffsetCompacted', 'the source has removed its snapshots', { floor });
    return staged;
  } catch (error) {
    // The next opening removes what is left.
    await staged.discard().catch(() => undefined);
    throw error;
  }
}

/** As in the source, the batch after each snapshot begins a segment. */
async function copyEntries(
  source: HistorySource,
  staged: StagedHistory,
  { first, to, snapshots }: { readonly first: number; readonly to: number; readonly snapshots: readonly number[] },
): Promise<void> {
  const ends = new Set(snapshots);
  for (let from = first; from <= to;) {
    const { schema, bodies } = decodePage(await readWhole(source, { from, to }));
    let start = 0;
    let bytes = 0;
    for (const [i, { length }] of bodies.entries()) {
      bytes += length;
      const isEnd = ends.has(from + i);
      if (bytes < GROUP_BYTES && i < bodies.length - 1 && !isEnd) continue;
      await staged.append(bodies.slice(start, i + 1), schema);
      if (isEnd) staged.endSegment?.(from + i);
      start = i + 1;
      bytes = 0;
    }
    from += bodies.length;
  }
}

/** Returns false for a checkpoint that the source has removed or replaced meanwhile. */
async function copyCheckpoint(source: HistorySource, staged: StagedHistory, snapshot: number): Promise<boolean> {
  const bytes = await readWhole(source, { snapshot });
  if (bytes.length === 0) return false;
  try {
    await staged.saveSnapshot(bytes);
    return true;
  } catch (cause) {
    const error = toMemoirError(cause, 'a checkpoint of the leader');
    if (error instanceof MemoirError && error.code === 'Damaged') return false;
    throw error;
  }
}

export async function readWhole(source: HistorySource, part: HistoryPart): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  do chunks.push(await source.read(part, chunks.length * CHUNK_BYTES));
  while (chunks.at(-1)!.length === CHUNK_BYTES);
  return concatBytes(chunks);
}
