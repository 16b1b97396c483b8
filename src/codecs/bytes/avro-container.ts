import { concatBytes, equalBytes } from './byte-arrays.js';
import { ByteReader } from './byte-reader.js';
import { ByteWriter, LONG_BYTES_MAX } from './byte-writer.js';
import { ValueError } from './value-error.js';
import { hash128 } from './hash128.js';

// Avro object container files (Avro 1.11, "Object Container Files") with codec `null`. A file is a header (magic, a map
// of names to bytes, a sync marker) and blocks: a count of objects, a size in bytes, the data, the sync marker again.

/** The first bytes of every container file. */
export const MAGIC = Uint8Array.of(0x4f, 0x62, 0x6a, 0x01); // Obj 1
/** The length of a sync marker. */
export const SYNC_BYTES = 16;
const SCHEMA = 'avro.schema';
const CODEC = 'avro.codec';

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export interface ContainerHead {
  /** The Avro schema of the objects, as JSON. */
  readonly schema: string;
  /** Further metadata, by name. */
  readonly notes: ReadonlyMap<string, string>;
  /** The marker that ends the header and each block, by which a reader can check its position. */
  readonly sync: Uint8Array;
  /** True if memoir wrote the header and it has changed since: none of its other fields can be trusted. */
  readonly isChanged: boolean;
}

/** A block of a container file, not decoded yet. */
export interface ContainerBlock {
  readonly count: number;
  /** The offset of the block in the bytes that were read. */
  readonly at: number;
  /** A reader limited to the objects. */
  readonly data: ByteReader;
}

/**
 * Encodes the header of a container file. The sync marker is a hash of the rest, and names are sorted, so that equal
 * contents make equal files.
 *
 * @param codec the compression that the caller applies to blocks. Logs and snapshots have none.
 */
export function containerHead(
  schema: string,
  notes: Readonly<Record<string, string>>,
  codec = 'null',
): { readonly bytes: Uint8Array; readonly sync: Uint8Array } {
  const metadata: Readonly<Record<string, string>> = { ...notes, [SCHEMA]: schema, [CODEC]: codec };
  const names = Object.keys(metadata).sort();
  const to = new ByteWriter(1024);
  to.fixed(MAGIC);
  to.long(names.length);
  for (const name of names) {
    to.string(name);
    to.string(metadata[name]!);
  }
  to.long(0);
  const sync = hash128(to.since(0));
  to.fixed(sync);
  return { bytes: to.since(0), sync };
}

/** The maximum overhead of a block in bytes: the object count, the size and the sync marker. */
export const BLOCK_OVERHEAD_BYTES_MAX = 2 * LONG_BYTES_MAX + SYNC_BYTES;

/** Appends the beginning of a block, which the objects and the sync marker must follow. */
export function beginBlock(to: ByteWriter, count: number, size: number): void {
  to.long(count);
  to.long(size);
}

/** Appends a block of `count` objects. */
export function writeBlock(to: ByteWriter, count: number, data: Uint8Array, sync: Uint8Array): void {
  beginBlock(to, count, data.length);
  to.fixed(data);
  to.fixed(sync);
}

/** Returns a block of `count` objects, as `writeBlock` does, in a buffer of exactly its size. */
export function blockOf(count: number, data: Uint8Array, sync: Uint8Array): Uint8Array {
  const head = new ByteWriter(32);
  beginBlock(head, count, data.length);
  return concatBytes([head.bytes.subarray(0, head.at), data, sync]);
}

