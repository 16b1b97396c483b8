import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { readBlocks, readHead, type ContainerBlock } from '../../../codecs/bytes/avro-container.js';
import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { readSnapshotHeader, type SnapshotFooter } from '../../../log/format/snapshot-decoder.js';
import { SNAPSHOT_FORMAT } from '../../../log/format/snapshot-layout.js';
import { verifySnapshotState } from '../../../log/format/snapshot-verifier.js';

/** The valid part of a snapshot. */
export interface SnapshotScan {
  /** The number of valid blocks before the first fault. */
  readonly entries: number;
  readonly wholeBytes: number;
  readonly fault?: string;
  readonly isChecksumOnly?: true;
}

/** The last block of a snapshot, and the checksum of everything before it. */
interface Last {
  readonly block: ContainerBlock;
  readonly crc: number;
}

/**
 * Verifies, step by step, the checksum at the end of a snapshot, the offset against the file name, and the rows against
 * the state hash. The rows are skipped if the snapshot cannot be decoded here.
 */
export function* scanSnapshot(
  bytes: Uint8Array,
  offset: number,
  codecs: readonly ByteCodec[],
): Generator<undefined, SnapshotScan> {
  const reader = new ByteReader(bytes);
  let entries = 0;
  let wholeBytes = 0;
  try {
    const { notes, sync, isChanged } = readHead(reader);
    if (isChanged) return { entries, wholeBytes, fault: 'has a damaged header' };
    wholeBytes = reader.at;
    let crc = crc32c(bytes, 0, reader.at);
    let last: Last | undefined;
    for (const block of readBlocks(reader, sync)) {
      last = { block, crc };
      crc = crc32c(bytes, block.at, reader.at, crc);
      entries++;
      wholeBytes = reader.at;
      yield;
    }
    const footer = last && readFooter(last);
    // The blocks are well-formed, so it is unknown which one is damaged.
    if (footer === undefined)
      return { entries: 0, wholeBytes: 0, fault: 'is damaged or incomplete: its checksum does not match' };
    const written = notes.get('memoir.offset');
    if (written !== String(offset))
      return { entries, wholeBytes, fault: `has offset ${written}, but its name says ${offset}` };
    // The checksum covers everything before the footer, so a fault found from here on is in the footer.
    entries = entries - 1;
    wholeBytes = last!.block.at;
    const whole = { entries: entries + 1, wholeBytes: bytes.length };
    if (!isReadable(notes, codecs)) return { ...whole, isChecksumOnly: true };
    yield* verifySnapshotState(readSnapshotHeader(bytes, codecs), footer);
    return whole;
  } catch (error) {
    if (error instanceof ValueError) return { entries, wholeBytes, fault: error.message };
    throw error;
  }
}

/** False if a newer version of memoir wrote the snapshot, or its codec is not available: neither means damage. */
function isReadable(notes: ReadonlyMap<string, string>, codecs: readonly ByteCodec[]): boolean {
  const isKnown = !(Number(notes.get('memoir.format')) > SNAPSHOT_FORMAT);
  return isKnown && codecs.some(({ name }) => name === notes.get('memoir.codec'));
}

/**
 * Reads the footer: branch, number of rows, state hash, checksum. Returns undefined if the block is not a valid one.
 */
function readFooter({ block: { count, data }, crc }: Last): SnapshotFooter | undefined {
  try {
    data.long();
    const rows = data.long();
    const stateHash = data.fixed(16);
    return count === 1 && data.uint32() === crc && data.done ? { rows, stateHash } : undefined;
  } catch {
    return undefined;
  }
}
