// Arithmetic as in SQLite, except that integers do not overflow. A division by 0 is null, and so is NaN.
import type { ArithmeticOperator } from '../statement.js';
import type { Numeric } from './values.js';

/** Calculates with floating point. `%` truncates its operands to integers. */
export function calculateReals(operator: ArithmeticOperator, a: number, b: number): number | null {
  if (operator === '/' && b === 0) return null;
  const result = operator === '%' ? Math.trunc(a) % Math.trunc(b) : applyToNumbers(operator, a, b);
  return Number.isNaN(result) ? null : withoutNegativeZero(result);
}

/** Calculates exactly; a division truncates toward 0. The result is a bigint only if it is not a safe integer. */
export function calculateIntegers(operator: ArithmeticOperator, a: Numeric, b: Numeric): Numeric | null {
  const isDivision = operator === '/' || operator === '%';
  if (isDivision && Number(b) === 0) return null;
  if (typeof a === 'number' && typeof b === 'number') {
    // Without the remainder, the quotient is a whole number, so nothing is rounded.
    const result = operator === '/' ? (a - (a % b)) / b : applyToNumbers(operator, a, b);
    if (Number.isSafeInteger(result)) return withoutNegativeZero(result);
  }
  const exact = applyToBigints(operator, BigInt(a), BigInt(b));
  return Number.isSafeInteger(Number(exact)) ? Number(exact) : exact;
}

export function abs(value: Numeric): Numeric {
  if (typeof value === 'number') return Math.abs(value);
  return value < 0n ? -value : value;
}

/** Rounds halves away from 0. As in `roundFunc` of SQLite's func.c, the digits are limited to between 0 and 30. */
export function round(real: number, digits = 0): number {
  if (Number.isInteger(real)) return withoutNegativeZero(real);
  const rounded = digits > 0 ? Number(real.toFixed(Math.min(digits, 30))) : Math.trunc(real + Math.sign(real) / 2);
  return withoutNegativeZero(rounded);
}

function withoutNegativeZero(number: number): number {
  return number === 0 ? 0 : number;
}

function applyToNumbers(operator: ArithmeticOperator, a: number, b: number): number {
  switch (operator) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a / b;
    case '%':
      return a % b;
  }
}

function applyToBigints(operator: ArithmeticOperator, a: bigint, b: bigint): bigint {
  switch (operator) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a / b;
    case '%':
      return a % b;
  }
}