/** Reads the header of a container file from any writer. @throws `ValueError` `FormatUnknown`, `Damaged` */
export function readHead(reader: ByteReader): ContainerHead {
  const { values, sync, isChanged } = rawHead(reader);
  const codec = values.get(CODEC);
  if (!isChanged && codec !== undefined && text(codec, CODEC) !== 'null')
    throw new ValueError(
      'FormatUnknown',
      `has the Avro codec ${JSON.stringify(text(codec, CODEC))}: only null is known`,
    );
  const schema = values.get(SCHEMA);
  if (schema === undefined) throw new ValueError('Damaged', `has no ${SCHEMA} in its head`);
  const others = [...values].filter(([name]) => name !== SCHEMA && name !== CODEC);
  return {
    schema: text(schema, SCHEMA),
    notes: new Map(others.map(([name, value]) => [name, text(value, name)])),
    sync,
    isChanged: isChanged,
  };
}

/** True if the bytes begin with an unchanged header that memoir wrote, of this format version or a newer one. */
export function isWritten(bytes: Uint8Array): boolean {
  try {
    const { isOurs, isChanged } = rawHead(new ByteReader(bytes));
    return isOurs && !isChanged;
  } catch {
    return false;
  }
}

/** Reads all blocks up to the end. @throws `ValueError` `Damaged` */
export function* readBlocks(reader: ByteReader, sync: Uint8Array): Generator<ContainerBlock> {
  while (!reader.done) yield readBlock(reader, sync);
}

/** Reads one block. @throws `ValueError` `Damaged` */
export function readBlock(reader: ByteReader, sync: Uint8Array): ContainerBlock {
  const { at } = reader;
  const count = reader.long();
  if (count < 0) throw new ValueError('Damaged', `has a block of ${count} objects at byte ${at}`);
  const size = reader.count();
  const data = reader.window(size);
  const marker = reader.at;
  const actual = reader.fixed(SYNC_BYTES);
  if (!equalBytes(sync, actual))
    throw new ValueError('Damaged', `has no sync marker at byte ${marker}, where the block of byte ${at} ends`);
  return { count, at, data };
}

interface RawHead {
  readonly values: ReadonlyMap<string, Uint8Array>;
  readonly sync: Uint8Array;
  /** True if memoir wrote the header. */
  readonly isOurs: boolean;
  readonly isChanged: boolean;
}

/** Recognises a header that memoir wrote by its metadata, even if the first four bytes are damaged. */
function rawHead(reader: ByteReader): RawHead {
  const from = reader.at;
  const isMagic = readMagic(reader);
  try {
    const values = readMap(reader);
    const { at } = reader;
    const sync = reader.fixed(SYNC_BYTES).slice();
    const isOurs = [...values.keys()].some((name) => name.startsWith('memoir.'));
    const isChanged = isOurs && !equalBytes(hash128(reader.bytes.subarray(from, at)), sync);
    if (isMagic || isOurs) return { values, sync, isOurs, isChanged };
  } catch (error) {
    if (isMagic) throw error;
  }
  throw new ValueError('FormatUnknown', 'is not an Avro container file: it does not begin with Obj and 1');
}

/** Reads the magic bytes; true if they are those of a container file. */
function readMagic(reader: ByteReader): boolean {
  return equalBytes(MAGIC, reader.fixed(Math.min(MAGIC.length, reader.end - reader.at)));
}

/** A map is encoded in blocks; a negative count means that the block's size in bytes follows. */
function readMap(reader: ByteReader): Map<string, Uint8Array> {
  const values = new Map<string, Uint8Array>();
  for (;;) {
    const at = reader.at;
    const signedCount = reader.long();
    if (signedCount === 0) return values;
    const size = signedCount < 0 ? reader.count() : undefined;
    const count = Math.abs(signedCount);
    const from = reader.at;
    // Each entry takes at least two bytes, so a count that is too large fails at the end of the bytes.
    for (let i = 0; i < count; i++) values.set(reader.string(), reader.counted());
    if (size !== undefined && reader.at - from !== size)
      throw new ValueError('Damaged', `says at byte ${at} that ${size} bytes follow, and ${reader.at - from} do`);
  }
}

function text(bytes: Uint8Array, name: string): string {
  try {
    return decoder.decode(bytes);
  } catch {
    throw new ValueError('Damaged', `has text that is not UTF-8 under ${name}`);
  }
}
