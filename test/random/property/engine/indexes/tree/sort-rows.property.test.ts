import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import type { Row } from '../../../../../../src/codecs/definitions/index-definition.js';
import { compareKeys, type KeyPart } from '../../../../../../src/codecs/keys/key.js';
import { sortRows } from '../../../../../../src/engine/indexes/tree/sort-rows.js';
import { TestRandom } from '../../../../../support/random/test-random.js';
import { runs } from '../../../../../support/setup/runs.js';

/** Enough for thousands of distinct values in each of two groups. */
const ROWS = 10_000;

const CHARACTERS = ['', '\0', '\u0001', 'a', 'b', '\u007f', 'é', '\u0100', '\ud7ff', '\ue000', '\uffff', '😀'];
const NUMBERS = [0, -0, 127, 128, 2 ** 47, 2 ** 53, Number.MIN_VALUE, Infinity, -Infinity];

const text = (random: TestRandom): string => Array.from({ length: 8 }, () => random.pick(CHARACTERS)).join('');
const number = (random: TestRandom): number =>
  random.pick([random.pick(NUMBERS), random.below(2 ** 20), (random.next() - 0.5) * 10 ** random.below(20)]);

const VALUES: Readonly<Record<string, (random: TestRandom) => KeyPart>> = {
  'few values': (random) => random.pick([null, false, true, 0, -0, 1n, '', 'a']),
  text,
  numbers: number,
  'numbers that differ in their last bits': (random) => 2 ** 40 + random.below(2 ** 16) / 2 ** 12,
  'mixed types': (random) => random.pick([null, true, text(random), number(random), BigInt(random.below(9999) - 5000)]),
  'one frequent value': (random) => (random.bool(0.5) ? 'none' : text(random)),
  'long common beginnings': (random) => `https://example.com/${random.pick(['a', 'b'])}/articles/${text(random)}`,
};

function sorted(rows: readonly Row[], fields: readonly string[]): Int32Array | undefined {
  const steps = sortRows(rows, fields);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

it.each(Object.entries(VALUES))('sorts %s as a stable sort by comparison does', async (_, valueOf) => {
  const property = fc.property(fc.nat(), fc.constantFrom(['a'], ['a', 'b'], ['b', 'a']), (seed, fields) => {
    const random = new TestRandom(seed);
    const rows = Array.from({ length: ROWS }, (): Row => ({ a: valueOf(random), b: random.below(3) }));
    const keys = rows.map((row) => fields.map((field) => row[field] as KeyPart));
    const expected = [...rows.keys()].sort((a, b) => compareKeys(keys[a]!, keys[b]!));
    expect(sorted(rows, fields)?.join()).toBe(expected.join());
  });
  await fc.assert(property, { numRuns: runs(20), endOnFailure: true });
});

it('gives up on many values that differ only after the bytes that prefixes reach', () => {
  const rowsAfter = (length: number) => Array.from({ length: ROWS }, (_, i) => ({ a: `${'x'.repeat(length)}${i}` }));
  expect(sorted(rowsAfter(50), ['a'])).toHaveLength(ROWS);
  expect(sorted(rowsAfter(70), ['a'])).toBeUndefined();
});
