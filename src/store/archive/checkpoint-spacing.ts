/**
 * The minimum size of the batches between two checkpoints, as a multiple of the later checkpoint's size.
 *
 * Batches count with their size before packing, because the time of a replay depends on that size. So with large rows,
 * the snapshots of a folder can take more space than its log.
 */
const LOG_BYTES_PER_CHECKPOINT_BYTE = 4;

/** The minimum bytes between checkpoints, unless the log's segments are smaller. They replay in about 0.1 s. */
const SPACING_BYTES_MIN = 2 ** 21;

/** The sizes that determine at which offsets checkpoints are kept. */
export interface LogSizes {
  /** The offset of the state before the oldest batch. */
  readonly start: number;
  /** The size of the batches from an offset to the head. */
  readonly bytesFrom: (offset: number) => number;
  readonly spacingBytesMin: number | undefined;
}

export interface SizedSnapshot {
  readonly offset: number;
  readonly bytes: number;
}

/** The least size of the batches between a checkpoint of this size and the one before. */
export function spacingFor(snapshotBytes: number, { spacingBytesMin = Infinity }: LogSizes): number {
  return Math.max(Math.min(SPACING_BYTES_MIN, spacingBytesMin), LOG_BYTES_PER_CHECKPOINT_BYTE * snapshotBytes);
}

/** The size of the batches that lead from one state to a later one. */
export function bytesBetween(from: number, to: number, { bytesFrom }: LogSizes): number {
  return bytesFrom(from + 1) - bytesFrom(to + 1);
}

/**
 * Selects the snapshots to delete, so that the rest take at most a quarter of the log's size before packing. The
 * snapshot that the log starts from is always kept.
 *
 * @param snapshots oldest first
 */
export function surplusSnapshots(snapshots: readonly SizedSnapshot[], sizes: LogSizes): readonly number[] {
  const surplus: number[] = [];
  let previous = sizes.start;
  for (const { offset, bytes } of snapshots) {
    if (offset === sizes.start) continue;
    if (offset > previous && bytesBetween(previous, offset, sizes) >= spacingFor(bytes, sizes)) previous = offset;
    else surplus.push(offset);
  }
  return surplus;
}
