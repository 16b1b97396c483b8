import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import type { ByteCodec } from '../../../../src/codecs/schema/byte-codec.js';
import { ByteReader } from '../../../../src/codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../../src/codecs/bytes/byte-writer.js';
import { containerHead, readBlocks, readHead, writeBlock } from '../../../../src/codecs/bytes/avro-container.js';
import { crc32c } from '../../../../src/codecs/bytes/crc32c.js';
import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';
import { decodeCommand, encodeCommand } from '../../../../src/fsm/command-encoding.js';
import {
  bytes,
  createStore,
  date,
  json,
  MemoirError,
  readSnapshot,
  table,
  valueCoder,
} from '../../../../src/entries/index.js';
import { readFrame, writeFrame } from '../../../../src/log/format/frame.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { collect } from '../../../support/async/async-iterables.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';

// Decoders must reject forged counts and lengths without allocating memory for them.

/** Avro longs: 2^26, 2^31, 2^40, 2^53 − 1, 2^63 − 1, −1, −2^31, −2^53, an endless one and an overlong zero. */
const FORGED = [
  [0x80, 0x80, 0x80, 0x40],
  [0x80, 0x80, 0x80, 0x80, 0x10],
  [0x80, 0x80, 0x80, 0x80, 0x80, 0x40],
  [0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x1f],
  [0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01],
  [0x01],
  [0xff, 0xff, 0xff, 0xff, 0x0f],
  [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x1f],
  Array<number>(400).fill(0xff),
  [...Array<number>(200).fill(0x80), 0],
];

/** Heap bytes that a decoder may use besides its result: for compiled code and the garbage of the test. */
const HEAP_MAX = 2 ** 23;
/** Heap bytes per input byte: an array item takes 8, and an object with one field about 40. */
const HEAP_PER_BYTE = 64;
/** Buffer bytes that a decoder may allocate besides copies of the input: initial pages of writers and file buffers. */
const BUFFERS_MAX = 2 ** 16;

/** Memory in use. Buffers count from their allocation until they are collected. `process.memoryUsage` reads a file. */
const memoryUsage = (): { readonly heap: number; readonly buffers: number } => {
  const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
  return { heap, buffers };
};

/** Copies of the bytes with a forged number instead of each byte, and before each byte. */
function* forgeries(valid: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at <= valid.length; at++) {
    for (const number of FORGED) {
      yield Uint8Array.from([...valid.subarray(0, at), ...number, ...valid.subarray(at + 1)]);
      yield Uint8Array.from([...valid.subarray(0, at), ...number, ...valid.subarray(at)]);
    }
  }
}

/**
 * Whether `decode` rejects the bytes as damaged. Checks the memory it uses.
 *
 * @param copies number of copies of the input that it may allocate
 */
async function isRejected(
  forged: Uint8Array,
  decode: (forged: Uint8Array) => unknown,
  copies: number,
): Promise<boolean> {
  const before = memoryUsage();
  try {
    await decode(forged);
    return false;
  } catch (error) {
    expect(['Damaged', 'FormatUnknown'], String(error)).toContain((error as MemoirError).code);
    return true;
  } finally {
    const { heap, buffers } = memoryUsage();
    expect(buffers - before.buffers).toBeLessThanOrEqual(copies * forged.length + BUFFERS_MAX);
    expect(heap - before.heap).toBeLessThan(HEAP_PER_BYTE * forged.length + HEAP_MAX);
  }
}

/** Decodes all forgeries of the bytes, and expects most of them to be rejected. */
async function expectRejected(valid: Uint8Array, decode: (forged: Uint8Array) => unknown, copies = 1): Promise<void> {
  let rejected = 0;
  for (const forged of forgeries(valid)) if (await isRejected(forged, decode, copies)) rejected++;
  expect(rejected).toBeGreaterThan(valid.length);
}

interface Tree {
  readonly all: Tree[];
}
const Tree: t.Type<Tree> = t.recursion('Tree', (self) => t.strict({ all: t.array(self) }));

const Row = t.strict({
  id: t.string,
  list: t.array(t.array(t.number)),
  map: t.record(t.string, t.array(t.string)),
  blob: bytes,
  when: date,
  big: t.bigint,
  either: t.union([t.string, t.number, t.null]),
  any: t.unknown,
  tree: Tree,
});
const row = {
  id: 'a',
  list: [[1, 2], []],
  map: { k: ['v'] },
  blob: Uint8Array.of(1, 2, 3),
  when: new Date(5),
  big: 7n,
  either: 'e',
  any: { x: [1] },
  tree: { all: [{ all: [] }] },
};

/** Changes the blocks of a snapshot and updates its checksum. */
function replaceBlocks(whole: Uint8Array, change: (data: Uint8Array) => Uint8Array): Uint8Array {
  const from = new ByteReader(whole);
  const { sync } = readHead(from);
  const to = new ByteWriter(whole.length + 1000);
  to.fixed(whole.subarray(0, from.at));
  for (const { count, data } of readBlocks(from, sync)) {
    const content = data.fixed(data.end - data.at);
    if (!from.done) writeBlock(to, count, change(content), sync);
    else {
      const end = content.slice();
      new DataView(end.buffer).setUint32(end.length - 4, crc32c(to.bytes, 0, to.at), true);
      writeBlock(to, count, end, sync);
    }
  }
  return to.since(0);
}

