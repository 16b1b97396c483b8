import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter, writeUint32 } from '../../codecs/bytes/byte-writer.js';
import { crc32c } from '../../codecs/bytes/crc32c.js';
import { toMemoirError, ValueError } from '../../codecs/bytes/value-error.js';

/** The value of `BlockHeader.writer` that allows every process to append the next block. */
export const ANY_PROCESS = '*';

/** What a block says about itself and about the log up to it, so that the newest one describes the whole log. */
export interface BlockHeader {
  /** Identifies the block, if the answer to its append was lost. */
  readonly id: string;
  /** The process that appended it. */
  readonly process: string;
  /** The process that may append entries after it; `ANY_PROCESS`; or empty if the last writer has resigned. */
  readonly writer: string;
  /** The address at which the writer receives requests, if it has published one. */
  readonly address?: string | undefined;
  readonly lineage: string;
  /** The offset of the newest entry. */
  readonly head: number;
  /** Identifies the content since the last reset. Snapshots are stored under it. */
  readonly generation: string;
  /** The index of the block that reset the log; 1 if none has. */
  readonly start: number;
  /** The schema fingerprint of the block's entries; without entries, of the schema last appended or recorded. */
  readonly schema?: string | undefined;
  /** With several writers: true if the appending process yields the next append to another process. */
  readonly endsTurn?: boolean;
  /** The block that it was appended after. */
  readonly previous?: { readonly index: number; readonly id: string } | undefined;
  /** The `timeline` of the block store, if it has one. */
  readonly timeline?: string | undefined;
  /**
   * The block store's `databaseId`, and the timeline on which it was read. The id is valid only on that timeline,
   * because blocks of memoir 0.4 repeat this field even after the log has moved to another database.
   */
  readonly database?: { readonly id: string; readonly timeline: string } | undefined;
  /** The block store's `declaredCopy` at the time when the log was marked as a copy. */
  readonly declaredCopy?: string | undefined;
  /** How often the lineage was renewed because the database had lost the end of the log, or may have. */
  readonly epoch?: number;
  /** The number of erasures before this block, or the number of the erasure that wrote it. */
  readonly erasure?: number;
  /** The number and total size of the log's entries so far. Entries written by older releases are not counted. */
  readonly counted?: { readonly entries: number; readonly bytes: number };
  /** The log's retention setting, as in `RetentionRecord`. */
  readonly retain?: string | undefined;
}

/** A group of entries in a replicated log. */
export interface Block extends BlockHeader {
  readonly index: number;
  /** The encoded batches. */
  readonly bodies: readonly Uint8Array[];
  /** Its first bytes. */
  readonly prefix: Uint8Array;
}

/** The length of a block's `prefix`, which covers its checksum and its id. */
const PREFIX_BYTES = 48;

export function prefixOf(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.subarray(0, PREFIX_BYTES));
}

/** The room that the header and the lengths of bodies take at most. */
export const HEADER_BYTES_MAX = 4096;

/** A checksum of what follows, the header as JSON, and the bodies with their lengths. */
export function encodeBlock(block: Omit<Block, 'prefix'> & Partial<Block>): Uint8Array {
  const { id, bodies, prefix: _, ...header } = block;
  const text = JSON.stringify({ id, ...header });
  // A character takes up to three bytes.
  const to = new ByteWriter(16 + 3 * text.length + bodies.reduce((sum, { length }) => sum + length + 8, 0));
  to.at = 4;
  to.string(text);
  for (const body of bodies) to.counted(body);
  const { at } = to;
  to.at = 0;
  writeUint32(to, crc32c(to.bytes, 4, at));
  return to.bytes.subarray(0, at);
}

/** @throws `Damaged`, `FormatUnknown` */
export function decodeBlock(bytes: Uint8Array, index: number): Block {
  try {
    const from = new ByteReader(bytes);
    const [a, b, c, d] = from.fixed(4) as unknown as readonly [number, number, number, number];
    if ((a | (b << 8) | (c << 16) | (d << 24)) >>> 0 !== crc32c(bytes, 4))
      throw new ValueError('Damaged', 'has another checksum than it was written with');
    const header = JSON.parse(from.string()) as BlockHeader;
    const bodies: Uint8Array[] = [];
    while (!from.done) bodies.push(from.counted());
    return { ...header, index, bodies, prefix: prefixOf(bytes) };
  } catch (error) {
    throw toMemoirError(error, `block ${index}`);
  }
}

/** The offset of the first entry, or of the next one if the block has none. */
export function firstOffset({ head, bodies }: Block): number {
  return head + 1 - bodies.length;
}

/** True for a no-op block, appended to find the end of the log. It changes no entries, schema, writer or lineage. */
export function isMarker(block: Block, previous: Block | undefined): boolean {
  if (previous === undefined || block.bodies.length > 0) return false;
  return block.writer === previous.writer && block.schema === previous.schema && continues(block, previous);
}

/** Whether the log was neither reset nor given a new lineage between two blocks. */
export function continues(block: Block, earlier: Block): boolean {
  return block.generation === earlier.generation && block.lineage === earlier.lineage;
}
