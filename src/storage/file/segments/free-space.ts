// While a log is open, its newest segment can end with free space, which the next appends overwrite. A sync is faster
// if the size of the file stays the same, since the file system then has no metadata to write.
//
// Free space is an Avro block without objects, so that other programs can read the file at any time. They differ in
// what they do with such a block:
// - Java and avsc skip its bytes, or end there.
// - Python ignores its size, and reads its bytes as blocks. They are empty ones, if the number of bytes is even.
// - C takes the bytes for an object. It then reports an error, since no number has so many bytes as that of `MARK`.

import { SYNC_BYTES } from '../../../codecs/bytes/avro-container.js';

const MARK = Uint8Array.of(0, ...Array.from({ length: 14 }, () => 0x80), 0);

/** The smallest unit that disks write. Free space ends where a sector does. */
export const SECTOR_BYTES = 512;
/** The largest block that is written over free space. With larger ones, it costs too much to write all bytes twice. */
export const OVERWRITE_BYTES_MAX = 2 ** 15;

/** The maximum size of the prefix that identifies free space: block count, block size and `MARK`. */
export const FREE_SPACE_HEAD_BYTES = 6 + MARK.length;
export const FREE_SPACE_BYTES_MIN = FREE_SPACE_HEAD_BYTES + SYNC_BYTES;

/** Encodes the prefix for `length` bytes of free space (under 128 MiB). The rest is zeros, then the sync marker. */
export function freeSpaceHead(length: number): Uint8Array {
  // A size of four or five bytes leaves an even number of remaining bytes.
  const sizeBytes = length % 2 === 0 ? 5 : 4;
  const head = new Uint8Array(1 + sizeBytes + MARK.length);
  let rest = 2 * (length - 1 - sizeBytes - SYNC_BYTES);
  for (let i = 1; i <= sizeBytes; i++, rest >>>= 7) head[i] = (rest & 0x7f) | (i < sizeBytes ? 0x80 : 0);
  head.set(MARK, 1 + sizeBytes);
  return head;
}

/** Whether free space begins at a position. */
export function isFreeSpace(bytes: Uint8Array, at: number): boolean {
  if (bytes[at] !== 0) return false;
  let from = at + 1;
  while (bytes[from]! >= 0x80) from++;
  return MARK.every((byte, i) => bytes[from + 1 + i] === byte);
}

/** Whether `byte` could occur at position `at` of a free space of any length, not counting its sync marker. */
export function canBeInFreeSpace(byte: number, at: number): boolean {
  if (at === 0 || at >= FREE_SPACE_HEAD_BYTES) return byte === 0;
  // `MARK` begins at byte 5 or 6, so bytes 7 to 19 are always its 0x80s. The rest of the head depends on the length.
  return at < 7 || at > 19 || byte === 0x80;
}
