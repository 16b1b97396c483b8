/** The maximum number of bytes that `copyBytes` reads and writes past the end of the range. */
export const COPY_EXCESS = 15;

/** Longer ranges are copied faster by `set`. */
const SET_MIN = 1024;

/**
 * Copies bytes between buffers, sixteen at a time: for short texts, faster than one by one or with `set`. May read and
 * overwrite up to `COPY_EXCESS` bytes after the range.
 *
 * @returns the offset after the copy
 */
export function copyBytes(from: DataView, start: number, end: number, to: DataView, at: number): number {
  const by = at - start;
  if (end - start >= SET_MIN) new Uint8Array(to.buffer).set(new Uint8Array(from.buffer, start, end - start), at);
  else
    for (let i = start; i < end; i += 16) {
      to.setInt32(i + by, from.getInt32(i, true), true);
      to.setInt32(i + by + 4, from.getInt32(i + 4, true), true);
      to.setInt32(i + by + 8, from.getInt32(i + 8, true), true);
      to.setInt32(i + by + 12, from.getInt32(i + 12, true), true);
    }
  return end + by;
}
