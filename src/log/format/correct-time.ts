import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter, writeUint32 } from '../../codecs/bytes/byte-writer.js';
import { readBlocks, readHead, writeBlock } from '../../codecs/bytes/avro-container.js';
import { crc32c } from '../../codecs/bytes/crc32c.js';
import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import { BatchDecoder, readSequences } from './batch-coder.js';
import type { SnapshotFile } from './snapshot-decoder.js';
import { footerBranch } from './snapshot-layout.js';
import { EncodedStreams } from './snapshot-streams.js';

/** The bytes of a batch, dated `latest` if its time is later. */
export function correctBatch(body: Uint8Array, latest: number): Uint8Array {
  const from = new ByteReader(body);
  const offset = from.long();
  if (from.long() <= latest) return body;
  const to = new ByteWriter(body.length + 10);
  to.long(offset);
  to.long(latest);
  to.fixed(body.subarray(from.at));
  return to.since(0);
}

/** Encodes a snapshot again, step by step, without times after `latest`. */
export function* correctSnapshot(file: SnapshotFile, latest: number): Generator<undefined, Uint8Array> {
  const reader = new ByteReader(file.bytes);
  const { sync } = readHead(reader);
  const to = new ByteWriter(file.bytes.length + 64);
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
  readonly #footer: number;
  readonly #tables: readonly { read(from: ByteReader): unknown }[];
  readonly #batches: BatchDecoder;
  readonly #to = new ByteWriter(2 ** 17);

  constructor({ codec, schema, format }: SnapshotFile, latest: number) {
    const readers = unconvertedReaders(codec, schema);
    this.#latest = latest;
    this.#hasStreams = schema.events !== undefined;
    this.#footer = footerBranch(schema, format);
    this.#tables = readers.tables;
    this.#batches = new BatchDecoder(readers);
  }

  /** The entries since the last call. */
  take(): Uint8Array {
    const bytes = this.#to.since(0);
    this.#to.at = 0;
    return bytes;
  }

  /** @param crc of all bytes before the block, which the footer contains */
  copy(from: ByteReader, crc: number): void {
    const branch = from.long();
    this.#to.long(branch);
    const tables = this.#tables.length;
    if (branch === 0) this.#copyState(from);
    else if (branch <= tables) this.#to.fixed(passed(from, () => this.#tables[branch - 1]!.read(from)));
    else if (branch === this.#footer) this.#copyFooter(from, crc);
    else if (branch === tables + 1)
      this.#to.fixed(
        correctBatch(
          passed(from, () => this.#batches.read(from)),
          this.#latest,
        ),
      );
    else {
      this.#to.fixed(passed(from, () => [from.string(), from.long()]));
      this.#copyTime(from);
    }
  }

  #copyState(from: ByteReader): void {
    this.#to.long(from.long());
    const hasTime = from.long();
    this.#to.long(hasTime);
    if (hasTime === 1) this.#copyTime(from);
    this.#to.fixed(passed(from, () => readSequences(from)));
    if (this.#hasStreams) this.#to.fixed(passed(from, () => new EncodedStreams(from)));
  }

  #copyTime(from: ByteReader): void {
    this.#to.long(Math.min(from.long(), this.#latest));
  }

  #copyFooter(from: ByteReader, crc: number): void {
    this.#to.fixed(passed(from, () => [from.long(), from.fixed(16)]));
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
