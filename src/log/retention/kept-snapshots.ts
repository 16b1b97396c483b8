// Which snapshots a stored log keeps. Recovery needs the two newest intact ones. A build of a projection needs the
// oldest intact one whose later batches are all retained. The others are checkpoints, which only make reads of the past
// faster, and stay if enough batches lie between them.

/** Snapshots kept for recovery: if the newest is damaged, the one before it is used. */
export const SNAPSHOTS_KEPT = 2;

/** The minimum size of the batches between two checkpoints, as a multiple of the later checkpoint's size. */
const LOG_BYTES_PER_CHECKPOINT_BYTE = 4;

/** The minimum bytes between checkpoints, unless the log's segments are smaller. They replay in about 0.1 s. */
const SPACING_BYTES_MIN = 2 ** 21;

/** The size of the batches from an offset to the head. */
type BytesFrom = (offset: number) => number;

/** The sizes that determine at which offsets checkpoints are kept. */
export interface LogSizes {
  /** The offset of the state before the oldest retained batch. */
  readonly start: number;
  /** The space that the batches take. */
  readonly bytesFrom: BytesFrom;
  /** Their size before a folder packed them, on which the time of a replay depends. Undefined if it is not known. */
  readonly originalBytesFrom?: BytesFrom;
  readonly spacingBytesMin?: number | undefined;
}

export interface SizedSnapshot {
  readonly offset: number;
  readonly bytes: number;
}

type IsIntact = (offset: number) => Promise<boolean>;

/** The first `count` intact snapshots of a list. The others are not read. */
export async function firstIntact(offsets: readonly number[], count: number, isIntact: IsIntact): Promise<number[]> {
  const found: number[] = [];
  for (const offset of offsets) if (found.length < count && (await isIntact(offset))) found.push(offset);
  return found;
}

/**
 * The snapshots that must stay, whatever their size.
 *
 * @param offsets newest first
 * @param floors the oldest retained batch, and any later offset to which it is known to move
 */
export async function neededSnapshots(
  offsets: readonly number[],
  floors: readonly number[],
  isIntact: IsIntact,
): Promise<readonly number[]> {
  const needed = await firstIntact(offsets, SNAPSHOTS_KEPT, isIntact);
  // While the log has its first batch, a build starts from the empty state.
  for (const floor of floors.filter((one) => one > 1)) {
    const usable = offsets.filter((offset) => offset >= floor - 1).reverse();
    needed.push(...(await firstIntact(usable, 1, isIntact)));
  }
  return needed;
}

/** The least size of the batches between a checkpoint of this size and the one before. */
export function spacingFor(snapshotBytes: number, { spacingBytesMin = Infinity }: LogSizes): number {
  return Math.max(Math.min(SPACING_BYTES_MIN, spacingBytesMin), LOG_BYTES_PER_CHECKPOINT_BYTE * snapshotBytes);
}

/** The size of the batches that lead from one state to a later one. */
export function bytesBetween(from: number, to: number, { bytesFrom }: Pick<LogSizes, 'bytesFrom'>): number {
  return bytesFrom(from + 1) - bytesFrom(to + 1);
}

/**
 * Selects the snapshots to delete. The checkpoints that stay take at most as much space as the retained batches, and at
 * most a quarter of the size that those had before packing.
 *
 * @param snapshots oldest first
 */
export function surplusSnapshots(
  snapshots: readonly SizedSnapshot[],
  needed: readonly number[],
  sizes: LogSizes,
): readonly number[] {
  const { originalBytesFrom } = sizes;
  const isWorthKeeping = (previous: number, { offset, bytes }: SizedSnapshot): boolean => {
    if (offset <= previous || bytesBetween(previous, offset, sizes) < bytes) return false;
    const replayed = originalBytesFrom && bytesBetween(previous, offset, { bytesFrom: originalBytesFrom });
    return replayed === undefined || replayed >= spacingFor(bytes, sizes);
  };
  const surplus: number[] = [];
  let previous = sizes.start;
  for (const snapshot of snapshots) {
    const { offset } = snapshot;
    if (needed.includes(offset) || isWorthKeeping(previous, snapshot)) previous = Math.max(previous, offset);
    else surplus.push(offset);
  }
  return surplus;
}
