/** Between two checkpoints are at least this many times as many bytes of batches as the later one has. */
const LOG_BYTES_PER_CHECKPOINT_BYTE = 4;

/** And at least this many, unless the segments of the log are smaller. Replaying them takes about 0.1 s. */
const SPACING_BYTES_MIN = 2 ** 21;

/** What the places of checkpoints depend on. */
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
 * The snapshots that are not worth their space, so that the others take a quarter of the log's size at most. The one
 * that the log starts from stays.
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