const codecs: readonly [string, ByteCodec][] = [
  ['json', json],
  ['avro', avro],
];

describe('forged counts and lengths', () => {
  it('would be detected by the memory measurement of these tests if they caused large allocations', () => {
    // Leave no dead buffers to be freed in between. The second collection waits for the sweeping of the first.
    setFlagsFromString('--expose-gc');
    runInNewContext('gc(); gc()');
    const before = memoryUsage();
    const page = new Uint8Array(2 * BUFFERS_MAX);
    expect(memoryUsage().buffers - before.buffers + page[0]!).toBe(page.length);
    const list: unknown[] = [];
    list.length = 2 ** 24;
    list.fill(0);
    expect(memoryUsage().heap - before.heap + list.indexOf(1)).toBeGreaterThan(HEAP_MAX);
  });

  it('of more than ten bytes are rejected', () => {
    for (const length of [10, 11, 150, 200]) {
      const from = new ByteReader(Uint8Array.from([...Array<number>(length).fill(0x80), 0]));
      expect(() => from.count()).toThrow(expect.objectContaining({ code: 'Damaged' }) as Error);
    }
    expect(new ByteReader(Uint8Array.from([...Array<number>(9).fill(0x80), 0])).count()).toBe(0);
  });

  it.each(codecs)('are rejected in rows in %s', async (_name, codec) => {
    const coder = codec.coder(shapeOf(Row), 'tests');
    const to = new ByteWriter(1);
    coder.write(row, to);
    await expectRejected(to.since(0), (forged) => coder.read(new ByteReader(forged)));
  });

  it.each(codecs)('take memory in proportion to the input, in rows in %s', async (_n, codec) => {
    const coder = codec.coder(shapeOf(Row), 'tests');
    for (const size of [2 ** 12, 2 ** 16, 2 ** 20]) {
      const to = new ByteWriter(1);
      const list = Array.from({ length: size >> 6 }, (_, i) => [i]);
      coder.write({ ...row, list, blob: new Uint8Array(size >> 2), map: { k: ['v'.repeat(size >> 2)] } }, to);
      const whole = to.since(0);
      const blob = whole.findIndex((_, i) => i > size >> 5 && whole.subarray(i, i + 16).every((byte) => byte === 0));
      let rejected = 0;
      for (const at of [...Array(24).keys(), ...Array.from({ length: 24 }, (_, i) => Math.max(0, blob - 20) + i)])
        for (const factor of [1.5, 8, 64, 4096]) {
          const forged = new ByteWriter(1);
          forged.fixed(whole.subarray(0, at));
          forged.long(Math.floor(whole.length * factor));
          forged.fixed(whole.subarray(at));
          if (await isRejected(forged.since(0), (valid) => coder.read(new ByteReader(valid)), 1)) rejected++;
        }
      expect(rejected, `${size} bytes`).toBeGreaterThan(96);
    }
  });

  it.each(codecs)('are rejected in snapshots in %s with a valid checksum', async (_name, codec) => {
    const store = createStore({ tables: { rows: table(Row, { primaryKey: 'id' }) }, codec });
    store.transact((tx) => [tx.rows.put(row), tx.nextId('s')], { id: 'one', meta: { m: [1] } });
    const whole = await store.snapshot().toBytes();
    const { stateHash } = await readSnapshot(whole, { codec });
    const blocks: Uint8Array[] = [];
    expect(replaceBlocks(whole, (data) => (blocks.push(data), data))).toEqual(whole);
    expect(blocks.length).toBe(1);
    await expectRejected(blocks[0]!, async (forged) => {
      const image = await readSnapshot(
        replaceBlocks(whole, () => forged),
        { codec },
      );
      expect(image.stateHash).toBe(stateHash);
    });
  });

  it('are rejected in Avro containers', async () => {
    const head = containerHead('"string"', { 'memoir.a': 'b' });
    const to = new ByteWriter(1);
    to.fixed(head.bytes);
    writeBlock(to, 2, Uint8Array.of(2, 97, 2, 98), head.sync);
    await expectRejected(to.since(0), (forged) => {
      const from = new ByteReader(forged);
      return [...readBlocks(from, readHead(from).sync)];
    });
  });

  it('are rejected in frames', async () => {
    const to = new ByteWriter(1);
    writeFrame(to, Uint8Array.of(2, 1, 2, 3), new Uint8Array(16));
    await expectRejected(to.since(0), (forged) => readFrame(forged, 0, forged.length));
  });

  it('are rejected in log files', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk).open();
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    await log.close();
    const path = 'log/log-0000000000000001.avro';
    await expectRejected(disk.bytesOf(path), async (forged) => {
      const copy = disk.copy();
      copy.replaceFile(path, forged);
      host.kill();
      const again = await host.plan(copy).open();
      await collect(again.read(1));
    });
  });

  it.each(codecs)('are rejected in commands in %s', async (_name, codec) => {
    const coder = valueCoder(Row, codec);
    const command = encodeCommand({ name: 'put', version: 1, at: 5, input: coder.encode(row) });
    await expectRejected(command, (forged) => {
      const read = decodeCommand(forged);
      if (read === undefined) throw new MemoirError('Damaged', 'is no command');
      return coder.decode(read.input);
    });
  });
});
