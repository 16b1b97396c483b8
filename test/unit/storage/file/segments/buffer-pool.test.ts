import { expect, it } from 'vitest';

import { ByteWriter } from '../../../../../src/codecs/bytes/byte-writer.js';
import { BufferPool } from '../../../../../src/storage/file/segments/buffer-pool.js';

it('buffers of a pool begin as zeros and do not overlap', () => {
  const pool = new BufferPool();
  const lengths = Array.from({ length: 200 }, (_, i) => [0, 1, 300, 4096, 4097, 70_000][i % 6]!);
  const buffers = lengths.map((length, i) => {
    const bytes = pool.allocate(length);
    expect([bytes.length, bytes.some((byte) => byte !== 0)]).toEqual([length, false]);
    return bytes.fill(i + 1);
  });
  for (const [i, bytes] of buffers.entries()) expect(bytes.every((byte) => byte === i + 1)).toBe(true);
});

it('a writer stays within its buffer of a pool', () => {
  const pool = new BufferPool();
  const [before, own, after] = [pool.allocate(8), pool.allocate(8), pool.allocate(8)];
  const writer = new ByteWriter(own);
  writer.double(0.1);
  writer.double(0.2);
  expect(new Float64Array(writer.since(0).buffer)).toEqual(Float64Array.of(0.1, 0.2));
  expect([before, after]).toEqual([new Uint8Array(8), new Uint8Array(8)]);
});
