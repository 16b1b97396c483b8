import { expect, it } from 'vitest';

import type { ByteWriter } from '../../../../../src/codecs/bytes/byte-writer.js';
import { ScratchBuffer } from '../../../../../src/storage/file/segments/scratch-buffer.js';

/** Writes bytes, and returns the buffer that has them. */
const filling = (length: number) => (to: ByteWriter) => (to.fixed(new Uint8Array(length).fill(7)), to.bytes);

it('is used again, and keeps nothing of the call before', () => {
  const scratch = new ScratchBuffer();
  const bytes = scratch.use(filling(1000));
  expect(bytes.some((byte) => byte !== 0)).toBe(false);
  expect(scratch.use((to) => [to.bytes === bytes, to.at])).toEqual([true, 0]);
});

it('gives another buffer to a call within a call', () => {
  const scratch = new ScratchBuffer();
  scratch.use(filling(10));
  const outer = scratch.use((to) => (to.byte(1), scratch.use(filling(10)), to.since(0)));
  expect(outer).toEqual(Uint8Array.of(1));
});

it('keeps no large buffer, and none whose call has failed', () => {
  const scratch = new ScratchBuffer();
  const large = scratch.use(filling(2 ** 21));
  const small = scratch.use(filling(10));
  expect(small.length).toBeLessThan(large.length);
  const fail = (to: ByteWriter): never => {
    to.byte(1);
    throw new RangeError('no memory');
  };
  expect(() => scratch.use(fail)).toThrow('no memory');
  expect(scratch.use((to) => to.bytes)).not.toBe(small);
});
