/**
 * Inserts and deletes rows with any kind of number, and compares sum and average of a group with an exact calculation
 * in bigints, which is rounded once.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table } from '../../../../../src/entries/index.js';
import { average, groupBy, sum } from '../../../../../src/entries/folds.js';
import { runs } from '../../../../support/setup/runs.js';

const rows = table(t.strict({ id: t.number, of: t.string, n: t.number }), { primaryKey: 'id' });
// The names of the measures might conflict with those of internal columns.
const sums = groupBy({ name: 'sums', of: { rows }, by: 'of', measures: { rows: sum('n'), g0: average('n') } });

const number = fc.oneof(
  { weight: 4, arbitrary: fc.constantFrom(0.1, 0.2, 0.3, -0.3, 1, 2 ** 53, 2 ** -53, 1e17, -1e17) },
  { weight: 2, arbitrary: fc.constantFrom(NaN, Infinity, -Infinity, 1e308, 1.7e308, -1.7e308, 5e-324, -0) },
  { weight: 2, arbitrary: fc.double() },
);
const step = fc.oneof({ weight: 3, arbitrary: fc.record({ n: number }) }, fc.record({ remove: fc.nat(20) }));

/** A number as a multiple of the smallest positive one, 2^-1074. */
function unitsOf(n: number): bigint {
  const view = new DataView(new ArrayBuffer(8));
  view.setFloat64(0, n);
  const bits = view.getBigUint64(0);
  const exponent = (bits >> 52n) & 0x7ffn;
  const significand = (bits & (2n ** 52n - 1n)) | (exponent > 0n ? 2n ** 52n : 0n);
  return (n < 0 ? -1n : 1n) * (exponent > 0n ? significand << (exponent - 1n) : significand);
}

/** The number closest to a multiple of 2^-1074. */
function numberOf(units: bigint): number {
  const size = units < 0n ? -units : units;
  const shift = Math.max(0, size.toString(2).length - 64);
  const shifted = size >> BigInt(shift);
  // The last bit is set if any dropped bit was, so that Number() rounds in the right direction.
  const significand = shifted << BigInt(shift) === size ? shifted : shifted | 1n;
  // 2 ** (shift - 1074) can be too small for a number, so it is applied as two factors.
  const half = Math.floor((shift - 1074) / 2);
  return (units < 0n ? -1 : 1) * Number(significand) * 2 ** half * 2 ** (shift - 1074 - half);
}

function sumOf(numbers: readonly number[]): number {
  const infinite = numbers.filter((n) => !Number.isFinite(n));
  if (infinite.length > 0) return infinite.reduce((a, b) => a + b);
  return numberOf(numbers.reduce((all, n) => all + unitsOf(n), 0n));
}

it('sum and average are exact for the current rows, whatever rows were removed', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 40 }), (steps) => {
      const store = createStore({ tables: { rows }, projections: [sums] });
      for (const [id, one] of steps.entries()) {
        store.transact((tx) => {
          if ('n' in one) tx.rows.insert({ id, of: 'all', n: one.n });
          else tx.rows.delete(one.remove);
        });
        const numbers = [...store.now().rows.scan()].map(({ n }) => n);
        const total = sumOf(numbers);
        const expected = { of: 'all', rows: total, g0: total / numbers.length };
        expect([...store.now().sums.scan()]).toEqual(numbers.length === 0 ? [] : [expected]);
      }
      store.check();
    }),
    { numRuns: runs(100) },
  );
});
