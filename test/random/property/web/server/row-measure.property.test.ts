import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { copyPlain } from '../../../../../src/codecs/values/plain-data.js';
import { toWire } from '../../../../../src/web/protocol/wire-values.js';
import { measureRow } from '../../../../../src/web/server/sync/row-measure.js';
import { plain } from '../../../../support/codecs/random-codecs.js';
import { runs } from '../../../../support/setup/runs.js';

function isData(value: unknown): boolean {
  try {
    copyPlain(value, 'RowInvalid');
    return true;
  } catch {
    return false;
  }
}

const values = fc.oneof(plain, fc.string({ unit: 'binary-ascii' })).filter(isData);
const hashOf = (row: Record<string, unknown>) => measureRow(row, []).hash;

it('counts at least the bytes of the JSON, and at most twice as many', async () => {
  const property = fc.property(values, values, (a, b) => {
    const { length } = new TextEncoder().encode(JSON.stringify(toWire({ a, b })));
    const { bytes } = measureRow({ a, hidden: b, b }, ['hidden']);
    expect(bytes).toBeGreaterThanOrEqual(length);
    expect(bytes).toBeLessThanOrEqual(2 * length);
  });
  await fc.assert(property, { numRuns: runs(2000) });
});

it('has a hash that depends neither on the order of fields nor on those that are omitted', async () => {
  const property = fc.property(values, values, (a, b) => {
    expect(measureRow({ b, hidden: a, a }, ['hidden']).hash).toBe(hashOf({ a, b }));
  });
  await fc.assert(property, { numRuns: runs(500) });
});

it('has other hashes for rows that differ in a name, a type, or the place of a value', () => {
  const few = [1, '1', 1n, -0, 0, '', null, 'null', true, new Date(1), Uint8Array.of(1), [], [1, 2], [2, 1], [[]], {}];
  const rows = few.flatMap((a) => [{ a }, { b: a }, { a: { a } }, ...few.map((b) => ({ a, b }))]);
  expect(new Set(rows.map(hashOf)).size).toBe(rows.length);
});
