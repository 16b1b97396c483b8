const STEP_BYTES = 256;
const PAGE_BYTES_MAX = 1 << 16;

/**
 * The size of the next buffer that many small values share. It grows with the number of pages before it, so that a
 * store that seldom writes holds little memory, and a busy one seldom allocates.
 */
export function nextPageSize(previous: number): number {
  return Math.min(PAGE_BYTES_MAX, previous + STEP_BYTES);
}
