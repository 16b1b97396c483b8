import { expect, it } from 'vitest';

import { ByteWriter } from '../../../../../src/codecs/bytes/byte-writer.js';
import { DIGEST_BYTES } from '../../../../../src/log/format/digest.js';
import { readFrame, writeFrame, type Frame } from '../../../../../src/log/format/frame.js';
import { bodiesIn, framesIn } from '../../../../../src/storage/file/segments/entry-positions.js';
import { testSeeds } from '../../../../support/random/random-seed.js';
import { TestRandom } from '../../../../support/random/test-random.js';

const SYNC_MARKER = new Uint8Array(16).fill(0xab);
const FIRST = 60;

/** Frames with all kinds of seals, in several blocks. The expected frames come from `readFrame`. */
function randomSpan(random: TestRandom) {
  const bytesOf = (length: number) => Uint8Array.from({ length }, () => random.below(256));
  const to = new ByteWriter();
  const starts: number[] = [];
  for (let offset = FIRST; offset < FIRST + 10; offset++) {
    if (random.bool(0.3)) to.fixed(Uint8Array.of(...SYNC_MARKER, 2, 2));
    const body = new ByteWriter();
    body.long(offset);
    body.fixed(bytesOf(random.below(70)));
    const seal = random.bool(0.3) ? undefined : { bytes: bytesOf(DIGEST_BYTES), isDigest: random.bool(0.5) };
    starts.push(to.at);
    writeFrame(to, body.since(0), bytesOf(DIGEST_BYTES), seal);
  }
  // A read of a file can return a part of a larger buffer.
  const bytes = Uint8Array.of(0, ...to.since(0)).subarray(1);
  const frames: Frame[] = starts.map((at) => readFrame(bytes, at, bytes.length));
  return { bytes, frames, span: { offset: FIRST, from: 0, to: bytes.length } };
}

it.each(testSeeds)('a run has the bodies of its frames, and refuses any changed bit (seed %i)', (seed) => {
  const random = new TestRandom(seed);
  for (let i = 0; i < 100; i++) {
    const { bytes, frames, span } = randomSpan(random);
    const first = FIRST + random.below(10);
    const last = first + random.below(10);
    const wanted = frames.filter(({ offset }) => offset >= first && offset <= last);
    const bounds = wanted.flatMap(({ at, body }) => [at + 4, at + 4 + body.length]);
    expect(bodiesIn(bytes, span, SYNC_MARKER, first, last)).toEqual(bounds);
    expect(framesIn(bytes, span, SYNC_MARKER, first, last)).toEqual(wanted);

    const shifted = { ...span, offset: FIRST + 1 };
    expect(() => bodiesIn(bytes, shifted, SYNC_MARKER, first + 1, last + 1)).toThrow(
      `${first} instead of ${first + 1}`,
    );
    const { at, end } = random.pick(wanted);
    bytes[random.between(at, end)]! ^= 1 << random.below(8);
    expect(() => bodiesIn(bytes, span, SYNC_MARKER, first, last)).toThrow(/checksum|incomplete entry/);
  }
});
