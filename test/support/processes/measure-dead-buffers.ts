/**
 * Writes and reads Avro rows in many short-lived buffers. Prints, as JSON, the share of those buffers that minor
 * collections have not freed. Needs --expose-gc.
 */
import { setTimeout as sleep } from 'node:timers/promises';

import { avro } from '../../../src/codecs/avro/avro-codec.js';
import { ByteReader } from '../../../src/codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../src/codecs/bytes/byte-writer.js';

const BUFFERS = 200;
const BUFFER_BYTES = 2 ** 16;

// Generated code leaves maps to avsc.
const coder = avro.coder({ kind: 'map', item: { kind: 'int' } }, 'tests');
const row = { a: 1 };
const encoded = new ByteWriter();
coder.write(row, encoded);

function read(): void {
  const bytes = new Uint8Array(BUFFER_BYTES);
  bytes.set(encoded.bytes);
  coder.read(new ByteReader(bytes));
}

async function shareLeftBy(use: () => void): Promise<number> {
  const before = await afterMinorCollections();
  for (let i = 0; i < BUFFERS; i++) use();
  return ((await afterMinorCollections()) - before) / (BUFFERS * BUFFER_BYTES);
}

/** The size of all buffers. V8 frees them in another thread, and waits for that thread at the next collection. */
async function afterMinorCollections(): Promise<number> {
  for (let i = 0; i < 3; i++) {
    await sleep(0);
    globalThis.gc!({ type: 'minor' });
  }
  return process.memoryUsage().arrayBuffers;
}

const written = await shareLeftBy(() => coder.write(row, new ByteWriter(BUFFER_BYTES)));
console.log(JSON.stringify({ written, read: await shareLeftBy(read) }));
