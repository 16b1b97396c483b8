// The conversions of https://www.sqlite.org/lang_expr.html#castexpr.
import { refusal, type Place } from '../refusal.js';
import type { Expression, Type, Value } from '../statement.js';
import { calculateIntegers } from './arithmetic.js';
import { describeType, toNumeric, type Numeric } from './values.js';

const INTEGER_PREFIX = /^[\t-\r ]*[-+]?\d+/;
const REAL_PREFIX = /^[\t-\r ]*[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?/i;

/** Converts a value of an expression. @param type a `CastType` @throws `Failure` */
export function convert(value: NonNullable<Value>, operand: Expression, type: Type): Value {
  if (type === 'text') return toText(value, operand);
  if (type === 'integer') return toInteger(value, operand.place);
  const real = typeof value === 'string' ? (REAL_PREFIX.exec(value)?.[0] ?? 0) : toNumeric(value, operand.place);
  // Adding 0 turns −0 into 0.
  return Number(real) + 0;
}

function toInteger(value: NonNullable<Value>, place: Place): Numeric | null {
  const number = typeof value === 'string' ? (INTEGER_PREFIX.exec(value)?.[0] ?? 0) : toNumeric(value, place);
  if (typeof number === 'bigint') return number;
  // SQLite answers with its largest integer.
  if (Math.abs(Number(number)) > 2 ** 63) throw refusal(place, 'a value is too large for CAST to an integer');
  return calculateIntegers('+', 0, typeof number === 'string' ? BigInt(number) : Math.trunc(number));
}

function toText(value: NonNullable<Value>, { type, place }: Expression): string {
  if (typeof value === 'string') return value;
  if (value instanceof Date) return value.toISOString();
  if (typeof value === 'object')
    throw refusal(place, `expected text, a number or a time, but a row has ${describeType(value)}`);
  const isReal = typeof value === 'number' && (type === 'number' || type === 'any');
  return isReal ? realToText(value) : BigInt(value).toString();
}

/** The form of SQLite's `%!.17g`, with the fewest digits that identify the number. */
function realToText(real: number): string {
  if (!Number.isFinite(real)) return real > 0 ? 'Inf' : '-Inf';
  const withPoint = (digits: string): string => (digits.includes('.') ? digits : `${digits}.0`);
  const [mantissa, exponent] = real.toExponential().split('e') as [string, string];
  if (Number(exponent) >= -4 && Number(exponent) < 17) return withPoint(String(real));
  return `${withPoint(mantissa)}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`;
}
