import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ByteWriter, writeUint32 } from '../../../codecs/bytes/byte-writer.js';
import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { DIGEST_BYTES } from '../../../log/format/digest.js';
import type { SegmentExtent } from '../segments/segment.js';
import type { OpenFiles } from './open-files.js';

/** `MIX1`, in the byte order of the machine, as the arrays of the file are. */
const MAGIC = new Uint8Array(Uint32Array.of(0x3158494d).buffer);
/** The magic number, and the length of the head. */
const PREFIX_BYTES = 8;
const CRC_BYTES = 4;
const FIRST_READ_BYTES = 2 ** 12;
const HEAD_BYTES_MAX = 2 ** 24;

/** The version of the key set: 1 indexes rows and streams, and 2 also indexes tables. */
export const KEYS_VERSION = 2;

/** The size of a pair of an offset and a position. */
export const POSITION_BYTES = 16;
/** The size of a (key, entry) pair, and also of a directory item: a page's first key and its checksum. */
export const PAIR_BYTES = 8;
/** Pairs of a key and an entry per page. A lookup reads and verifies whole pages. */
export const PAGE_PAIRS = 64;
/** The version of the keys, and its checksum. */
const TRAILER_BYTES = 8;

/** The end of a block: `previous` and `crc` of its last entry, and the sync marker, which is a hash of the header. */
export const TAIL_BYTES = 36;

/** The beginning of an index file; src/log/format/format.md describes it. */
export interface IndexHead {
  /** The newest erasure of the log. An erasure can change a segment without changing its size or its digests. */
  readonly erasure: number;
  /** The `id` of the source of the keys. */
  readonly source: string;
  /** The part of the segment that is indexed, and its last bytes. */
  readonly extent: SegmentExtent;
  readonly tail: Uint8Array;
  /** The number of pairs of an offset and a position, and their checksum. */
  readonly positions: number;
  readonly positionsCrc: number;
  /** The number of pairs of a key and an entry, and the checksum of the directory of their pages. */
  readonly postings: number;
  readonly directoryCrc: number;
}

export interface StoredHead extends IndexHead {
  /** The length of the head in the file. */
  readonly bytes: number;
  /** The file's `KEYS_VERSION`, read from its trailer. */
  readonly keysVersion: number;
}

/** Encodes the trailer, which stores the keys version. A file that memoir 0.4 has written or extended has none. */
export function encodeTrailer(keysVersion: number): Uint8Array {
  const to = new ByteWriter();
  writeUint32(to, keysVersion);
  writeUint32(to, crc32c(to.bytes, 0, to.at));
  return to.since(0);
}

function readKeysVersion(files: OpenFiles, name: string, { positions, postings }: IndexHead, bytes: number): number {
  const at = bytes + positions * POSITION_BYTES + (Math.ceil(postings / PAGE_PAIRS) + postings) * PAIR_BYTES;
  const trailer = files.read(name, at, at + TRAILER_BYTES);
  if (trailer.length === 0) return 1;
  const version = new ByteReader(trailer).uint32();
  if (!equalBytes(trailer, encodeTrailer(version))) throw new ValueError('Damaged', 'ends with a wrong checksum');
  return version;
}

/** Encodes a head. Its length does not depend on `erasure`, which can thus be changed in place. */
export function encodeHead(head: IndexHead): Uint8Array {
  const { size, last, blocks } = head.extent;
  const fields = new ByteWriter();
  fields.double(head.erasure);
  fields.string(head.source);
  for (const bytes of [last.digest, head.tail]) fields.fixed(bytes);
  for (const crc of [head.positionsCrc, head.directoryCrc]) writeUint32(fields, crc);
  for (const count of [head.positions, head.postings, size, last.offset, blocks.length]) fields.long(count);
  for (const number of blocks) fields.long(number);
  const to = new ByteWriter();
  to.fixed(MAGIC);
  writeUint32(to, PREFIX_BYTES + fields.at + CRC_BYTES);
  to.fixed(fields.since(0));
  writeUint32(to, crc32c(to.bytes, 0, to.at));
  return to.since(0);
}

/** Reads the head of an index file. @throws a `ValueError` `Damaged`, and the errors of the disk */
export function readHead(files: OpenFiles, name: string): StoredHead {
  let bytes = files.read(name, 0, FIRST_READ_BYTES);
  const prefix = new ByteReader(bytes);
  const length = equalBytes(prefix.fixed(MAGIC.length), MAGIC) ? prefix.uint32() : 0;
  if (length < PREFIX_BYTES + CRC_BYTES || length > HEAD_BYTES_MAX) throw new ValueError('Damaged', 'has no head');
  if (length > bytes.length) bytes = files.read(name, 0, length);
  if (new ByteReader(bytes, length - CRC_BYTES).uint32() !== crc32c(bytes, 0, length - CRC_BYTES))
    throw new ValueError('Damaged', 'has a head with a wrong checksum');
  const head = decodeFields(new ByteReader(bytes, PREFIX_BYTES));
  return { ...head, bytes: length, keysVersion: readKeysVersion(files, name, head, length) };
}

function decodeFields(from: ByteReader): IndexHead {
  const erasure = from.double();
  const source = from.string();
  const digest = from.fixed(DIGEST_BYTES).slice();
  const tail = from.fixed(TAIL_BYTES).slice();
  const positionsCrc = from.uint32();
  const directoryCrc = from.uint32();
  const positions = from.long();
  const postings = from.long();
  const size = from.long();
  const offset = from.long();
  const blocks = Array.from({ length: from.count() }, () => from.long());
  const extent = { size, last: { offset, digest }, blocks };
  return { erasure, source, extent, tail, positions, positionsCrc, postings, directoryCrc };
}

/**
 * The head of an index, if it describes the present content of its segment. The digests of entries form a chain, so the
 * last bytes tell whether all earlier ones are the same, unless an erasure has replaced some.
 *
 * @param erasure the newest erasure of the log
 * @returns undefined if the file is missing, damaged or of other content
 */
export function matchingHead(files: OpenFiles, name: string, segment: string, erasure: number): StoredHead | undefined {
  try {
    const head = readHead(files, name);
    const { size } = head.extent;
    if (head.erasure >= erasure && equalBytes(files.read(segment, size - TAIL_BYTES, size), head.tail)) return head;
  } catch {
    // Ignore an unreadable index. The caller reads the segment instead, and reports any faults in that.
  }
  files.forget(name);
  return undefined;
}
