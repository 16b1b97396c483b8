import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter, LONG_BYTES_MAX, writeUint32 } from '../../codecs/bytes/byte-writer.js';
import { readBlocks, readHead, writeBlock } from '../../codecs/bytes/avro-container.js';
import { crc32c } from '../../codecs/bytes/crc32c.js';
import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import { BatchDecoder, readSequences } from './batch-coder.js';
import type { SnapshotFile } from './snapshot-decoder.js';
import { snapshotBranches, STATE_HASH_BYTES, type SnapshotBranches } from './snapshot-layout.js';
import { EncodedStreams } from './snapshot-streams.js';

/** The state's time is a union of null and a timestamp. */
const TIMESTAMP_BRANCH = 1;

/** Returns an encoded batch with its time lowered to `latest`, if it was later. */
export function correctBatch(body: Uint8Array, latest: number): Uint8Array {
  const from = new ByteReader(body);
  const offset = from.long();
  if (from.long() <= latest) return body;
  const to = new ByteWriter(body.length + LONG_BYTES_MAX);
  to.long(offset);
  to.long(latest);
  to.fixed(body.subarray(from.at));
  return to.since(0);
}

/** Encodes a snapshot again, step by step, without times after `latest`. */
export function* correctSnapshot(file: SnapshotFile, latest: number): Generator<undefined, Uint8Array> {
  const reader = new ByteReader(file.bytes);
  const { sync } = readHead(reader);
  const to = new ByteWriter(file.bytes.length + LONG_BYTES_MAX);
  to.fixed(file.bytes.subarray(0, reader.at));
  const entries = new EntryCopier(file, latest);
  let crc = crc32c(to.bytes, 0, to.at);
  for (const { count, data } of readBlocks(reader, sync)) {
    for (let i = 0; i < count; i++) {
      entries.copy(data, crc);
      yield;
    }
    const { at } = to;
    writeBlock(to, count, entries.take(), sync);
    crc = crc32c(to.bytes, at, to.at, crc);
  }
  return to.since(0);
}

/** Copies the entries of a snapshot. */
class EntryCopier {
  readonly #latest: number;
  readonly #hasStreams: boolean;
  readonly #branches: SnapshotBranches;
  readonly #tables: readonly { read(from: ByteReader): unknown }[];
  readonly #batches: BatchDecoder;
  readonly #to = new ByteWriter();

  constructor({ codec, schema, format }: SnapshotFile, latest: number) {
    const readers = unconvertedReaders(codec, schema);
    this.#latest = latest;
    this.#hasStreams = schema.events !== undefined;
    this.#branches = snapshotBranches(schema, format);
    this.#tables = readers.tables;
    this.#batches = new BatchDecoder(readers);
  }

  /** The entries since the last call. */
  take(): Uint8Array {
    const bytes = this.#to.since(0);
    this.#to.at = 0;
    return bytes;
  }

  /** @param crc the checksum of all bytes before the current block, to store in the footer */
  copy(from: ByteReader, crc: number): void {
    const branch = from.long();
    this.#to.long(branch);
    const { state, firstTable, batch, footer } = this.#branches;
    if (branch === state) this.#copyState(from);
    else if (branch < batch) this.#to.fixed(passed(from, () => this.#tables[branch - firstTable]!.read(from)));
    else if (branch === batch) this.#copyBatch(from);
    else if (branch === footer) this.#copyFooter(from, crc);
    else this.#copyId(from);
  }

  #copyState(from: ByteReader): void {
    this.#to.long(from.long());
    const timeBranch = from.long();
    this.#to.long(timeBranch);
    if (timeBranch === TIMESTAMP_BRANCH) this.#copyTime(from);
    this.#to.fixed(passed(from, () => readSequences(from)));
    if (this.#hasStreams) this.#to.fixed(passed(from, () => new EncodedStreams(from)));
  }

  #copyBatch(from: ByteReader): void {
    const body = passed(from, () => this.#batches.read(from));
    this.#to.fixed(correctBatch(body, this.#latest));
  }

  #copyId(from: ByteReader): void {
    this.#to.fixed(passed(from, () => ({ id: from.string(), offset: from.long() })));
    this.#copyTime(from);
  }

  #copyTime(from: ByteReader): void {
    this.#to.long(Math.min(from.long(), this.#latest));
  }

  #copyFooter(from: ByteReader, crc: number): void {
    this.#to.fixed(passed(from, () => ({ rows: from.long(), stateHash: from.fixed(STATE_HASH_BYTES) })));
    from.uint32();
    writeUint32(this.#to, crc);
  }
}

/** The bytes that `read` consumes. */
function passed(from: ByteReader, read: () => unknown): Uint8Array {
  const { at } = from;
  read();
  return from.bytes.subarray(at, from.at);
}
