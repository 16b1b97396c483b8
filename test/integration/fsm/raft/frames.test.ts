import { expect, it } from 'vitest';

import { frameOf, FrameReader } from '../../../../src/fsm/raft/frames.js';

it.each([1, 2, 5, 13, 14, 1000])('reads frames from chunks of %i bytes', (size) => {
  const frames = ['', 'one', 'x'.repeat(40)].map((text, i) => ({ kind: i, id: 2 ** 40 + i, data: Buffer.from(text) }));
  const bytes = Buffer.concat(frames.map(({ kind, id, data }) => frameOf(kind, id, [data])));
  const reader = new FrameReader();
  const read = [];
  for (let at = 0; at < bytes.length; at += size) read.push(...reader.take(bytes.subarray(at, at + size)));
  expect(read).toEqual(frames);
});
