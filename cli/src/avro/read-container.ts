import { messageOf } from 'memoir';
import { ByteReader, LONG_BYTES_MAX, MAGIC, schemaReader, SYNC_BYTES, ValueError } from 'memoir/internal/avro';

import { EXIT, Failure } from '../failure.js';
import { printable } from '../output/terminal.js';
import { BLOCK_BYTES_MAX, COMPRESSIONS, type Compression } from './compression.js';

// Avro 1.12, "Object Container Files". avsc decodes the values, but not the blocks around them: its BlockDecoder ends
// without an error when a file is truncated.

interface Header {
  readonly read: (from: ByteReader) => unknown;
  readonly compression: Compression;
  readonly sync: Buffer;
}

/** Decodes the values of a container file, one block at a time. */
export async function* readContainer(bytes: AsyncIterable<Uint8Array>, name: string): AsyncGenerator {
  const chunks = bytes[Symbol.asyncIterator]();
  const stream = new ByteStream(chunks);
  let place = 'the header';
  try {
    const header = await readHeader(stream, name);
    while (await stream.has(1)) {
      place = `the block at byte ${stream.at}`;
      yield* await readBlock(stream, header);
    }
  } catch (error) {
    if (error instanceof Failure || (error as NodeJS.ErrnoException).syscall !== undefined) throw error;
    if (error instanceof EndOfFile) throw new Failure(EXIT.usage, `${name} is truncated: it ends within ${place}`);
    const reason = error instanceof ValueError ? `its content ${error.message}` : messageOf(error);
    throw new Failure(EXIT.usage, `${name} is damaged in ${place}: ${printable(reason)}`);
  } finally {
    await chunks.return?.();
  }
}

async function readHeader(stream: ByteStream, name: string): Promise<Header> {
  const refusal = (reason: string): Failure => new Failure(EXIT.usage, `${name} ${printable(reason)}`);
  if (!(await stream.take(MAGIC.length)).equals(MAGIC)) throw refusal('is not an Avro container file');
  const metadata = await readMetadata(stream);
  const sync = await stream.take(SYNC_BYTES);
  if (metadata.has('memoir.format')) throw refusal('is a log or snapshot of memoir: use "export" to get a table');
  const codec = metadata.get('avro.codec') ?? 'null';
  const compression = COMPRESSIONS.get(codec)?.();
  if (compression === undefined)
    throw refusal(`has the unsupported Avro codec "${codec}": write it with deflate, snappy or null`);
  const schema = metadata.get('avro.schema');
  if (schema === undefined) throw refusal('has no Avro schema');
  try {
    return { read: schemaReader(JSON.parse(schema)), compression, sync };
  } catch (error) {
    throw refusal(`has an invalid Avro schema: ${messageOf(error)}`);
  }
}

async function readMetadata(stream: ByteStream): Promise<ReadonlyMap<string, string>> {
  const metadata = new Map<string, string>();
  for (let count = await stream.long(); count !== 0; count = await stream.long()) {
    // A negative count is followed by the size of the entries.
    if (count < 0) await stream.long();
    for (let i = 0; i < Math.abs(count); i++)
      metadata.set(String(await stream.counted()), String(await stream.counted()));
  }
  return metadata;
}

async function readBlock(stream: ByteStream, { read, compression, sync }: Header): Promise<readonly unknown[]> {
  const count = await stream.long();
  const block = await stream.counted();
  if (!(await stream.take(SYNC_BYTES)).equals(sync)) throw new Error('its sync marker does not match');
  const from = new ByteReader(compression.decompress(block));
  // Each row has a key, so it takes at least one byte.
  if (count < 0 || count > from.end) throw new Error(`it declares ${count} records in ${from.end} bytes`);
  const values = Array.from({ length: count }, () => read(from));
  if (!from.done) throw new Error('it has data after its last record');
  return values;
}

class EndOfFile extends Error {}

/** Reads values across the chunks of a stream. Throws `EndOfFile` if the stream ends within one. */
class ByteStream {
  /** The offset of the next value in the file. */
  at = 0;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #buffered = Buffer.alloc(0);

  constructor(chunks: AsyncIterator<Uint8Array>) {
    this.#chunks = chunks;
  }

  /** Buffers `count` bytes. Returns false if fewer remain. */
  async has(count: number): Promise<boolean> {
    const parts: Uint8Array[] = [this.#buffered];
    let { length } = this.#buffered;
    while (length < count) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      parts.push(next.value);
      length += next.value.length;
    }
    if (parts.length > 1) this.#buffered = Buffer.concat(parts);
    return length >= count;
  }

  async take(count: number): Promise<Buffer> {
    if (!(await this.has(count))) throw new EndOfFile();
    const taken = this.#buffered.subarray(0, count);
    this.#buffered = this.#buffered.subarray(count);
    this.at += count;
    return taken;
  }

  async long(): Promise<number> {
    // In a complete file, at least a sync marker follows, which is longer than any long.
    if (!(await this.has(LONG_BYTES_MAX))) throw new EndOfFile();
    const reader = new ByteReader(this.#buffered);
    const value = reader.long();
    await this.take(reader.at);
    return value;
  }

  /** Reads a length, and that many bytes. */
  async counted(): Promise<Buffer> {
    const length = await this.long();
    if (length < 0 || length > BLOCK_BYTES_MAX)
      throw new Error(`it declares a length of ${length} bytes, outside 0 to ${BLOCK_BYTES_MAX}`);
    return this.take(length);
  }
}
