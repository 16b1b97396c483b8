import { isPlainObject } from '../../codecs/values/plain-data.js';

/** A sum that one number cannot hold. `groupBy` stores these fields under these names. */
interface Parts {
  /** Numbers whose exact sum is that of the finite values, in ascending order of magnitude. */
  readonly parts: readonly number[];
  /** How many of the values are NaN. */
  readonly nan: number;
  /** How many are Infinity. */
  readonly up: number;
  /** How many are −Infinity. */
  readonly down: number;
}

/** An exact sum, from which values can be subtracted again in any order. It is nearly always a plain number. */
export type Sum = number | Parts;

export function isSumOfParts(value: unknown): value is Parts {
  return (
    isPlainObject(value) && Object.keys(value).sort().join() === 'down,nan,parts,up' && Array.isArray(value['parts'])
  );
}

/** Adds a value to a sum, or subtracts it. */
export function addTo(sum: Sum, value: number, sign: 1 | -1): Sum {
  if (typeof sum === 'number' && Number.isFinite(value)) {
    const total = sum + sign * value;
    if (roundingError(total, sum, sign * value) === 0) return total;
  }
  const { parts, nan, up, down } = expanded(sum);
  if (Number.isNaN(value)) return simplified({ parts, nan: nan + sign, up, down });
  if (value === Infinity) return simplified({ parts, nan, up: up + sign, down });
  if (value === -Infinity) return simplified({ parts, nan, up, down: down + sign });
  return simplified({ parts: addExactly(parts, sign * value), nan, up, down });
}

/** Rounds a sum to the nearest number. */
export function totalOf(sum: Sum): number {
  if (typeof sum === 'number') return sum;
  const { parts, nan, up, down } = sum;
  if (nan > 0 || (up > 0 && down > 0)) return NaN;
  if (up > 0) return Infinity;
  return down > 0 ? -Infinity : rounded(parts);
}

/** The sum or the average of `count` values. As in SQL, both are null if there are none. */
export function sumOrAverage(kind: 'sum' | 'average', sum: Sum, count: number): number | null {
  if (count === 0) return null;
  return kind === 'sum' ? totalOf(sum) : totalOf(sum) / count;
}

function expanded(sum: Sum): Parts {
  if (typeof sum !== 'number') return sum;
  return { parts: sum === 0 ? [] : [sum], nan: 0, up: 0, down: 0 };
}

/** A plain number, if one can hold the sum. */
function simplified(sum: Parts): Sum {
  const { parts, nan, up, down } = sum;
  if (nan !== 0 || up !== 0 || down !== 0 || parts.length > 1) return sum;
  return parts[0] ?? 0;
}

/** The exact difference between `a + b` and its rounded value `total`, by Knuth's two-sum; NaN on overflow. */
function roundingError(total: number, a: number, b: number): number {
  const roundedB = total - a;
  const roundedA = total - roundedB;
  return a - roundedA + (b - roundedB);
}

/** Shewchuk's "grow expansion". The digits of the parts do not overlap, except where a sum would overflow. */
function addExactly(parts: readonly number[], value: number): readonly number[] {
  const result: number[] = [];
  let carry = value;
  for (const part of parts) {
    const total = carry + part;
    if (!Number.isFinite(total)) {
      result.push(part);
      continue;
    }
    const lost = roundingError(total, carry, part);
    if (lost !== 0) result.push(lost);
    carry = total;
  }
  if (carry !== 0) result.push(carry);
  return result;
}

/** Adds the parts from the largest down until an addition loses digits, and so rounds only once, half to even. */
function rounded(parts: readonly number[]): number {
  let left = parts.length - 1;
  let total = parts[left] ?? 0;
  let lost = 0;
  while (left > 0 && lost === 0) {
    left--;
    const big = total;
    const small = parts[left]!;
    total = big + small;
    lost = small - (total - big);
  }
  // If the error is exactly half of the last digit, the next part decides the direction.
  if (left > 0 && lost !== 0 && Math.sign(lost) === Math.sign(parts[left - 1]!)) {
    const next = total + 2 * lost;
    if (next - total === 2 * lost) return next;
  }
  return total;
}
