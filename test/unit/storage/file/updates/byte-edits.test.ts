import { expect, it } from 'vitest';

import { ByteReader } from '../../../../../src/codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../../../src/codecs/bytes/byte-writer.js';
import { applyEdits, skipEdits, writeEdits } from '../../../../../src/storage/file/updates/byte-edits.js';
import { randomText } from '../../../../support/logs/edited-documents.js';
import { TestRandom } from '../../../../support/random/test-random.js';

/** Puts the content between other bytes, which must not be compared. */
function rangeOf(content: Uint8Array) {
  const bytes = new Uint8Array([1, 0, 1, ...content, 0, 1, 0, 0]).subarray(1);
  return { bytes, view: new DataView(bytes.buffer, 1), start: 2, end: 2 + content.length };
}

/** Checks the edits, and returns their size. */
function sizeOfEdits(source: Uint8Array, target: Uint8Array): number {
  const range = rangeOf(source);
  const edits = new ByteWriter();
  writeEdits(range, rangeOf(target), edits);
  const [applied, skipped] = [new ByteReader(edits.since(0)), new ByteReader(edits.since(0))];
  const to = new ByteWriter();
  applyEdits(range.bytes, range.start, range.end, applied, to);
  skipEdits(skipped);
  expect([Buffer.compare(to.since(0), target), applied.done, skipped.done]).toEqual([0, true, true]);
  return edits.at;
}

it('turns any bytes into any others, in little more than the size of those', () => {
  const random = new TestRandom(1);
  for (let i = 0; i < 3000; i++) {
    const values = random.pick([1, 2, 256]);
    const some = (most: number) => Array.from({ length: random.below(most) }, () => random.below(values));
    const source = some(random.pick([3, 50, 700]));
    const target = [...source];
    for (let left = random.below(6); left > 0; left--)
      target.splice(random.below(target.length + 1), random.below(random.pick([2, 90])), ...some(random.pick([2, 90])));
    expect(sizeOfEdits(Uint8Array.from(source), Uint8Array.from(target))).toBeLessThan(1.2 * target.length + 10);
  }
});

const text = randomText(1, 50_000);

it.each([
  ['nothing', text, 1],
  ['an insertion', `${text.slice(0, 20_000)}new${text.slice(20_000)}`, 12],
  ['a long deletion', text.slice(0, 100) + text.slice(30_000), 12],
  ['a text that is added in front and cut at the end', (randomText(2, 40) + text).slice(0, text.length), 60],
  [
    'distant edits',
    `${text.slice(0, 9)}ab${text.slice(9, 25_000)}${text.slice(25_300, 49_000)}c${text.slice(49_000)}`,
    30,
  ],
])('stores %s in a few bytes', (_, changed, bytesMax) => {
  expect(sizeOfEdits(Buffer.from(text), Buffer.from(changed))).toBeLessThanOrEqual(bytesMax);
});

it('refuses an edit that leaves its row', () => {
  const from = new ByteReader(Uint8Array.of(2, 4, 4, 0, 0));
  expect(() => applyEdits(new Uint8Array(9), 0, 3, from, new ByteWriter())).toThrow('outside its row');
});
