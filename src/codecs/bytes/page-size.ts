const STEP_BYTES = 256;
const PAGE_BYTES_MAX = 1 << 16;

/**
 * Returns the size of the next page, a buffer that many small values share. Pages grow up to a maximum, so a store that
 * rarely writes holds little memory, and a busy store rarely allocates.
 */
export function nextPageSize(previous: number): number {
  return Math.min(PAGE_BYTES_MAX, previous + STEP_BYTES);
}
